- at: 4s
  until: 5.5s
  partition:
  - [c1]
  - [n1, n2, n3]
