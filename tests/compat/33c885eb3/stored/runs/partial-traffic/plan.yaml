- at: 700ms
  until: 1.3s
  partition: {isolate: leader}
