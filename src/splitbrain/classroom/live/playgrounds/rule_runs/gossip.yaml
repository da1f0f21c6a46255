common: {}
rules:
  - label: Count only contacts that answer
    mistake: silence-is-no-need
    situation: n1 starts a rumor while it is cut off. Later, the network heals.
    removed: n1 is cut off, and takes silence to mean that others have the rumor. It stops, and the rumor dies.
    restored: No partner has answered that it knew the rumor, so n1 goes on, and it spreads after the heal.
    changes:
      parameters.k: 3
      parameters.fanout: 3
      parameters.period: 1500ms
      checks: [delivered-to-all: {bound: 9s}]
      workload: [{at: 500ms, node: n1, invoke: Publish, with: {rumor: A}}]
      faults:
        - {at: 200ms, until: 6s, partition: [[n1]]}
