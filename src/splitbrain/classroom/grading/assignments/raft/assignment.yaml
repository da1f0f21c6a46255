name: raft
title: Raft, from leader election to a linearizable store
protocol: raft:Raft
imports: [splitbrain.protocols.machines]
may_skip:  # these concern snapshots, or the internals of the bundled server
  - snapshots are monotone
  - a snapshot holds committed entries only
  - no gap between snapshot and log
  - leader id matches role
  - followers follow the elected leader
  - timestamps in a log are monotone
  - match < next
  - own match = last index
  - acknowledged round ≤ current round
  - sessions are monotone
  - equal snapshots
  - servers use the latest configuration
  - one change at a time
  - only voters lead
  - leases need a clock drift bound
  - leases are exclusive
  # A durable state machine is ahead of a volatile commit_index after a restart (dissertation, 3.8).
  - applied ≤ committed
defaults:
  nodes: 3
  link: 2ms..10ms
  traffic: {clients: 3, think: 150ms, keys: 2, from: 500ms, until: 6s, client: {timeout: 200ms, backoff: {cap: 100ms}}}
  checks:
    - replicated-log
    - linearizable
    - progress: {bound: 3s}
    - splitbrain.classroom.grading.checks:applied_everywhere
  duration: 9500ms
  seeds: 1..3
stages:
  - name: election
    title: Elect a leader, and keep it
    points: 10
    scenarios:
      - traffic: null
        checks:
          - eventual-leader: {bound: 3s}
          - splitbrain.classroom.grading.checks:stable_leader: {max_term: 5}
        duration: 5s
  - name: re-election
    title: Replace a crashed or isolated leader
    points: 10
    scenarios:
      - traffic: null
        nodes: 5
        faults: [{at: 2s, crash: leader}, {at: 4s, crash: leader}]
        checks: [eventual-leader: {bound: 3s}, "splitbrain.classroom.grading.checks:stable_leader"]
      - traffic: null
        faults: [{at: 2s, for: 2s, partition: {isolate: leader}}]
        checks: [eventual-leader: {bound: 3s}, "splitbrain.classroom.grading.checks:stable_leader"]
  - name: replication
    title: Replicate and apply commands
    points: 15
    scenarios: [{seeds: [1]}, {nodes: 5, seeds: [2]}]
  - name: partitions
    title: Keep committed entries across partitions
    points: 15
    scenarios:
      - title: The leader keeps a minority and one client
        nodes: 5
        node_parameters: {n1: {election_timeout: 100ms..120ms}}
        faults: [{at: 1500ms, for: 2s, partition: [[n1, n2, c1], [n3, n4, n5, c2, c3]]}]
      - title: An isolated leader is asked for a key that has changed
        node_parameters: {n1: {election_timeout: 100ms..120ms}}
        faults: [{at: 1500ms, for: 2500ms, partition: [[n1, c1], [n2, n3, c2]]}]
        traffic:
          clients: 2
          client: {timeout: 200ms}
          calls:
            - {at: 1s, client: c1, put: [k1, old]}
            - {at: 2200ms, client: c2, put: [k1, new]}
            - {at: 3500ms, client: c1, get: k1}
            - {at: 5s, client: c2, put: [k1, last]}
      - title: A server with a stale log times out first
        node_parameters: {n3: {election_timeout: 100ms..120ms}}
        faults: [{at: 0s, until: 2s, partition: [[n3]]}]
      - title: A later leader meets a follower whose log ends in conflicting entries
        node_parameters: {n1: {election_timeout: 100ms..120ms}}
        faults:
          - {at: 1s, until: 3500ms, partition: [[n1, c1], [n2, n3, c2, c3]]}
          - {at: 3s, until: 3500ms, partition: [[n2]]}
  - name: persistence
    title: Survive restarts
    points: 15
    scenarios:
      - faults: [{at: 1500ms, for: 300ms, crash: leader}, {at: 3s, for: 200ms, crash: all}]
      - title: A new leader has only entries of earlier terms
        faults: [{at: 2s, for: 200ms, crash: all}, {at: 2s, for: 1500ms, partition: [[n1, n2, n3], [c1, c2, c3]]}]
      - title: A server with a long log of an old term times out first
        node_parameters: {n1: {election_timeout: 100ms..120ms}}
        faults:
          - {at: 1s, until: 3500ms, partition: [[n1, c1, c2, c3], [n2, n3, c4]]}
          - {at: 3400ms, until: 3500ms, crash: all}
        traffic:
          clients: 4
          client: {timeout: 200ms}
          calls:
            - {at: 1010ms, client: c1, put: [k1, a]}
            - {at: 1010ms, client: c2, put: [k1, b]}
            - {at: 1010ms, client: c3, put: [k1, c]}
            - {at: 2s, client: c4, put: [k2, d]}
            - {at: 5s, client: c4, put: [k1, e]}
            - {at: 6s, client: c4, get: k2}
  - name: reordering
    title: Tolerate late and duplicated messages
    points: 15
    scenarios:
      - title: Votes arrive one term late
        parameters: {election_timeout: 600ms..900ms}
        node_parameters: {n1: {election_timeout: 150ms..160ms}}
        faults: [{at: 0s, for: 1s, link: n1, delay: 100ms}]
        seeds: [1]
      - title: A minority's votes arrive twice
        nodes: 5
        faults: [{at: 0s, for: 1s, partition: [[n1, n2]]}, {at: 0s, for: 450ms, link: {from: n1, to: n2}, duplicate: 100%}]
        seeds: [1]
      - title: Old requests and replies arrive after new ones
        faults:
          - {at: 0s, for: 3s, link: {from: [n1, n2, n3], to: [n1, n2, n3]}, duplicate: 20%, duplicate_by: 1s}
          - {at: 1500ms, for: 600ms, partition: {isolate: leader}}
  - name: exactly-once
    title: Apply a retried command once
    points: 10
    scenarios:
      - traffic: {clients: 3, think: 150ms, machine: counter, from: 500ms, until: 6s, client: {timeout: 200ms, backoff: {cap: 100ms}}}
        faults:
          - {at: 1s, for: 2s, partition: {from: [n1, n2, n3], to: [c1, c2]}}
          - {at: 2s, for: 1s, crash: leader}
  - name: chaos
    title: Tolerate random faults
    points: 10
    scenarios:
      - nodes: 5
        parameters: {election_timeout: 100ms..200ms, heartbeat: 40ms}
        link: 2ms..20ms
        nemesis:
          mode: liveness
          kinds: [crash, "crash:instant", pause, "partition:halves", "partition:minority", "link:loss"]
          intensity: 80%
          budget: 12
          start: 300ms
          stop: 4s
        seeds: 1..25
