common:
  nodes: 3
  link.latency: 400ms
  parameters.first_beat: 500ms
  checks: [eventually-perfect: {bound: 4s}]
rules:
  - label: Trust a node that is heard again
    mistake: never-trusts-again
    situation: n3 pauses for four seconds, and then sends heartbeats again.
    removed: n3 only pauses. Its heartbeats arrive again, but the others suspect it for ever.
    restored: n3's first heartbeat after the pause ends the suspicion.
    changes:
      faults:
        - {at: 2s, until: 6s, pause: n3}
  - label: Rearm the timeout at each heartbeat
    mistake: timer-not-rearmed
    situation: n3 pauses until it is suspected, sends one more heartbeat, and crashes.
    removed: n3 is suspected and trusted again, but no new timeout starts. So nobody notices its crash.
    restored: The heartbeat that ends the suspicion starts a new timeout, which detects n3's crash.
    changes:
      faults:
        - {at: 2s, until: 5600ms, pause: n3}
        - {at: 6400ms, crash: n3}
  - label: Time heartbeats by your own clock
    mistake: sender-clock-trusted
    watch: n1
    situation: n3's clock jumps a minute ahead. Later, n3 crashes.
    removed: n3's clock is a minute ahead. After it crashes, its last heartbeat still looks recent.
    restored: The others note when a heartbeat arrives, so n3's clock does not matter.
    changes:
      faults:
        - {at: 500ms, clock_step: n3, by: 1m}
        - {at: 3s, crash: n3}
  - label: Ignore old heartbeats
    mistake: stale-counted
    situation: The network duplicates one of n3's heartbeats, and delays the copy. n3 crashes.
    removed: n3 crashes, but a late copy of an old heartbeat makes n1 trust it again.
    restored: n1 has already seen that heartbeat's number, so it goes on suspecting n3.
    changes:
      checks: [strong-completeness: {bound: 4s}]
      faults:
        - {at: 1s, message: {from: n3, to: n1}, does: duplicate, by: 6s}
        - {at: 2s, crash: n3}
  - label: Allow for your own pause
    mistake: pause-unguarded
    situation: n2 pauses, and misses some heartbeats of n1 and n3.
    removed: n2 pauses and misses some heartbeats. When it resumes, it blames n1 and n3 for the silence.
    restored: n2 notices that its timers are late, and waits for new heartbeats before it suspects anyone.
    changes:
      parameters.max_local_pause: 1s
      checks: [strong-accuracy]
      faults:
        - {at: 1600ms, until: 4100ms, pause: n2}
        - {at: 1600ms, until: 4100ms, partition: {from: [n1, n3], to: n2}}
