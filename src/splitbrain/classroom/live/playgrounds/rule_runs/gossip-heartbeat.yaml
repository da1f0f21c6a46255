common:
  nodes: 3
  link.latency: 400ms
  parameters.first_beat: 500ms
  parameters.fanout: 2
  parameters.detectors.fixed.timeout: 4s
  checks: [eventually-perfect: {bound: 6s}]
rules:
  - label: Only a higher counter is a heartbeat
    mistake: equal-counter-refreshes
    watch: n1
    situation: n3 crashes. n1 and n2 go on exchanging their tables.
    removed: n3 crashes. n1 and n2 keep telling each other its last counter, so neither suspects it.
    restored: n3's counter no longer rises, so n1 and n2 suspect it after the timeout.
    changes:
      faults:
        - {at: 1200ms, crash: n3}  # before any counter is relayed, so the first repeated one does harm
  - label: Remember a failed member
    mistake: cleans-up-early
    situation: n2 is cut off for two seconds, and n3 crashes meanwhile.
    removed: n3 crashes. n1 forgets it at once, so n3's last counter in n2's table looks new, and revives it.
    restored: n1 remembers n3's last counter, so hearing it again from n2 changes nothing.
    changes:
      faults:
        - {at: 2s, until: 4s, partition: [[n2]]}
        - {at: 3s, crash: n3}
  - label: Gossip to suspected members too
    mistake: shuns-failed-members
    situation: n3 is cut off for five seconds. Then the network heals.
    removed: The two sides of a partition suspect each other and stop talking, even after it has healed.
    restored: Gossip still goes to suspected members, so all trust each other again after the heal.
    changes:
      faults:
        - {at: 1s, until: 6s, partition: [[n3]]}
  - label: Restart with a new generation
    mistake: has-no-generation
    situation: n3 crashes after seven heartbeats, and restarts a second later.
    removed: n3 restarts and counts from 1 again. The others ignore such low counters, and suspect it.
    restored: n3's new generation outranks its old counter, so the others go on trusting it.
    changes:
      checks: [eventual-strong-accuracy: {bound: 2s}]
      faults:
        - {at: 7s, until: 8s, crash: n3}
  - label: Date counters by your own clock
    mistake: copies-timestamps
    watch: n1
    situation: n3's clock jumps a minute ahead. Later, n3 crashes.
    removed: n3's clock is a minute ahead. After it crashes, its last counter still looks recent.
    restored: The others note when a counter rises, so n3's clock does not matter.
    changes:
      faults:
        - {at: 500ms, clock_step: n3, by: 1m}
        - {at: 3s, crash: n3}
