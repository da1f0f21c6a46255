name: hunt-clocks
title: Fuzz logical clocks under clock skew, crashes and late messages
text: |
  The nodes exchange several messages per second and timestamp each event with a Lamport, a vector
  and a hybrid logical clock. Physical clocks jump and drift, nodes crash and recover, and messages
  are dropped, duplicated and held. No event may have an earlier timestamp than its cause, and
  vector clocks must capture happened-before exactly.
protocol: clocks
parameters: {send_interval: 40ms..300ms}
nodes: 4
link: {latency: 5ms..60ms, loss: 2%, duplicate: 5%}
draw:
  nodes: 2..6
  link.latency: [{uniform: [5ms, 60ms]}, 1us, {uniform: [1ms, 500ms]}]
  link.loss: 0%..10%
nemesis:
  mode: safety
  kinds: [crash, "crash:escape", pause, hold, clock_offset, clock_drift, clock_step, "disk:slow",
          "crash:instant", "crash:permanent", "link:late-duplicate",
          {kind: "crash:instant", after: {observes: Stamped}}]
  intensity: 60%
  budget: 8
checks: [clock-condition]
metrics: [clocks]
duration: 4s
seeds: [1, 2, 3]
