name: phi-accrual
title: phi-accrual
protocol: phi-accrual
nodes: 3
faults:
- {at: 10s, crash: n2}
checks:
- eventually-perfect: {bound: 3.7s}
duration: 16s
