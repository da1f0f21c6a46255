# Model-labelled: a language model wrote the protocols in scratch/, their bugs and these labels,
# without sight of the search. The labels came before any run, and no person has reviewed them.
# AcceptsLateStartView and CommitsEarlierTerms are exceptions: they were added to tune the search on.
protocols:
  - module: viewstamped
    paper: {authors: Liskov and Cowling, title: Viewstamped Replication Revisited,
            venue: MIT-CSAIL-TR-2012-021, year: 2012}
    family: replicated key-value store
    correct: Viewstamped
    bugs:
      - class: TruncatesBeforeTransfer
        overrides: join_started_view
        kind: safety
        breaks: linearizable (also replicated-log)
        situation: >-
          A backup that missed StartView hears from the new primary, cuts its log back to its
          commit number and counts itself normal in that view, as section 5.2 reads. The primary
          fails before the state transfer ends. The short log has the latest normal view, so it
          wins the next view change, and a committed operation is lost.
      - class: LongestLogWins
        overrides: rank
        kind: safety
        breaks: linearizable (also replicated-log)
        situation: >-
          A primary that is cut off logs requests that it cannot commit. The next view commits
          other requests, but no more of them. The old primary then takes part in a further view
          change before it has caught up, and its log replaces the committed one.
      - class: AcceptsLateStartView
        overrides: is_news
        kind: safety
        breaks: linearizable (also replicated-log)
        situation: >-
          A backup acknowledges an operation, which thereby commits. A late copy of that view's
          StartView then cuts its log back. The primary fails before its next heartbeat repairs the
          log, and the next view lacks the operation.
        scenario:
          nodes: 3
          link: {latency: 1ms}
          duration: 4s
          traffic:
            clients: 1
            calls:
              - {at: 30ms, client: c1, put: [k1, a]}
              - {at: 2s, client: c1, get: [k1]}
          faults:
            - {at: 5ms, message: {from: n2, to: n3}, type: NewState, does: duplicate, by: 75ms}
            - {at: 10ms, fire: n2, type: PrimarySilent}
            - {at: 20ms, message: {from: n2, to: n1}, type: Prepare, does: drop, times: all}
            - {at: 95ms, crash: n2}
          checks: [linearizable]
      - class: ViewChangeNeverExpires
        overrides: suspect_primary
        kind: liveness
        breaks: progress (also recovers)
        situation: >-
          A majority enters a view change that cannot finish, because its messages are lost or the
          primary of the new view is down. Nobody moves on to the following view.
  - module: textbook_raft
    paper: {authors: Ongaro and Ousterhout, title: In Search of an Understandable Consensus Algorithm,
            venue: USENIX ATC, year: 2014}
    family: Raft
    correct: TextbookRaft
    # `replicated-log` knows Raft's rule for committing, and would fail before any entry is lost.
    settings: {checks: [linearizable]}
    bugs:
      - class: CommitsEarlierTerms
        overrides: maybe_commit
        kind: safety
        breaks: linearizable
        situation: >-
          A leader copies an entry of an earlier term to a majority, commits it and fails. A server
          whose last entry has a higher term is elected, and overwrites it.
        scenario:
          nodes: 3
          link: {latency: 1ms}
          duration: 4s
          traffic:
            clients: 2
            pinned: true
            client: {timeout: 1s}
            calls:
              - {at: 10ms, client: c1, put: [k1, a]}
              - {at: 30ms, client: c2, put: [k2, b]}
              - {at: 2s, client: c2, get: [k1]}
              - {at: 3s, client: c2, get: [k2]}
          faults:
            # n1 and then n2 lead, and each appends an entry that nobody else gets.
            - {at: 1ms, fire: n1, type: ElectionTimeout}
            - {at: 8ms, until: 40ms, message: {from: all, to: all}, type: AppendEntries,
               does: drop, times: all}
            - {at: 20ms, fire: n2, type: ElectionTimeout}
            # n1 leads again, and copies its old entry to n3.
            - {at: 38ms, until: 70ms, partition: {isolate: n2}}
            - {at: 40ms, fire: n1, type: ElectionTimeout}
            - {at: 60ms, crash: n1}
            - {at: 110ms, fire: n2, type: ElectionTimeout}
          checks: [linearizable]
  - module: multipaxos
    paper: {authors: Lamport, title: Paxos Made Simple, venue: ACM SIGACT News 32(4), year: 2001}
    family: replicated key-value store
    correct: MultiPaxos
    bugs:
      - class: AcceptKeepsPromise
        overrides: promise_on_accept
        kind: safety
        breaks: replicated-log (also linearizable)
        situation: >-
          An acceptor misses the Prepare and the heartbeats of a new leader but accepts its
          proposal, which is thereby chosen. It then accepts the old leader's proposal for the same
          slot, so that two values are chosen.
        added_after_a_scripted_run: >-
          The second value is chosen by a third leader, whose majority meets the first value's only
          in that acceptor. That took five nodes. The bug was not changed.
        scenario:
          title: A late Accept replaces a chosen value
          nodes: 5
          link: 1ms
          traffic:
            clients: 3
            calls:
              - {at: 20ms, client: c1, server: n1, append: [x, a]}
              - {at: 40ms, client: c2, server: n2, append: [x, b]}
              - {at: 80ms, client: c3, server: n4, get: [x]}
          faults:
            # n1 leads, but its Accept reaches only n5, and late.
            - {at: 10ms, fire: n1, type: ElectionDue}
            - {at: 0s, message: {from: n1, to: [n2, n3, n4]}, type: Accept, does: drop, times: 3}
            - {at: 0s, message: {from: n1, to: n5}, type: Accept, does: delay, by: 30ms}
            # n2, n3 and n5 choose b, but n5 has missed the Prepare.
            - {at: 30ms, fire: n2, type: ElectionDue}
            - {at: 0s, message: {from: n2, to: [n1, n5]}, type: Prepare, does: drop, times: 2}
            - {at: 0s, message: {from: n2, to: [n1, n4]}, type: Accept, does: drop, times: 2}
            # The third leader hears from n1, n4 and n5.
            - {at: 60ms, partition: [[n2, n3]]}
            - {at: 65ms, fire: n4, type: ElectionDue}
          checks: [linearizable]
          duration: 1s
      - class: LeavesGaps
        overrides: fill_gap
        kind: liveness
        breaks: progress (also recovers)
        situation: >-
          A leader has two proposals in flight and fails. The next leader's majority has accepted
          the later slot but not the earlier one. The gap is never decided, so nothing after it is
          executed.
      - class: LearnsStaleProposal
        overrides: is_chosen
        kind: safety
        breaks: replicated-log (also linearizable)
        situation: >-
          A node has accepted a proposal of an old leader, and misses the different proposal that
          a new leader gets chosen for that slot. The new leader's heartbeat says that the slot is
          decided, and the node executes its stale value. Clients see it once that node leads.
  - module: caspaxos
    paper: {authors: Rystsov, title: "CASPaxos: Replicated State Machines without logs",
            venue: "arXiv:1802.07000", year: 2018}
    family: replicated key-value store
    correct: CasPaxos
    bugs:
      - class: VolatilePromises
        overrides: promised (field)
        kind: safety
        breaks: linearizable
        situation: >-
          Two proposers compete for a key. An acceptor in both majorities restarts after promising
          the higher ballot, and then accepts the lower one. Both rounds succeed from the same
          state, and the update of one is lost.
      - class: ReadsSkipAccept
        overrides: propose
        kind: safety
        breaks: linearizable
        situation: >-
          A write has reached only a minority, because its Accept messages are lost or late. A read
          whose majority includes that minority returns the new value without writing it back, and
          a later read from another majority returns the old value.
      - class: RoundNeverExpires
        overrides: expire_round
        kind: liveness
        breaks: progress (also recovers, once all keys are affected)
        situation: >-
          A round gets neither a majority nor a conflict, because messages are lost or a majority
          is down, and blocks its key at that proposer until a restart. A client that retries during
          the outage blocks the key at every live server in turn.
  - module: eventually_perfect
    paper: {authors: Chandra and Toueg,
            title: Unreliable Failure Detectors for Reliable Distributed Systems,
            venue: Journal of the ACM 43(2), year: 1996}
    family: failure detector
    correct: EventuallyPerfect
    bugs:
      - class: VolatileEpoch
        overrides: epoch (field)
        kind: liveness
        breaks: eventual-strong-accuracy (bounded; also eventually-perfect)
        situation: >-
          A node restarts after an uptime longer than the bound. Its peers discard its heartbeats as
          old, and suspect it until it has been up for as long as before.
      - class: WatchesAfterFirstHeartbeat
        overrides: watch_all
        kind: liveness
        breaks: strong-completeness (also eventually-perfect)
        situation: >-
          A monitor starts or restarts while a peer is down for good. It never hears from that peer,
          so it never suspects it.
      - class: SkipsSuspects
        overrides: recipients
        kind: liveness
        breaks: eventual-strong-accuracy (also eventually-perfect)
        situation: >-
          Two live nodes come to suspect each other, as in a partition that outlasts the timeout.
          Neither sends to the other again, so the suspicions outlast the partition.
  - module: scuttlebutt
    paper: {authors: "van Renesse, Dumitriu, Gough and Thomas",
            title: Efficient Reconciliation and Flow Control for Anti-Entropy Protocols,
            venue: LADIS, year: 2008}
    family: gossip dissemination
    correct: Scuttlebutt
    bugs:
      - class: NewestFirst
        overrides: fit
        kind: liveness
        breaks: delivered-to-all (also converged)
        situation: >-
          A node falls behind by more deltas than fit in a message, after an outage or a burst. It
          gets an origin's newest deltas without the older ones, and its digest then claims all.
      - class: VolatileVersion
        overrides: version (field)
        kind: liveness
        breaks: delivered-to-all (also converged)
        situation: >-
          A node publishes, restarts and publishes again. The new rumor reuses a version that the
          digests already cover, so it is never passed on.
      - class: FixedPartner
        overrides: choose_partner
        kind: liveness
        breaks: delivered-to-all (also converged)
        situation: >-
          Each node only calls its successor in the member list. With five or more nodes, two that
          are not adjacent crash for good and cut the ring in two. Later rumors stay in one part.
  - module: presumed_commit
    paper: {authors: "Mohan, Lindsay and Obermarck",
            title: Transaction Management in the R* Distributed Database Management System,
            venue: ACM TODS 11(4), year: 1986}
    family: atomic commit
    correct: PresumedCommit
    bugs:
      - class: UnforcedCollecting
        overrides: collecting (field)
        kind: safety
        breaks: atomic-commit (AC1, AC3)
        situation: >-
          The coordinator restarts while it collects votes or announces an abort. A prepared
          participant inquires and is told to commit, although another voted no or never voted.
      - class: ForgetsEarlyAbort
        overrides: abort_unprepared
        kind: safety
        breaks: atomic-commit (AC1, AC2)
        situation: >-
          A Prepare is delayed until after the Abort of its transaction. The participant has
          acknowledged the abort without a record, and now prepares. The coordinator has forgotten
          the transaction, so it answers the inquiry with commit.
      - class: NoInquiryAfterRestart
        overrides: resume_inquiries
        kind: liveness
        breaks: atomic-commit (AC5)
        situation: >-
          A participant crashes after voting yes and misses the Commit, which is sent only once.
          After its restart it stays in doubt, and keeps its locks, for ever.
