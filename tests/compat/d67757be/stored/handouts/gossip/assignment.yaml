name: gossip
title: Gossip with anti-entropy
protocol: "gossip:Gossip"
handout: README.md
skeleton: skeleton.txt
support: []
imports: []
may_skip: []
limits: {events: 200000, seconds: 30, memory_mb: 1024, shrink_runs: 30}
defaults:
  nodes: 6
  link: 1ms..20ms
  workload:
  - at: 1s
    every: 300ms
    times: 2
    node: n1
    invoke: Publish
    with:
      rumor: "a{i}"
  - at: 1s
    node: n5
    invoke: Publish
    with: {rumor: b}
  checks:
  - delivered-to-all: {bound: 8s}
  - "splitbrain.classroom.grading.checks:rumors_held"
  duration: 10s
  seeds: 1..3
stages:
- name: mesh
  title: Reach every node of a full mesh
  points: 15
  scenarios:
  - {nodes: 5}
- name: multi-hop
  title: Relay rumors along a line
  points: 15
  scenarios:
  - topology: {line: null, mode: links}
- name: loss
  title: Tolerate lost and duplicated messages
  points: 15
  scenarios:
  - topology: {ring: null, mode: links}
    link: {latency: 1ms..20ms, loss: 30%, duplicate: 10%}
- name: partition
  title: Converge after a long partition
  points: 15
  scenarios:
  - faults:
    - at: 500ms
      for: 15s
      partition:
      - [n1, n2, n3]
    duration: 24s
- name: crashes
  title: Lose no rumor in a crash
  points: 20
  scenarios:
  - faults:
    - at: 0s
      until: 4s
      partition:
      - [n1]
    - {at: 2s, for: 1s, crash: n1}
    - {at: 500ms, until: 4s, crash: n3}
    duration: 13s
  - faults:
    - at: 500ms
      crash: [n2, n6]
- name: scale
  title: Send few messages in a large cluster
  points: 20
  scenarios:
  - nodes: 25
    workload:
    - at: 1s
      every: 50ms
      times: 20
      node: {random: 1}
      invoke: Publish
      with:
        rumor: "r{i}"
    checks:
    - delivered-to-all: {bound: 8s}
    - "splitbrain.classroom.grading.checks:rumors_held"
    - "splitbrain.classroom.grading.checks:message_rate": {limit: 25}
    duration: 11s
    seeds: [1]
