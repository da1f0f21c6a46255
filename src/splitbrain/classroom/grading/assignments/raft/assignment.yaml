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
  traffic: {clients: 3, think: 150ms, keys: 2, from: 500ms, until: 6s, client: {timeout: 200ms, deadline: null, backoff: {cap: 100ms, base: 20ms}}}
  checks:
    - replicated-log
    - always: {that: "splitbrain.classroom.grading.checks:votes_go_to_candidates"}
    - linearizable
    - progress: {bound: 3s}
    - splitbrain.classroom.grading.checks:requests_answered: {bound: 3s}
    - splitbrain.classroom.grading.checks:applied_everywhere
  duration: 9500ms
  seeds: 1..3
# A fault is optional if a correct solution may send nothing that it affects.
stages:
  - name: election
    title: Elect a leader, and keep it
    points: 10
    scenarios:
      - traffic: none
        checks:
          - eventual-leader: {bound: 3s}
          - splitbrain.classroom.grading.checks:stable_leader: {max_term: 5}
          - splitbrain.classroom.grading.checks:others_follow
          - splitbrain.classroom.grading.checks:message_rate: {limit: 100}
        duration: 5s
      - title: The timeouts are parameters
        traffic: none
        draw:
          timers:
            one_of:
              - {parameters.election_timeout: 500ms..800ms, parameters.heartbeat: 350ms}
              - {parameters.election_timeout: 20ms..45ms, parameters.heartbeat: 10ms, link: 1ms}
        checks: [eventual-leader: {bound: 3s}, "splitbrain.classroom.grading.checks:stable_leader": {max_term: 5}]
        duration: 4s
        seeds: 1..4
      - title: Two candidates stand in one term, and the loser follows the winner
        nodes: 5
        traffic: none
        parameters: {election_timeout: 400ms..600ms}
        node_parameters: {n1: {election_timeout: 150ms..151ms}, n2: {election_timeout: 150ms..151ms}}
        checks: [eventual-leader: {bound: 3s}, "splitbrain.classroom.grading.checks:stable_leader": {max_term: 5}, "splitbrain.classroom.grading.checks:others_follow"]
        duration: 4s
      - title: The voters would time out before the winner's first heartbeat, had they not voted
        traffic: none
        link: 20ms
        parameters: {election_timeout: 130ms..131ms}
        node_parameters: {n1: {election_timeout: 100ms..101ms}}
        checks: ["splitbrain.classroom.grading.checks:stable_leader": {max_term: 1}]
        duration: 3s
        seeds: [1]
  - name: re-election
    title: Replace a crashed or isolated leader
    points: 10
    scenarios:
      - traffic: none
        nodes: 5
        faults: [{at: 2s, crash: leader}, {at: 4s, crash: leader}]
        checks: [eventual-leader: {bound: 3s}, "splitbrain.classroom.grading.checks:stable_leader"]
      - traffic: none
        faults: [{at: 2s, for: 2s, partition: {isolate: leader}}]
        checks: [eventual-leader: {bound: 3s}, "splitbrain.classroom.grading.checks:stable_leader"]
      - title: No majority is connected at first, so the candidates must try again
        traffic: none
        faults: [{at: 0s, for: 2s, partition: [[n1], [n2]]}]
        checks: [eventual-leader: {bound: 3s}, "splitbrain.classroom.grading.checks:stable_leader"]
        duration: 6s
      - title: A deposed leader keeps sending, but hears nothing
        parameters: {election_timeout: 3s..4s}
        node_parameters: {n1: {election_timeout: 1s..1100ms}}
        traffic: none
        faults:
          - {at: 1500ms, partition: {from: [n2, n3], to: [n1]}, optional: true}
          - {at: 1500ms, until: 3s, partition: [[n1]]}
          - {at: 1500ms, restart: [n2, n3], parameters: {election_timeout: 150ms..300ms}}
          - {at: 3s, for: 100ms, crash: [n2, n3]}
        checks: ["splitbrain.classroom.grading.checks:stale_leader_replaced"]
        duration: 6100ms
  - name: replication
    title: Replicate and apply commands
    points: 15
    scenarios:
      - {seeds: [1]}
      - {nodes: 5, seeds: [2]}
      - {title: A bare majority is left, faults: [{at: 1s, crash: leader}], seeds: [1]}
      - {title: A bare majority of five is left, nodes: 5, faults: [{at: 1s, crash: [n1, n2]}], seeds: [1]}
      - title: Many clients send at once
        traffic: {clients: 6, think: 5ms, keys: 3, from: 500ms, until: 2s, client: {timeout: 200ms, deadline: null, backoff: {base: 20ms, cap: 1s}}}
        duration: 5s
        seeds: [1]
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
          client: {timeout: 200ms, deadline: null}
          calls:
            - {at: 1s, client: c1, put: [k1, old]}
            - {at: 2200ms, client: c2, put: [k1, new]}
            - {at: 3500ms, client: c1, get: k1}
            - {at: 5s, client: c2, put: [k1, last]}
      - title: A server with a stale log times out first
        node_parameters: {n3: {election_timeout: 100ms..120ms}}
        faults: [{at: 0s, until: 2s, partition: [[n3]]}]
      - title: A server returns with a higher term, which the leader can learn only from its replies
        node_parameters: {n1: {election_timeout: 100ms..120ms}}
        traffic: none
        faults:
          - {at: 0s, until: 2s, partition: [[n3]]}
          - {at: 1900ms, restart: n3, parameters: {election_timeout: 20s..21s}}
        checks: [eventual-leader: {bound: 3s}, "splitbrain.classroom.grading.checks:others_follow"]
        duration: 6s
        seeds: [1]
      - title: A later leader meets a follower whose log ends in conflicting entries
        node_parameters: {n1: {election_timeout: 100ms..120ms}}
        faults:
          - {at: 1s, until: 3500ms, partition: [[n1, c1], [n2, n3, c2, c3]]}
          - {at: 3s, until: 3500ms, partition: [[n2]]}
      - title: Neither half of four servers is a majority
        nodes: 4
        faults: [{at: 1500ms, for: 1500ms, partition: [[n1, n2]]}]
      - title: Only a deposed leader can win, and a stale server times out before it
        node_parameters: {n1: {election_timeout: 200ms..300ms}, n2: {election_timeout: 600ms..900ms}, n3: {election_timeout: 100ms..120ms}}
        faults: [{at: 0s, until: 2s, partition: [[n3]]}, {at: 2s, crash: n2}]
      - title: A follower has a long conflicting log, and its new leader a long one of its own
        node_parameters: {n1: {election_timeout: 100ms..120ms}}
        traffic: {clients: 6, think: 200ms, keys: 3, from: 500ms, until: 6s, client: {timeout: 50ms, deadline: null, backoff: {cap: 50ms, base: 20ms}}}
        faults:
          - {at: 1s, until: 2500ms, partition: [[n1, c1, c2, c3], [n2, n3, c4, c5, c6]]}
          - {at: 2500ms, crash: n2}
          - {at: 2500ms, for: 50ms, crash: n3}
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
          client: {timeout: 200ms, deadline: null}
          calls:
            - {at: 1010ms, client: c1, put: [k1, a]}
            - {at: 1010ms, client: c2, put: [k1, b]}
            - {at: 1010ms, client: c3, put: [k1, c]}
            - {at: 2s, client: c4, put: [k2, d]}
            - {at: 5s, client: c4, put: [k1, e]}
            - {at: 6s, client: c4, get: k2}
      - title: A new leader copies a long log of an earlier term, perhaps in several messages
        link: 1ms
        parameters: {heartbeat: 10ms}
        node_parameters: {n1: {election_timeout: 100ms..120ms}}
        traffic: {clients: 150, operations: 2, think: 1s, from: 500ms, client: {timeout: 100ms, deadline: 400ms, attempts: 3, backoff: {base: 20ms, cap: 1s}}, keys: 10}
        faults:
          - {at: 0s, until: 2s, partition: [[n3]]}
          - {at: 1400ms, crash: n2}
          - {at: 2s, for: 50ms, crash: n1}
        checks: [replicated-log]
        duration: 6s
        seeds: [1]
      - title: A voter restarts between the requests of two candidates
        node_parameters: {n1: {election_timeout: 100ms..101ms}, n2: {election_timeout: 140ms..141ms}, n3: {election_timeout: 500ms..600ms}}
        faults: [{at: 0s, for: 200ms, partition: {from: [n1], to: [n2]}, optional: true}, {at: 120ms, for: 1ms, crash: n3}]
        seeds: [1]
      - title: A leader restarts as a follower
        traffic: none
        faults: [{at: 1s, for: 10ms, crash: all}]
        checks: ["splitbrain.classroom.grading.checks:restarted_as_followers"]
        duration: 1011ms
        seeds: [1]
  - name: reordering
    title: Tolerate late and duplicated messages
    points: 15
    scenarios:
      - title: Votes arrive one term late
        parameters: {election_timeout: 600ms..900ms}
        node_parameters: {n1: {election_timeout: 150ms..160ms}}
        faults: [{at: 0s, for: 1s, link: n1, delay: 100ms, optional: true}]
        seeds: [1]
      - title: A minority's votes arrive twice
        nodes: 5
        faults: [{at: 0s, for: 1s, partition: [[n1, n2]]}, {at: 0s, for: 450ms, link: {between: [n1, n2]}, duplicate: 100%, optional: true}]
        seeds: [1]
      - title: Old requests and replies arrive after new ones
        faults:
          - {at: 0s, for: 3s, link: {between: [[n1, n2, n3], [n1, n2, n3]]}, duplicate: 20%, duplicate_by: 1s, optional: true}
          - {at: 1500ms, for: 600ms, partition: {isolate: leader}}
      - title: Acknowledgements reach a server in its next term as leader, after their entries were replaced
        nodes: 5
        node_parameters: {n1: {election_timeout: 100ms..120ms}}
        faults:
          - {at: 1s, until: 3500ms, hold: {from: n2, to: n1}, both: false, optional: true}
          - {at: 1s, until: 2s, partition: [[n1, n2, c1, c2], [n3, n4, n5, c3]]}
          - {at: 1500ms, until: 3500ms, partition: [[n1, n2, n3, n4, n5], [c1, c2, c3]], optional: true}
          - {at: 3s, for: 50ms, crash: [n3, n4, n5]}
      - title: The same, but their sender has heard nothing since, and still holds the replaced entries
        nodes: 5
        node_parameters: {n1: {election_timeout: 100ms..120ms}, n2: {election_timeout: 5s..6s}}
        faults:
          - {at: 1s, until: 3500ms, hold: {from: n2, to: n1}, both: false, optional: true}
          - {at: 1s, until: 2s, partition: [[n1, n2, c1, c2], [n3, n4, n5, c3]]}
          - {at: 2s, until: 4s, partition: {from: [n1, n3, n4, n5], to: n2}}
          - {at: 3s, for: 50ms, crash: [n3, n4, n5]}
        seeds: 1..2
      - title: Requests for votes reach a server that has not voted in its later term
        node_parameters: {n1: {election_timeout: 150ms..160ms}, n2: {election_timeout: 100ms..120ms}, n3: {election_timeout: 2s..3s}}
        faults:
          - {at: 0s, until: 1500ms, partition: [[n2]]}
          - {at: 1500ms, until: 2500ms, partition: {from: n1, to: n2}, optional: true}
          - {at: 1500ms, until: 2500ms, partition: {from: n2, to: n1}, optional: true}
          - {at: 1s, for: 10ms, crash: n1}
          - {at: 1s, until: 2s, hold: {from: n1, to: n3}, both: false, optional: true}
        seeds: [1]
      - title: Old acknowledgements reach a deposed leader just after a read
        node_parameters: {n1: {election_timeout: 100ms..120ms}}
        faults:
          - {at: 1s, until: 3550ms, hold: {from: [n2, n3], to: n1}, both: false, optional: true}
          - {at: 1200ms, until: 3550ms, partition: {from: [n1, c1], to: [n2, n3]}, optional: true}
          - {at: 1200ms, until: 3550ms, partition: {from: c2, to: n1}, optional: true}
        traffic:
          clients: 2
          client: {timeout: 200ms, deadline: null}
          calls:
            - {at: 600ms, client: c1, put: [k1, old]}
            - {at: 2200ms, client: c2, put: [k1, new]}
            - {at: 3500ms, client: c1, get: k1}
            - {at: 5s, client: c2, put: [k1, last]}
        seeds: [1]
  - name: exactly-once
    title: Apply a retried command once
    points: 10
    scenarios:
      - traffic: {clients: 3, think: 150ms, machine: counter, from: 500ms, until: 6s, client: {timeout: 200ms, deadline: null, backoff: {cap: 100ms, base: 20ms}}, keys: 10}
        faults:
          - {at: 1s, for: 2s, partition: {from: [n1, n2, n3], to: [c1, c2]}, optional: true}
          - {at: 2s, for: 1s, crash: leader}
      - title: All servers restart before the retries, and old requests arrive again
        traffic: {clients: 3, think: 150ms, machine: counter, from: 500ms, until: 6s, client: {timeout: 200ms, deadline: null, backoff: {cap: 100ms, base: 20ms}}, keys: 10}
        faults:
          - {at: 1s, until: 2s, partition: {from: [n1, n2, n3], to: [c1, c2]}, optional: true}
          - {at: 1500ms, for: 100ms, crash: all}
          - {at: 500ms, until: 3s, link: [c1, c2, c3], duplicate: 50%, duplicate_by: 1s, optional: true}
      - title: Clients give up on requests that are lost or late
        traffic: {clients: 2, think: 100ms, machine: counter, from: 500ms, until: 7s, client: {timeout: 100ms, deadline: 300ms, backoff: {base: 20ms, cap: 1s}}, keys: 10}
        faults:
          - {at: 1s, until: 2s, partition: [[n1, n2, n3, c2], [c1]]}
          - {at: 1s, until: 2s, link: c2, reorder: 50%, reorder_by: 800ms, optional: true}
        checks: [replicated-log, linearizable, progress: {from: 5s, bound: 3s}]
        duration: 8s
  - name: chaos
    title: Tolerate random faults
    points: 10
    scenarios:
      - parameters: {election_timeout: 100ms..200ms, heartbeat: 50ms}
        traffic:
          clients: 3
          think: 50ms
          keys: 2
          until: 5s
          client: {timeout: 100ms, deadline: null, backoff: {cap: 100ms, base: 20ms}}
          also: [{at: 5100ms, client: c1, put: [k1, last]}, {at: 5200ms, client: c1, get: k1}]
        nemesis: {mode: liveness, stop: 5s, max_down: 5, intensity: 100%, budget: 60,
                  kinds: [crash, crash_loop, pause, slow, clock_offset, partition, link, hold, disk]}
        draw:
          cluster:
            one_of:
              - {nodes: 3}
              - {nodes: 3, faults: [{at: 5001ms, crash: n3}]}
              - {nodes: 3, faults: [{at: 0s, for: 4s, link: c1, duplicate: 50%, duplicate_by: 1s, optional: true}]}
              - {nodes: 4}
              - {nodes: 5}
              - {nodes: 5, faults: [{at: 5001ms, crash: [n4, n5]}]}
          # Stepping back takes a round trip per entry, so only a fast network gets a long log.
          load:
            one_of:
              - {link: 1ms..3ms, traffic.clients: 4, traffic.think: 40ms}
              - {link: 2ms..10ms, traffic.clients: 1, traffic.think: 10ms}
              - {link: 2ms..10ms, traffic.clients: 5, traffic.think: 150ms}
              - {link: 2ms..10ms, traffic.clients: 2, traffic.think: 400ms}
              - {link: 1ms..20ms, traffic.clients: 3, traffic.think: 100ms}
          parameters.election_timeout: [100ms..200ms, 80ms..140ms, 150ms..300ms]
          traffic.keys: 1..3
          traffic.client.timeout: [50ms, 100ms, 200ms]
          mix:
            one_of:
              # Leaders change every few timeouts, and leave uncommitted entries behind.
              - nemesis.interval: 300ms
                nemesis.kinds:
                  - {kind: "partition:minority", targets: [leader]}
                  - {kind: crash, for: 10ms..400ms}
              - nemesis.interval: 250ms
                nemesis.kinds: [partition, "crash:instant"]
              # Messages outlive their term.
              - nemesis.interval: 400ms
                nemesis.kinds:
                  - {kind: "partition:isolate", targets: [leader]}
                  - {kind: hold, for: 200ms..1500ms}
                  - {kind: pause, for: 50ms..500ms}
                  - link:reorder
              - nemesis.interval: 400ms
                nemesis.kinds:
                  - {kind: "partition:minority", targets: [leader]}
                  - {kind: "link:late-duplicate", by: 200ms..1500ms, targets: [all]}
                  - link:loss
              # Each seed picks its own mix.
              - nemesis.kinds:
                  - {kind: crash, for: 10ms..500ms}
                  - {kind: "crash:escape", for: 10ms..500ms}
                  - crash:instant
                  - {kind: pause, for: 50ms..500ms}
                  - {kind: partition, for: 100ms..800ms}
                  - {kind: hold, for: 100ms..1s}
                  - {kind: "link:loss", for: 100ms..1s}
                  - {kind: "link:reorder", for: 100ms..1s}
                  - {kind: "link:late-duplicate", for: 100ms..1s, by: 50ms..1s}
        checks:
          - replicated-log
          - always: {that: "splitbrain.classroom.grading.checks:votes_go_to_candidates"}
          - linearizable
          - eventual-leader: {bound: 3s}
          - splitbrain.classroom.grading.checks:requests_answered: {bound: 6s}
          - splitbrain.classroom.grading.checks:others_follow
          - splitbrain.classroom.grading.checks:applied_everywhere
        duration: 11200ms
        seeds: 1..150
