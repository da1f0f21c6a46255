common:
  nodes: 3
  traffic.clients: 3
  link.latency: 40ms
  # Only the script starts an election until the point is made. The rest is the paper's figure 2.
  parameters.election_timeout: [900ms, 1200ms]
  parameters.heartbeat: 150ms
  parameters.sticky_leader: false
  parameters.noop: false
  traffic.client.timeout: 300ms
rules:
  - label: Vote only once per term
    mistake: votes-twice
    situation: n1 and n2 cannot reach each other. Both stand for election.
    removed: n1 and n2 cannot reach each other. n3 votes for both in term 1, so each has a majority.
    restored: n3 has voted for n1, so it refuses n2, and only n1 has a majority.
    changes:
      faults:
        - {at: 20ms, until: 900ms, partition: {from: n1, to: n2}}
        - {at: 20ms, until: 900ms, partition: {from: n2, to: n1}}
        - {at: 80ms, fire: n1, type: ElectionTimeout}
        - {at: 180ms, fire: n2, type: ElectionTimeout}
      checks: [one-leader-per-term]  # replicated-log would report the second vote, not its harm
  - label: Keep the vote on stable storage
    mistake: vote-not-durable
    situation: n3 votes for n1 while n2 is cut off. n3 restarts, and n2 stands for election.
    removed: n3 votes for n1, restarts and has forgotten that, so it also elects n2 in term 1.
    restored: After its restart, n3 still knows that it voted for n1, and refuses n2 in term 1.
    changes:
      faults:
        - {at: 20ms, until: 250ms, partition: [[n2]]}
        - {at: 60ms, fire: n1, type: ElectionTimeout}
        - {at: 200ms, until: 300ms, crash: n3}
        - {at: 250ms, until: 900ms, partition: [[n1]]}
        - {at: 350ms, fire: n2, type: ElectionTimeout}
      checks: [one-leader-per-term]
  - label: Vote only for an up-to-date log
    mistake: votes-for-any-log
    situation: n1 commits x=1 while n3 is cut off. Then n1 crashes, and n3 stands for election.
    removed: x=1 is committed while n3 is cut off. n2 still elects n3, whose log lacks that entry.
    restored: n2 refuses n3, whose log is behind. Only a server that has x=1 can be elected.
    changes:
      faults:
        - {at: 40ms, fire: n1, type: ElectionTimeout}
        - {at: 170ms, until: 450ms, partition: [[n3]]}
        - {at: 450ms, crash: n1}
        - {at: 500ms, fire: n3, type: ElectionTimeout}
      traffic.also: [{at: 170ms, client: c1, put: [x, 1]}]
  - label: Append only if the logs match
    mistake: no-consistency-check
    situation: n3's entry 2 differs from the others'. n1 is elected, and sends entry 3.
    removed: n3's entry 2 differs from the leader's. n3 appends entry 3 anyway, and keeps the wrong entry.
    restored: n3 rejects entry 3, so the leader steps back and replaces n3's entry 2.
    changes:
      parameters.logs: {n1: [1, 3], n2: [1, 3], n3: [1, 2]}
      parameters.terms: {n1: 3, n2: 3, n3: 3}
      parameters.noop: true
      faults:
        - {at: 100ms, fire: n1, type: ElectionTimeout}
  - label: Count replicas only for current-term entries
    mistake: commits-old-terms
    situation: "Figure 8: n1 copies entry 2, of an old term, to a majority. n5 has another entry 2."
    removed: "Figure 8: n1 commits entry 2 of an old term, since a majority has it. Yet n5 wins and overwrites it."
    restored: A majority has entry 2, but n1 does not commit it, so n5 may overwrite it.
    changes:
      nodes: 5
      traffic.clients: 5
      parameters.logs: {n1: [1, 2], n2: [1, 2], n3: [1], n4: [1], n5: [1, 3]}
      parameters.terms: {n1: 3, n2: 3, n3: 3, n4: 3, n5: 3}
      faults:
        - {at: 40ms, fire: n1, type: ElectionTimeout}
        - {at: 130ms, until: 480ms, partition: [[n4, n5]]}
        - {at: 480ms, crash: n1}
        - {at: 520ms, fire: n5, type: ElectionTimeout}
      traffic.also: [{at: 900ms, client: c5, put: [x, 1]}]
      # replicated-log would report n1's commit, not the loss of the entry
      checks: [always: {that: "splitbrain.protocols.consensus.raft.invariants:leader_completeness"}]
