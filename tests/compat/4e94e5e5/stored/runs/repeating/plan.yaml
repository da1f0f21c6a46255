- {at: 1s, until: 1.2s, pause: n3}
- {at: 1.5s, until: 1.9s, crash: n3}
- at: 0s
  crash: trigger
  after: {observes: BecameLeader}
  for: 300ms
  repeat: 2
- {at: 1.6s, until: 1.8s, pause: n3, optional: true}
- {at: 2.2s, until: 2.4s, pause: n3}
