- at: 1s
  crash: {random: 1}
- at: 2s
  crash: {random: 1}
