- at: 0s
  crash: [n1, n2]
