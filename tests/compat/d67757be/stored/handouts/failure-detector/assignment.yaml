name: failure-detector
title: An eventually perfect failure detector
protocol: "detector:Detector"
handout: README.md
skeleton: skeleton.txt
support: []
imports: [splitbrain.protocols.detectors.observations]
may_skip: []
limits: {events: 200000, seconds: 30, memory_mb: 1024, shrink_runs: 30}
defaults:
  nodes: 3
  link: 1ms..20ms
  checks:
  - strong-completeness: {bound: 3s}
  - strong-accuracy
  duration: 12s
  seeds: 1..2
stages:
- name: crash
  title: "Suspect crashed nodes, and only those"
  points: 20
  scenarios:
  - faults:
    - {at: 5s, crash: n3}
  - nodes: 5
    faults:
    - {at: 2100ms, crash: n1}
    - {at: 7s, crash: n4}
- name: silence
  title: Suspect a node that was never heard from
  points: 15
  scenarios:
  - faults:
    - at: 0s
      for: 3s
      partition:
      - [n2]
    - {at: 1us, crash: n2}
- name: outage
  title: Tolerate a short network outage
  points: 15
  scenarios:
  - faults:
    - at: 2900ms
      for: 800ms
      partition:
      - [n1]
    - {at: 7s, crash: n2}
- name: recovery
  title: Revise suspicions after recoveries and partitions
  points: 20
  scenarios:
  - nodes: 4
    faults:
    - {at: 1s, crash: n4}
    - {at: 5s, for: 4s, crash: n1}
    checks:
    - eventually-perfect: {bound: 3s}
    duration: 16s
  - faults:
    - {at: 1s, crash: n3}
    - at: 2s
      for: 4s
      partition:
      - [n1]
    checks:
    - eventually-perfect: {bound: 3s}
- name: cost
  title: Send few messages
  points: 10
  scenarios:
  - faults:
    - {at: 8500ms, crash: n1}
    checks:
    - strong-completeness: {bound: 3s}
    - strong-accuracy
    - "splitbrain.classroom.grading.checks:message_rate": {limit: 24}
- name: adaptation
  title: Learn from false suspicions
  points: 20
  scenarios:
  - faults:
    - {at: 2s, for: 4s, hold: n2, both: false}
    - {at: 8s, for: 4s, hold: n2, both: false}
    - {at: 14s, for: 4s, hold: n2, both: false}
    - {at: 20s, for: 4s, hold: n2, both: false}
    - {at: 26s, for: 4s, hold: n2, both: false}
    - {at: 32s, for: 4s, hold: n2, both: false}
    - {at: 38s, for: 4s, hold: n2, both: false}
    - {at: 44s, for: 4s, hold: n2, both: false}
    - {at: 50s, for: 4s, hold: n2, both: false}
    - {at: 56s, for: 4s, hold: n2, both: false}
    - {at: 62s, crash: n3}
    checks:
    - eventually-perfect: {bound: 20s}
    - "splitbrain.classroom.grading.checks:few_suspicions": {limit: 6}
    duration: 85s
    seeds: [1]
