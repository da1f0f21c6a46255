name: fuzz-rumor
title: Fuzz rumor mongering with all of its options
text: |
  Random sites publish rumors under `nemesis: auto`, clock skew and clock jumps. If sites never lose
  interest, every rumor must reach every site. If they do, a residue is allowed, but every rumor must
  go cold. Some runs only isolate the publisher or set a clock back. There, sites stop after twenty
  contacts, which is too many for a rumor to die out.
protocol: rumor
parameters: {k: null, period: 150ms, mode: push}
nodes: 5
link: {latency: 1ms..5ms}
nemesis: auto
time_scale: 200ms
workload:
  - {at: 500ms, node: n1, invoke: Publish, with: {rumor: first}}
  - {name: later-rumors, at: 600ms, every: 900ms, times: 4, node: {random: 1}, invoke: Publish,
     with: {rumor: "r{i}"}}
draw:
  nodes: 5..7
  time_scale: [200ms, 60ms]
  parameters.mode: [push, pull, push-pull]
  parameters.period: [150ms, 120ms]
  parameters.phase: [aligned, random]
  clocks: [null, null, {n2: {offset: 2m, ppm: 200}, n3: {offset: 70ms}}, {n3: {offset: -2m}}]
  contacts:  # under a connection limit, the fanout must be below the number of neighbours
    one_of:
      - {}
      - {parameters.fanout: 2}
      - {parameters.fanout: 2, topology: ring}
      - {parameters.connection_limit: 1}
      - {parameters.connection_limit: 1, parameters.hunt_limit: 2}
      - {parameters.connection_limit: 2, parameters.hunt_limit: 1, parameters.fanout: 2}
  interest:
    one_of:
      - {}
      - {parameters.removal: blind, parameters.counting: coin}  # without effect if k is null
      - {faults: [{at: 2s, clock_step: {random: 2}, by: -1h, optional: true}]}
      - {faults: [{at: 2s, clock_step: {random: 2}, by: 1h, optional: true}]}
      - parameters.k: 3
        checks.spread: {finally: {that: "splitbrain.protocols.dissemination.rumor:no_rumor_is_hot", bound: unknown}}
      - parameters.k: 2
        parameters.counting: coin
        checks.spread: {finally: {that: "splitbrain.protocols.dissemination.rumor:no_rumor_is_hot", bound: unknown}}
      - parameters.k: 3
        parameters.removal: blind
        checks.spread: {finally: {that: "splitbrain.protocols.dissemination.rumor:no_rumor_is_hot", bound: unknown}}
      - parameters.k: 1
        parameters.removal: blind
        parameters.counting: coin
        checks.spread: {finally: {that: "splitbrain.protocols.dissemination.rumor:no_rumor_is_hot", bound: unknown}}
      - parameters.k: 20
        nemesis: null
        faults: [{at: 0s, until: 5s, partition: {isolate: n1}}]
        workload.later-rumors.node: n1
      - parameters.k: 20
        parameters.removal: blind
        nemesis: null
        faults: [{at: 3600ms, clock_step: {random: 1}, by: -1h}]
        workload.later-rumors.at: 5500ms  # after the first rumor has gone cold
  bundled_dealing: {except: []}  # consecutive seeds try every value of each entry
  bundled_environments: {except: []}  # list the paths, such as nodes, that none may change
  bundled_aimed_cases:  # applied last; scenarios/reading/aimed_cases.py explains them
    one_of:
      - {}
      - {}
      - {}
      - {}
      - {}
      - {}
      - {}
      - {}
      - {}
      # The first publisher is cut off for 300 cycles, which only a rumor that stays hot survives.
      - case: publisher cut off for long
        faults+: [{at: 400ms, for: 45s, partition: {isolate: n1}, optional: true}]
        needs: {parameters.k: null, checks.spread: delivered-to-all, duration: 53s}
        nemesis: null
        nodes: 5
checks:
  - name: spread
    delivered-to-all:
  - always: {that: "splitbrain.protocols.dissemination.rumor:counters_are_within_limits"}
  - recovers: {may_refuse: []}  # a subclass must serve each type of operation
duration: 15s
seeds: [1, 2, 3]
