# A case is a scenario, which gets `checks: auto`, or `run` with the arguments of `splitbrain run`.
raft-demo: {run: [raft]}
heartbeat-demo: {run: [heartbeat]}
phi-accrual-demo: {run: [phi-accrual]}
gossip-demo: {run: [gossip]}
commit-demo: {run: [2pc]}
demo-with-a-long-timeout: {run: [heartbeat, timeout=7s]}
demo-cut-short: {run: [heartbeat, duration=32s, checks.0.bound=5s]}
search-seed: {run: [fuzz-2pc]}

leader-crashes: {protocol: raft, nodes: 3, faults: [{at: 1s, for: 1s, crash: leader}]}
leader-is-cut-off: {protocol: raft, nodes: 3, faults: [{at: 1s, partition: {isolate: leader}}]}
followers-pause: {protocol: raft, nodes: 3, faults: [{at: 1s, for: 1s, pause: follower}]}
majority-stays-down: {protocol: raft, nodes: 3, faults: [{at: 1s, crash: [n1, n2]}]}
lossy-raft: {protocol: raft, nodes: 3, link: {loss: 5%}, duration: 4s}
distant-raft:
  {protocol: raft, nodes: 3, link: {latency: 150ms}, duration: 6s, traffic: {clients: 1, think: 1s, keys: 10, client: {timeout: 500ms}, bursts: []}}
raft-without-jitter:
  protocol: raft
  nodes: 3
  parameters: {election_timeout: 1s}
  duration: 6s
  traffic: {clients: 1, think: 1s, keys: 10, client: {timeout: 500ms}, bursts: []}
node-with-its-own-timeout:
  protocol: raft
  nodes: 3
  link: {latency: 100ms}
  node_parameters: {n1: {election_timeout: 150ms..200ms}}
  duration: 6s
  traffic: {clients: 1, think: 1s, keys: 10, client: {timeout: 500ms}, bursts: []}
unrelated-warning:
  protocol: raft
  nodes: 3
  node_parameters: {n1: {priority: 10}}
  faults: [{at: 1s, after: {sends: InstallSnapshot}, crash: n2}]
untested-bound:
  protocol: raft
  nodes: 3
  traffic: {clients: 1, think: 100ms, keys: 10, client: {timeout: 500ms}}
  faults: [{at: 1s, for: 1900ms, crash: n1}]
  duration: 2900ms
  checks: [replicated-log: {bound: 10s}]
write-and-read:
  protocol: raft
  nodes: 3
  workload:
    - {at: 1s, node: leader, invoke: Put, with: {key: x, value: 1}}
    - {at: 2s, node: leader, invoke: Get, with: {key: x}}

crash-is-detected: {protocol: heartbeat, nodes: 3, faults: [{at: 5s, crash: n2}]}
pause-is-suspected: {protocol: heartbeat, nodes: 3, faults: [{at: 5s, for: 6s, pause: n2}]}
lossy-heartbeats: {protocol: heartbeat, nodes: 3, link: {loss: 10%}, faults: [{at: 9s, crash: n3}]}
hasty-timeout:
  protocol: heartbeat
  nodes: 2
  parameters: {interval: 5s, detectors: {fixed: {timeout: 3s}}}
  faults: [{at: 9s, crash: n2}]
ignored-inbox: {protocol: heartbeat, nodes: 3, inbox: 4, faults: [{at: 5s, crash: n2}]}
fault-without-effect:
  {protocol: heartbeat, nodes: 3, faults: [{at: 3s, crash: n2}, {at: 5s, for: 1s, pause: n2}]}
phi-under-delay:
  {protocol: phi-accrual, nodes: 3, faults: [{at: 20s, for: 5s, link: all, delay: 2s}]}

rumor-spreads: {protocol: gossip, nodes: 10}
rumor-on-a-ring: {protocol: gossip, nodes: 8, topology: ring}
rumor-may-die-out: {protocol: gossip, nodes: 10, parameters: {k: 2, mode: push}}
rumor-crosses-a-partition:
  {protocol: gossip, nodes: 6, faults: [{at: 0s, for: 5s, partition: [[n1, n2], [n3, n4, n5, n6]]}]}

