- at: 2s
  until: 4s
  partition: {isolate: n1}
- {at: 5s, crash: n3}
