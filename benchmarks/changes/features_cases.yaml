# Model-labelled: a language model wrote the features in features/, their bugs and these labels,
# without sight of the search. The labels came before any run, and no person has reviewed them.
protocols:
  - module: reorder_buffer
    source: "braft #244, on the follower's cache of out-of-order AppendEntries"
    correct: ReorderBufferRaft
    bugs:
      - class: AcknowledgesBufferedEntries
        overrides: buffer_append
        kind: safety
        breaks: replicated-log
        situation: >-
          A follower misses one AppendEntries and buffers the next, which it acknowledges. The
          leader counts that follower and commits entries that no majority stores. A successor
          that is elected without the leader lacks them.
        scenario:
          nodes: 3
          duration: 4s
          traffic:
            clients: 2
            calls:
              - {at: 1010ms, client: c1, put: [k1, a]}
              - {at: 1015ms, client: c2, put: [k2, b]}
              - {at: 3s, client: c1, get: [k2]}
          faults:
            - {at: 5ms, fire: n1, type: ElectionTimeout}
            - {at: 1s, for: 1s, partition: {from: n1, to: n3}}
            - {at: 1010ms, message: {from: n1, to: n2}, does: drop, type: AppendEntries}
            - {at: 1030ms, for: 1s, crash: n1}
          checks: [replicated-log, linearizable]
      - class: SplicesBufferedEntriesByIndex
        overrides: append_buffered
        kind: safety
        breaks: replicated-log
        situation: >-
          A follower buffers an AppendEntries behind a gap, and the leader is replaced before it
          fills the gap. The next leader's entries end exactly where the buffered ones begin, and
          the follower appends the old leader's entries after them.
        scenario:
          nodes: 3
          duration: 4s
          traffic:
            clients: 2
            calls:
              - {at: 1010ms, client: c1, put: [k1, a]}
              - {at: 1015ms, client: c2, put: [k2, b]}
              - {at: 3s, client: c1, get: [k2]}
          faults:
            - {at: 5ms, fire: n1, type: ElectionTimeout}
            - {at: 1s, for: 1s, partition: {from: n1, to: n3}}
            - {at: 1010ms, message: {from: n1, to: n2}, does: drop, type: AppendEntries}
            - {at: 1030ms, for: 1s, crash: n1}
            - {at: 1175ms, fire: n3, type: ElectionTimeout}
          checks: [replicated-log, linearizable]
  - module: batched_follower_reads
    source: >-
      TiKV #17158, "follower read reliability", and #7971, "raftstore: incorrectly batch read
      index request"
    correct: BatchedFollowerReadsRaft
    bugs:
      - class: JoinsReadIndexInFlight
        overrides: first_usable_attempt
        kind: safety
        breaks: linearizable
        situation: >-
          With follower_reads, the leader has sent a read index, and completes a write before the
          follower receives it. A second read reaches that follower after the write, shares the
          read index and returns the old value.
        scenario:
          nodes: 3
          duration: 2s
          parameters: {follower_reads: true}
          traffic:
            clients: 5
            pinned: true
            calls:
              - {at: 500ms, client: c1, put: [k1, a]}
              - {at: 1010ms, client: c2, get: [k1]}
              - {at: 1020ms, client: c1, put: [k1, b]}
              - {at: 1030ms, client: c5, get: [k1]}
          faults:
            - {at: 5ms, fire: n1, type: ElectionTimeout}
            - {at: 1010ms, for: 40ms, hold: {from: n1, to: n2}, both: false}
          checks: [linearizable]
      - class: TakesLateReadIndexForLatest
        overrides: answered_attempt
        kind: safety
        breaks: linearizable
        situation: >-
          With follower_reads, a read index arrives late or twice, after the follower has sent a
          newer request. It releases a read that began after a later write had completed, while
          the follower has not applied that write.
        scenario:
          nodes: 3
          duration: 2s
          parameters: {follower_reads: true}
          traffic:
            clients: 5
            pinned: true
            calls:
              - {at: 500ms, client: c1, put: [k1, a]}
              - {at: 1010ms, client: c2, get: [k1]}
              - {at: 1020ms, client: c1, put: [k1, b]}
              - {at: 1030ms, client: c5, get: [k1]}
          faults:
            - {at: 5ms, fire: n1, type: ElectionTimeout}
            - {at: 1010ms, for: 120ms, hold: {from: n1, to: n2}, both: false}
          checks: [linearizable]
  - module: commit_checkpoint
    source: >-
      hashicorp/raft #549 and #613, "Enhancement: persist commit index in LogStore to accelerate
      recovery"
    correct: CommitCheckpointRaft
    bugs:
      - class: CheckpointsLeaderCommit
        overrides: checkpoint_after_append
        kind: safety
        breaks: replicated-log
        situation: >-
          A server has uncommitted entries of a deposed leader, and the new leader has committed
          others at those indexes. The server rejects an AppendEntries and restarts before its log
          is repaired. It then applies the stale entries.
        scenario:
          nodes: 3
          duration: 4s
          traffic: {clients: 3, think: 50ms, keys: 2, until: 3500ms, client: {timeout: 100ms}}
          faults:
            - {at: 5ms, fire: n1, type: ElectionTimeout}
            - {at: 1s, for: 1s, partition: {isolate: n1}}
            - {at: 2s, after: {receives: AppendEntries, node: n1}, for: 200ms, crash: trigger}
          checks: [replicated-log, linearizable]
      - class: ReplaysWithoutDeduplication
        overrides: replay_to
        kind: safety
        breaks: replicated-log
        situation: >-
          A retry puts a command into the log twice, and executing it again would change the state.
          A server restarts with both copies between its snapshot and its checkpoint, and its state
          machine diverges.
        scenario:
          nodes: 3
          duration: 3s
          traffic:
            clients: 1
            calls:
              - {at: 1010ms, client: c1, append: [k1, a]}
              - {at: 2500ms, client: c1, get: [k1]}
          faults:
            - {at: 5ms, fire: n1, type: ElectionTimeout}
            - {at: 1s, message: {from: c1, to: n1}, does: duplicate, type: Request, by: 1ms}
            - {at: 2s, for: 100ms, crash: n2}
          checks: [replicated-log, linearizable]
  - module: delegated_snapshots
    source: >-
      CockroachDB #83991, "kv: enable delegate snapshots", and etcd-io/raft #110, "Accept any
      snapshot that allows replication"
    correct: DelegatedSnapshotsRaft
    bugs:
      - class: WaitsForDelegateForever
        overrides: on_delegation_timeout
        kind: liveness
        breaks: replicated-log
        situation: >-
          A follower needs compacted entries, and the leader delegates the snapshot. The request or
          the snapshot is lost, or the delegate crashes. The follower never catches up for as long
          as that leader stays.
        scenario:
          nodes: 3
          duration: 5s
          parameters: {snapshot_every: 10}
          traffic: {clients: 2, think: 50ms, keys: 2, until: 4500ms, client: {timeout: 500ms}}
          faults:
            - {at: 5ms, fire: n1, type: ElectionTimeout}
            - {at: 500ms, for: 1s, crash: n3}
            - {at: 1500ms, for: 300ms, partition: {from: n2, to: n3}}
          checks: [{replicated-log: {bound: 2s}}]
      - class: InstallsOvertakenDelegatedSnapshot
        overrides: needs_snapshot
        kind: safety
        breaks: replicated-log
        situation: >-
          A delegated snapshot arrives late or twice, after the follower has caught up and
          acknowledged later entries. The follower installs it and discards those entries, which
          the leader has counted towards a majority.
        scenario:
          parameters: {forward: true}
          nodes: 3
          duration: 4s
          workload:
            - {at: 900ms, node: n1, invoke: TakeSnapshot}
          traffic:
            clients: 2
            pinned: true
            calls:
              - {at: 600ms, client: c1, put: [k1, a]}
              - {at: 1500ms, client: c1, put: [k1, b]}
              - {at: 3500ms, client: c2, get: [k1]}
          faults:
            - {at: 5ms, fire: n1, type: ElectionTimeout}
            - {at: 500ms, for: 500ms, crash: n3}
            - {at: 900ms, message: {from: n2, to: n3}, does: delay, type: DelegatedSnapshot,
               by: 600ms}
            - {at: 1400ms, for: 1s, partition: {from: n1, to: n2}}
            - {at: 1550ms, for: 1s, crash: n1}
          checks: [replicated-log, linearizable]
  - module: inflight_window
    source: 'etcd #2544, "raft: add flow control for progress"'
    correct: InflightWindowRaft
    bugs:
      - class: FullWindowBlocksHeartbeats
        overrides: send_probe
        kind: liveness
        breaks: replicated-log
        situation: >-
          Four consecutive sends to a follower, or their replies, are lost, and the leader appends
          another entry. It then sends that follower neither entries nor heartbeats, so no reply
          frees a slot. The follower never catches up for as long as that leader stays.
        added_after_a_scripted_run: >-
          This bug replaces one that freed only the slot named by a reply. That label was wrong: a
          heartbeat's reply always frees the newest slot, so the leak only cost throughput. The
          replacement was labelled before its own first run.
        scenario:
          nodes: 3
          duration: 5s
          traffic: {clients: 3, think: 50ms, keys: 2, until: 4500ms, client: {timeout: 500ms}}
          faults:
            - {at: 5ms, fire: n1, type: ElectionTimeout}
            - {at: 1s, for: 500ms, partition: {from: n3, to: n1}}
          checks: [{replicated-log: {bound: 2s}}]
      - class: KeepsWindowsAcrossTerms
        overrides: drop_windows_of_untracked_peers
        kind: liveness
        breaks: progress
        situation: >-
          A leader is cut off and fills its windows with entries that a successor overwrites. It
          is elected again, without a restart, while its log is still shorter than those entries'
          indexes. Its windows stay full, so it replicates nothing after its no-op.
        added_after_a_scripted_run: >-
          The situation is narrower than labelled. Even the oldest slot must end beyond the new
          no-op, which takes a send of several entries, as with the option batch, or a follower
          that had acknowledged some of the overwritten entries.
        scenario:
          nodes: 3
          duration: 5s
          parameters: {batch: 25ms}
          workload:
            - {at: 2500ms, node: leader, invoke: TransferLeadership, with: {to: n1}}
          traffic:
            clients: 1
            client: {timeout: 5ms, deadline: 150ms, backoff: {base: 1ms, cap: 1ms}}
            pinned: true
            calls:
              - {at: 500ms, client: c1, put: [k1, a]}
              - {at: 1010ms, client: c1, put: [k1, b]}
              - {at: 3s, client: c1, put: [k1, c]}
          faults:
            - {at: 5ms, fire: n1, type: ElectionTimeout}
            - {at: 1s, for: 1s, partition: {isolate: n1}}
          checks: [{progress: {bound: 1s}}]
  - module: lock_wait_queue
    source: >-
      TiKV #7585, "txn: only wake up waiters when locks are indeed released", and #1649, "mvcc:
      abort Prewrite command after Rollback for the same txn"
    correct: LockWaitQueueCommit
    bugs:
      - class: PreparesWithValuesFromBeforeWait
        overrides: grant_locks
        kind: safety
        breaks: atomic-transactions
        situation: >-
          A transaction waits for a key that it reads or increments, and the holder commits a write
          to that key. The waiter is prepared with the value from before its wait and commits, so
          the holder's update is lost or unseen.
        scenario:
          nodes: 3
          duration: 4s
          workload:
            - {at: 1s, node: n1, invoke: Transact, with: {add: {n2/x: 1, n3/y: 1}}}
            - {at: 1001ms, node: n3, invoke: Transact, with: {add: {n2/x: 1}}}
            - {at: 2s, node: n1, invoke: Transact, with: {read: [n2/x, n3/y]}}
          checks: [atomic-commit, atomic-transactions]
      - class: GrantsLocksToAbortedWaiter
        overrides: grant_locks
        kind: liveness
        breaks: progress
        situation: >-
          A transaction is aborted while it waits at a participant, for example because another one
          votes no. The holder finishes before the wait expires, and the aborted transaction takes
          the locks. It never releases them, so all later transactions on those keys abort.
        scenario:
          nodes: 3
          duration: 6s
          workload:
            - {at: 1s, node: n1, invoke: Transact, with: {add: {n2/x: 1}}}
            - {at: 1010ms, node: n3, invoke: Transact, with: {add: {n2/x: 1, n1/y: -1}}}
            - {at: 3s, node: n1, invoke: Transact, with: {add: {n2/x: 1}}}
          faults:
            - {at: 1s, message: {from: n1, to: n2}, does: delay, type: Decide, by: 50ms}
          checks: [{progress: {bound: 2s}}]
  - module: outcome_pruning
    source: >-
      Seata #3545, "feature: TCC mode support idempotent and anti hanging", and #4180, on the
      cleanup of the fence log
    correct: OutcomePruningCommit
    bugs:
      - class: VotesAgainAfterPruning
        overrides: receive_prepare
        kind: safety
        breaks: atomic-commit
        situation: >-
          A duplicate of a Prepare reaches a participant after the transaction has ended and its
          outcome has been pruned. The participant prepares it again and inquires. It then applies
          the presumed outcome, which contradicts the decision or repeats the writes.
        scenario:
          nodes: 3
          duration: 6s
          workload:
            - {at: 1s, node: n1, invoke: Transact, with: {add: {n2/x: 1, n3/y: 1}}}
          faults:
            - {at: 1s, message: {from: n1, to: n2}, does: duplicate, type: Prepare, by: 1500ms}
          checks: [atomic-commit]
      - class: TakesInDoubtForPruned
        overrides: is_pruned
        kind: liveness
        breaks: atomic-commit
        situation: >-
          A prepared participant misses a decision that needs no acknowledgement, and receives the
          coordinator's watermark before an inquiry is answered. It takes every later decision for
          a duplicate, and stays in doubt.
        scenario:
          nodes: 3
          duration: 10s
          workload:
            - {at: 1s, node: n1, invoke: Transact, with: {add: {n2/x: 1, n3/y: -1}}}
          faults:
            - {at: 1s, for: 900ms, message: {from: n1, to: n2}, does: drop, type: Decide,
               times: all}
          checks: [{atomic-commit: {bound: 4s}}]
  - module: relayed_heartbeats
    source: >-
      ringpop-node #59, "Ping-req uses only ping status from unreachable member to initiate suspect
      period", and DE-labtory/swim #60, a summary of memberlist's probeNode
    correct: RelayedHeartbeatDetector
    bugs:
      - class: CreditsHeartbeatToRelay
        overrides: accept_relayed_heartbeat
        kind: liveness
        breaks: eventually-perfect
        situation: >-
          A node has restarted more often than the relay, and a monitor misses its heartbeats while
          the relay reaches both. The monitor records the relayed heartbeat as the relay's own.
          The relay's heartbeats look stale from then on, and it is suspected permanently.
        scenario:
          nodes: 3
          duration: 30s
          faults:
            - {at: 2s, for: 500ms, crash: n3}
            - {at: 6s, for: 3s, partition: {from: n3, to: n1}}
          checks: [{eventually-perfect: {bound: 10s}}]
      - class: DefersSuspicionWhileProbing
        overrides: suspect_peer_or_postpone
        kind: liveness
        breaks: eventually-perfect
        situation: >-
          A node that has been heard from crashes, in a cluster of at least three. Its monitors
          defer the suspicion while a probe is outstanding, and probe again while they do not
          suspect it. The crash is never detected.
        scenario:
          nodes: 3
          duration: 20s
          faults:
            - {at: 5s, crash: n3}
          checks: [{eventually-perfect: {bound: 10s}}]
