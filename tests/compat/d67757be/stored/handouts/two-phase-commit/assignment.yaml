name: two-phase-commit
title: Two-phase commit with recovery and cooperative termination
protocol: "commit:TwoPhaseCommit"
handout: README.md
skeleton: skeleton.txt
support: []
imports: []
may_skip: []
limits: {events: 200000, seconds: 30, memory_mb: 1024, shrink_runs: 30}
defaults:
  nodes: 4
  link: 5ms..20ms
  workload:
  - at: 1s
    every: 9s
    times: 2
    node: n1
    invoke: Begin
    with:
      tx: "t{i}"
  checks:
  - atomic-commit: {bound: 3s}
  - "splitbrain.classroom.grading.checks:outcomes": {calm: 10s}
  duration: 14s
  seeds: 1..3
stages:
- name: commit
  title: Commit if everyone votes yes
  points: 10
  scenarios:
  - checks:
    - atomic-commit: {bound: 3s}
    - "splitbrain.classroom.grading.checks:outcomes"
- name: abort
  title: Abort only the refused transactions
  points: 15
  scenarios:
  - node_parameters:
      n3:
        refuses: [a2, b1]
      n4:
        refuses: [a2, b3]
    workload:
    - at: 1s
      every: 10ms
      times: 3
      node: n1
      invoke: Begin
      with:
        tx: "a{i}"
    - at: 1s
      every: 10ms
      times: 3
      node: n2
      invoke: Begin
      with:
        tx: "b{i}"
    checks:
    - atomic-commit: {bound: 3s}
    - "splitbrain.classroom.grading.checks:outcomes"
- name: network
  title: "Tolerate duplicated, late and lost messages"
  points: 15
  scenarios:
  - node_parameters:
      n4:
        refuses: [t1]
    faults:
    - {at: 0s, for: 3s, link: all, duplicate: 100%}
    - {at: 0s, until: 1150ms, hold: n4}
  - faults:
    - at: 0s
      until: 5s
      hold: {from: n4, to: n1}
      both: false
  - faults:
    - at: 0s
      after: {observes: Voted, node: n2}
      for: 5s
      partition:
        from: [n1, n3, n4]
        to: n2
  - link: {latency: 5ms..20ms, duplicate: 20%}
    faults:
    - {at: 0s, for: 4s, link: all, loss: 60%}
  may_skip: [AC4]
- name: timeout
  title: Abort if a vote never arrives
  points: 10
  scenarios:
  - faults:
    - {at: 500ms, crash: n3}
    checks:
    - atomic-commit: {bound: 3s, may_block: never}
    - "splitbrain.classroom.grading.checks:outcomes": {calm: 14s}
  may_skip: [AC4]
- name: participant-crash
  title: Recover a participant in doubt
  points: 15
  scenarios:
  - faults:
    - at: 0s
      after: {observes: Voted, node: n2}
      for: 3s
      crash: n2
  - node_parameters:
      n4:
        refuses: [t1]
    faults:
    - at: 0s
      after: {observes: Voted, node: n2}
      for: 3s
      crash: n2
  may_skip: [AC4]
- name: coordinator-crash
  title: Recover the coordinator
  points: 20
  scenarios:
  - faults:
    - {at: 1001ms, for: 4s, crash: n1}
  - faults:
    - at: 0s
      after: {observes: Decided, node: n1}
      for: 4s
      crash: trigger
      escape: 0
  - faults:
    - at: 0s
      after: {observes: Decided, node: n1}
      for: 4s
      crash: trigger
      escape: 1
  may_skip: [AC4]
- name: cooperation
  title: Learn the decision from another participant
  points: 15
  scenarios:
  - workload:
    - at: 1s
      node: n1
      invoke: Begin
      with: {tx: t1}
    faults:
    - at: 0s
      until: 3s
      after: {observes: Voted, node: n3}
      partition:
        from: [n1, n2, n4]
        to: n3
    - {at: 2s, crash: n1}
    checks:
    - atomic-commit: {bound: 3s, may_block: all-uncertain}
    - "splitbrain.classroom.grading.checks:outcomes"
  - workload:
    - at: 1s
      node: n1
      invoke: Begin
      with: {tx: t1}
    faults:
    - at: 0s
      after: {observes: Decided, node: n1}
      for: 9s
      crash: trigger
      escape: 0
  may_skip: [AC4]
