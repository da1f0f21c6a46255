name: fuzz-heartbeat
title: Fuzz a failure detector
link: {latency: 1L..5L}
nemesis: auto
time_scale: 1T
draw:
  nodes: [3, 3, 4, 5]
  time_scale: [1T, 2T]
  clocks: [null, {n2: {offset: 2m}, n3: {offset: 1h}}]
  bundled_environments: {except: []}
checks:
  # An adaptive detector may have learned to wait several times as long as the faults lasted.
  - strong-completeness: {bound: 90T}
  - eventual-strong-accuracy: {bound: 30T}
duration: 20T
