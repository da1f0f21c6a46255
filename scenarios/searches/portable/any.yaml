name: fuzz-any
title: Fuzz a protocol against its own properties
link: {latency: 1L..5L}
# The family of this search makes the nemesis keep the calls' times, and add faults of its own.
nemesis: auto
time_scale: 1T
draw:
  nodes: [3, 3, 3, 4, 4, 5, 5]
  link.latency: [1L..5L, 1L..20L]
  time_scale: [1T, 1T, 0.4T]
  disk: [null, null, {sync: 1L..4L}]
  bundled_calls: {round_trip: 20L}
  bundled_dealing: {except: []}
  bundled_environments: {except: []}
checks:
  # Nothing says that a call must succeed: a lock may be taken, or a proposal lose.
  - recovers: {bound: "off"}
duration: 20T
