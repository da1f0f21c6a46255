name: textbook-two-phase-commit
title: Two-phase commit blocks while its coordinator is down
text: |
  t1 commits, and n3 refuses t2. n4 crashes after voting on t3, and asks for the
  decision when it recovers. The coordinator n1 commits t4 but crashes when only
  n2 has been informed, so n3 and n4 block. It crashes again before deciding t5,
  and aborts it on recovery.
protocol:
  coordinator: two_phase_commit:Coordinator
  participant: two_phase_commit:Participant
nodes: {coordinator: 1, participant: 3}
node_parameters: {n3: {refuses: [t2]}}
link: 40ms..80ms
workload:
  - at: 500ms
    every: 1s
    times: 5
    node: coordinator
    invoke: Begin
    with: {tx: "t{i}"}
faults:
  - {at: 2s, after: {observes: Voted, node: n4}, crash: trigger, for: 500ms}
  - at: 3400ms
    after: {observes: Decided, node: n1}
    crash: trigger
    escape: 1
    for: 500ms
  - {at: 4505ms, for: 800ms, crash: n1}
checks:
  - atomic-commit: {bound: 1s}
metrics: [in-doubt]
duration: 7s
