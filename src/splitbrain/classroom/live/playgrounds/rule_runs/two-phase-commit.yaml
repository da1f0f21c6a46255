common:
  workload: [{at: 50ms, node: n1, invoke: Transact, with: {add: {n2/x: 1, n3/y: 1, n4/z: 1}}}]
rules:
  - label: Commit only if all vote yes
    mistake: decides-before-all-votes
    situation: n1 asks n2, n3 and n4 to vote. n4 is slow.
    removed: n4 is slow, and will vote no. n1 does not wait for it, and commits on a majority.
    restored: n1 waits for n4's vote. It is a no, so all abort.
    changes:
      workload.0.with.add: {n2/x: 1, n3/y: 1, n4/z: -1000000}
      faults:
        - {at: 100ms, until: 300ms, pause: n4}
  - label: Force the vote to disk
    mistake: vote-not-forced
    watch: n3
    situation: n3 votes yes on T1, crashes and restarts. Then T2 reads two of T1's keys.
    removed: n3 votes yes, crashes and forgets its write. T1 commits, but T2 reads only part of it.
    restored: n3 restarts and finds its vote and its write on disk, so T2 reads all of T1.
    changes:
      faults:
        - {at: 200ms, until: 300ms, crash: n3}
      workload:
        - {at: 50ms, node: n1, invoke: Transact, with: {write: {n2/x: 1, n3/y: 1, n4/z: 1}}}
        - {at: 500ms, node: n1, invoke: Transact, with: {read: [n2/x, n3/y]}}
      checks: [atomic-commit, atomic-transactions]
  - label: Force the decision to disk
    mistake: decision-not-forced
    situation: n4 is cut off when n1 announces its decision. Then n1 crashes and restarts.
    removed: n1 announces the commit, crashes and forgets it. n4 has missed it, asks, and is told to abort.
    restored: n1 restarts, finds its decision on disk, and tells n4 to commit too.
    changes:
      faults:
        - {at: 270ms, until: 430ms, partition: [[n4]]}
        - {at: 370ms, until: 430ms, crash: n1}
  - label: Wait while in doubt
    mistake: aborts-in-doubt
    situation: n4 votes yes, and is cut off before the decision arrives.
    removed: n4 votes yes and is cut off. It tires of waiting and aborts, but the others have committed.
    restored: n4 stays in doubt until the network heals. Then it learns the decision, and commits too.
    changes:
      faults:
        - {at: 270ms, until: 700ms, partition: [[n4]]}
