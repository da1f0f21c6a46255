# The cells of the sabotage matrix that no scenario of their row catches, with model-labelled reasons.
# A key may list several cells, separated by commas. The reasons under `blind` are conjectures from
# the protocols' source.

# The defect acts, and no client or operator would see a wrong or missing result.
harmless:
  heartbeat:
    skip SampleDue: The timer only samples suspicion levels for plots.
  phi-accrual:
    skip SampleDue: The timer only samples suspicion levels for plots.
  gossip:
    ignore Refused: A refused node then waits for its next cycle, as it does with `hunt_limit` 0.
  raft:
    ignore KeepAlive, ignore KeepAliveReply, skip KeepAliveDue: >-
      Without keep-alives, a stalled disk costs an election, as it does with the default settings.
  ping-ack:
    forget generation: >-
      An Ack from before the restart may then count as new. Its sender was alive a moment ago, so
      detection is late by at most one message's delay.
  gossip-heartbeat:
    skip SampleDue: The timer only samples suspicion levels for plots.
    skip CleanupDue: A failed member's counter stays in the table, and the member stays suspected.
  three-phase-commit:
    ignore PreCommitted: The coordinator commits when the acknowledgements time out.
    skip AcksDue: A participant that has missed the decision asks for it.
  paxos:
    forget is_decided: The server learns the chosen value again.
  multi-paxos:
    ignore Refused: The new leader's heartbeats announce its ballot too.
  bully:
    forget term: The term only labels observations.
  omega:
    skip SampleDue: The timer only samples suspicion levels for plots.
    forget term: The term only labels observations.
  fifo-broadcast:
    stall late: Every message has been delivered by then, and nobody broadcasts another.
  causal-broadcast:
    stall late: Every message has been delivered by then, and nobody broadcasts another.
  crdt:
    forget added: Only the model checker reads it.
  crdt-operations:
    forget added: Only the model checker reads it.
    coldboot all: "`on_start` acts only at the first boot."
  clocks:
    coldboot all: The node stops sending the messages that are its own load. Its clocks stay right.
  chandy-lamport:
    skip PayDue, coldboot all: The node makes no random payments, which are only its own load.
  abd:
    stall one, zombie one: To the others, this is one crash, which a majority masks.
  dynamo:
    skip CollectDue: Tombstones are kept for ever, which is safe.
    skip GiveUp: The client's own timeout ends the call.
  primary-backup:
    stall one, zombie one: The view service replaces a silent server, as it does a crashed one.
  chain-replication:
    stall one, zombie one, coldboot all: The master removes a silent server, as it does a crashed one.
  training-cluster:
    skip FailureDue: The timer injects the failures that the job has to survive.

# The defect never acts in the row's scenarios, so the matrix says nothing about it.
unexercised:
  raft:
    ignore Admin: No scenario can send this message; tests/protocols/consensus/raft does.
  paxos-commit:
    ignore Vote, ignore Ack, ignore Inquire, skip AcksDue: >-
      It inherits these handlers from two-phase commit, and does not use them.
  paxos: &register
    ignore Put, ignore Get: Only the model checker's register clients send these.
  abd: *register
  dynamo: *register
  single-copy: *register
  local-reads:
    ignore Put, ignore Get: Only the model checker's register clients send these.
    forget written, zombie one, zombie all: The protocol assumes that no server crashes.
  chang-roberts:
    forget term, coldboot all, zombie one, zombie all: The protocol assumes that no node crashes.
  ring-all-reduce:
    coldboot all, zombie one, zombie all: The protocol assumes that no node crashes.
  ricart-agrawala:
    forget clock, zombie one, zombie all: The protocol assumes that no node crashes.
  flooding:
    zombie one: No node that restarts takes another step and is up at the end.
  chain-replication:
    forget set_back_us: No server restarts after its clock was set back.
  web-server:
    drop Use, fake Use, mute Use, refuse Use: The row never changes the number of caches.
    stall one, zombie one: The class has no parameter `me`, so a defect cannot select a node.
  web-cache: &nameless
    stall one, zombie one: The class has no parameter `me`, so a defect cannot select a node.
  web-database: *nameless
  training-cluster:
    drop FailMachines, fake FailMachines, mute FailMachines, refuse FailMachines: >-
      The row's failures are random, and not invoked.
    coldboot all, stall one, zombie one, zombie all: The model is one node, which never crashes.
  training-scheduler:
    skip HeartbeatTimeout: No worker of the row misses its heartbeats for that long.
    forget attempt, forget checkpoint, forget ring, coldboot all, zombie one, zombie all: >-
      The scheduler never restarts in the row.
  training-worker:
    forget incarnation, coldboot all, zombie one, zombie all: No worker restarts in the row.

# The defect may do harm, and passes. No core protocol may be listed here.
blind:
  three-phase-commit:
    ignore Ack: The decision is resent for ever. Only two-phase commit has a check for that.
  pbft:
    ? forget view, forget role, forget opening, forget orders, forget prepares, forget commits,
      forget committed, forget numbered, forget time_us
    : In these seeds, the other replicas or a view change restore what was lost.
  ben-or:
    forget value, forget proposed, forget last_round: >-
      Harm needs a restart at a point of a round that these seeds miss.
  omega:
    forget generation: A restarted node stays suspected for a while, which the bound allows.
  lifeguard:
    ignore PingRequest, ignore Nack, skip AnswerDue, skip NackDue: >-
      They prevent false suspicions, which are refuted in time in these seeds.
  flooding: &numbered
    blank Broadcast: No check compares the message's number that the call returns.
  fifo-broadcast: *numbered
  causal-broadcast: *numbered
  total-order-broadcast: *numbered
  crdt:
    ignore Merged: Deltas are resent for ever, and no check counts messages.
    forget changes: Harm needs an old acknowledgement of a reused number, which these seeds lack.
  clocks:
    blank Tell: No check compares what the call returns.
    stall one, zombie one, zombie all: The clock condition is a safety property.
  training-cluster:
    stall late: The goodput stays above its limit.
  abd:
    forget written, forget boots, coldboot all: >-
      Harm needs a late copy of a message from before the restart, which these seeds lack.
  dynamo:
    forget hints: Anti-entropy and read repair hide the loss in these seeds.
    forget written, forget boots, forget latest_us, coldboot all: >-
      Harm needs a late copy of a message or a clock that is set back, which these seeds lack.
  single-copy:
    forget written: Harm needs a late copy of a write from before the restart, which these seeds lack.
  view-service:
    forget view, forget ready, coldboot all, stall one, stall all, stall late: >-
      The primary goes on serving, and these seeds need no further view.
  primary-backup:
    coldboot all, zombie all: These seeds restart too few servers to use up the spare ones.
    skip ResendDue: The clients' retries have the same effect in these seeds.
  chain-master:
    forget chain, coldboot all: These seeds need no reconfiguration after the master's restart.
  chain-replication:
    ignore Ack: Updates are kept and resent for ever, and no check counts messages.
    forget sent, stall late, zombie all: These seeds lack the failures that would show it.
  web-server:
    fake Read, refuse Read: The checks read the caches, and not the answers.
  web-cache:
    zombie all: The checks are safety properties.
  training-scheduler:
    ignore ShardSaved, stall one, stall all, stall late: The goodput stays above its limit.
