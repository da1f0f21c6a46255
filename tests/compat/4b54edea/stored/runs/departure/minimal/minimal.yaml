name: departure-minimal
title: A minimal scenario for eventually-perfect
text: |
  Property: correct nodes stop suspecting each other within the time bound after the last
  fault. Violated: n3 is up, but n1 still suspected it at the deadline of 20s.
protocol: "changed:SlowAndQuiet"
nodes: 3
faults:
- {at: 5s, until: 7s, crash: n3}
checks:
- eventually-perfect: {bound: 13s}
duration: 20.21875s
seeds: [1]
