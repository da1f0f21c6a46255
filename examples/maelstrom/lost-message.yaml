# Run it in this folder: splitbrain run lost-message.yaml --trust
name: lost-message
title: A broadcast node that never retransmits loses a message that is dropped once
protocol: maelstrom
nodes: [n0, n1]

# `splitbrain maelstrom test` sets await_setup, read_interval and msg_ids as below, and for kafka
# `empty_polls: true` under `traffic`. Without them, a verdict may differ from Maelstrom's.
parameters:
  bin: broadcast.py
  args: [bug]
  topology: line
  await_setup: true  # otherwise each node gets `topology` at once, and faults can interrupt setup
  read_interval: 100us  # lines that arrive this close together reach the node in one read

# Other keys: rate, keys, from, until, also, timeout, max_txn_length and max_writes_per_key.
traffic:
  maelstrom: broadcast
  msg_ids: per-client  # each client counts from 1; with `global`, no two requests share an id
  clients: 2  # c1 calls n0, c2 calls n1, and so on in turn
  calls:  # each takes the body of the request
    - {at: 1s, client: c1, broadcast: {message: 7}}
    - {at: 12s, client: c2, read: {}}

faults:
  - {at: 1s, message: {from: n0, to: n1}, does: drop, type: gossip}
checks: [maelstrom]
duration: 13s
