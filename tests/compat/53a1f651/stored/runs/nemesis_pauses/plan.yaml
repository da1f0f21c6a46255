- {at: 5.071s, until: 12.327s, pause: n2, interleave: true}
- at: 15.319s
  until: 19.83s
  pause: {random: 1}
  timers_first: true
  interleave: true