participant-restarts: {protocol: 2pc, nodes: 3, faults: [{at: 1s, for: 1s, crash: n2}]}
coordinator-stays-down:
  protocol: 2pc
  nodes: 3
  workload: [{at: 1s, node: n1, invoke: Transact, with: {write: {n2/x: 1, n3/y: 1}}}]
  faults: [{at: 1s, after: {receives: Vote, node: n1}, crash: n1}]
coordinator-stays-down-after-a-read:
  protocol: 2pc
  nodes: 3
  workload:
    - {at: 200ms, node: n1, invoke: Transact, with: {write: {n2/x: 1, n3/y: 1}}}
    - {at: 500ms, node: n1, invoke: Transact, with: {read: [n2/x, n3/y]}}
    - {at: 1s, node: n1, invoke: Transact, with: {write: {n2/x: 2, n3/y: 2}}}
  faults: [{at: 1s, after: {receives: Vote, node: n1}, crash: n1}]
impatient-coordinator:
  protocol: 2pc
  nodes: 3
  link: {latency: 300ms}
  parameters: {vote_timeout: 500ms}
  workload: [{at: 1s, node: n1, invoke: Transact, with: {write: {n2/x: 1}}}]

figure-8: {run: [raft-figure-8, mistake=commits-old-terms]}
decision-not-forced: {run: [two-phase-decision-lost, mistake=decision-not-forced]}
own-bound:
  protocol: heartbeat
  nodes: 3
  faults: [{at: 5s, crash: n2}]
  duration: 12s
  checks: [strong-completeness: {bound: 1s}]
false-suspicion:
  {protocol: heartbeat, nodes: 3, faults: [{at: 5s, for: 6s, pause: n2}], checks: [strong-accuracy]}
leaked-lock:
  protocol: benchmarks.changes.liveness_bugs:UnlocksOnlyOnCommit
  faults: [{at: 2s, for: 1s, crash: coordinator}]
ignored-generation:
  protocol: benchmarks.changes.reported_other_bugs:ComparesSequenceOnly
  faults: [{at: 10s, for: 1s, crash: n2}]
unanimous-commit:
  protocol: tests.scenarios.checks.changed_rafts:CommitsUnanimously
  nodes: 3
  faults: [{at: 1s, crash: {role: follower, random: 1}}]
stale-read:
  protocol: raft
  mistake: reads-at-once
  nodes: 3
  faults: [{at: 1s, partition: {isolate: leader}}]
  parameters: {check_quorum: false}
  workload:
    - {at: 500ms, node: leader, invoke: Put, with: {key: x, value: 1}}
    - {at: 2s, node: n1, invoke: Put, with: {key: x, value: 2}}
    - {at: 3s, node: n3, invoke: Get, with: {key: x}}
own-commit: {run: ["benchmarks.changes.scratch.presumed_commit:UnforcedCollecting"]}
own-store: {run: ["benchmarks.changes.scratch.caspaxos:ReadsSkipAccept"]}

# Users' kind of code, whose bug is no subclass of a correct version.
own-commit-in-one-class: {run: ["tests.report.corpus.one_class:UnforcedCollecting"]}
own-store-in-one-class: {run: ["tests.report.corpus.one_class:ReadsSkipAccept"]}
feature-of-raft: {run: ["tests.report.corpus.features:TrimmedSessions"], seed: 4}
feature-of-commit: {run: ["tests.report.corpus.features:DeferredApply"]}
store-from-scratch: {run: ["tests.report.corpus.from_scratch:EagerPrimary"], seed: 4}
broken-invariant: {run: ["tests.report.corpus.from_scratch:VotedLock"], seed: 6}
stall-after-a-loss: {run: ["tests.report.corpus.from_scratch:Bulletin"]}
stall-without-faults: {run: ["tests.report.corpus.from_scratch:Turnstile"]}
