- at: 1s
  until: 2s
  disk: [n1, n2]
  fault: full
