- at: 2s
  until: 5s
  partition: {isolate: leader}
- {at: 2.1s, until: 2.2s, crash: follower}
