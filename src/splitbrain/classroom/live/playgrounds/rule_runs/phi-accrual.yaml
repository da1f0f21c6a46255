common:
  nodes: 3
  parameters.first_beat: 500ms
  checks: [eventually-perfect: {bound: 5s}]
rules:
  - label: Trust a node again when phi falls
    mistake: never-trusts-again
    watch: n1
    situation: n3 pauses for five seconds, and then sends heartbeats again.
    removed: n3 only pauses. Its heartbeats bring φ down again, but the others suspect it for ever.
    restored: n3's first heartbeat after the pause brings φ down, and ends the suspicion.
    changes:
      faults:
        - {at: 2s, until: 7s, pause: n3}
  - label: Reset the window after a restart
    mistake: keeps-history-across-restarts
    watch: n1
    situation: n3 is down for six seconds. It restarts, and later crashes again.
    removed: n3's downtime counts as an interval between heartbeats. At its next crash, φ rises too slowly.
    restored: The others measure n3 afresh after its restart, and detect its next crash in time.
    changes:
      parameters.detectors.phi.suspected_gap: record
      faults:
        - {at: 2s, until: 8s, crash: n3}
        - {at: 11s, crash: n3}
