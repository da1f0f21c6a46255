common:
  link.latency: 400ms
  parameters.first_beat: 500ms
  checks: [eventually-perfect: {bound: 4s}]
rules:
  - label: Trust a node that is heard again
    mistake: never-trusts-again
    situation: n2 pauses for four seconds, and then sends heartbeats again.
    removed: n2 only pauses. Its heartbeats arrive again, but n1 suspects it for ever.
    restored: n2's first heartbeat after the pause ends both suspicions.
    changes:
      faults:
        - {at: 4s, until: 8s, pause: n2}
  - label: Rearm the timeout at each heartbeat
    mistake: timer-not-rearmed
    situation: n2 pauses until it is suspected, sends one more heartbeat, and crashes.
    removed: n2 is suspected and trusted again, but no new timeout starts. So n1 never notices its crash.
    restored: The heartbeat that ends the suspicion starts a new timeout, which detects n2's crash.
    changes:
      checks: [eventually-perfect: {bound: 8s}]
      faults:
        - {at: 4s, until: 6600ms, pause: n2}
        - {at: 7400ms, crash: n2}
  - label: Time heartbeats by your own clock
    mistake: sender-clock-trusted
    situation: n2's clock jumps five seconds ahead. Later, n2 crashes.
    removed: n2's clock is five seconds ahead. After it crashes, its last heartbeat still looks recent.
    restored: n1 notes when a heartbeat arrives, so n2's clock does not matter.
    changes:
      faults:
        - {at: 3s, clock_step: n2, by: 5s}
        - {at: 6s, crash: n2}
  - label: Ignore old heartbeats
    mistake: stale-counted
    situation: The network duplicates one of n2's heartbeats, and delays the copy. n2 crashes.
    removed: n2 crashes, but a late copy of an old heartbeat makes n1 trust it again.
    restored: n1 has already seen that heartbeat's number, so it goes on suspecting n2.
    changes:
      checks: [strong-completeness: {bound: 4s}]
      faults:
        - {at: 3s, message: {from: n2, to: n1}, does: duplicate, by: 6s}
        - {at: 4s, crash: n2}
  - label: Allow for your own pause
    mistake: pause-unguarded
    situation: n1 pauses for four seconds, and misses n2's heartbeats.
    removed: n1 pauses and misses some heartbeats. When it resumes, it blames n2 for the silence.
    restored: n1 notices that its timers are late, and waits for a new heartbeat before it suspects n2.
    changes:
      parameters.max_local_pause: 1s
      checks: [strong-accuracy]
      faults:
        - {at: 3100ms, until: 7100ms, pause: n1}
        - {at: 3100ms, until: 7100ms, partition: {from: n2, to: n1}}
  - label: Reset phi's window after a restart
    mistake: keeps-history-across-restarts
    situation: n2 is down for four seconds. It restarts, and later crashes again.
    removed: n2's downtime counts as an interval between heartbeats. At its next crash, phi waits far too long.
    restored: Phi measures n2 afresh after its restart, and detects its next crash in time.
    changes:
      faults:
        - {at: 4s, until: 8s, crash: n2}
        - {at: 11s, crash: n2}
