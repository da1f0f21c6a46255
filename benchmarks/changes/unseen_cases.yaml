# Model-labelled: a language model wrote these protocols, their bugs, the scenarios and the labels,
# without sight of the search. The labels came before any run, and no person has reviewed them.
# Each scenario is violated with its bug, and holds with the class `correct`.
protocols:
  # Consensus
  - module: rotating
    source: An optimization that skips the write of an unchanged value, and with it the timestamp
    correct: RotatingCoordinator
    bugs:
      - class: ThriftyCoordinator
        overrides: adopt
        kind: safety
        breaks: one_decision
        situation: >-
          One node adopts a value in round 1, and another a second value in round 2. Round 3 decides
          the first value, but the first node keeps the timestamp 1. Round 4 hears from only these
          two nodes, and prefers the second value.
        scenario:
          title: A value that is adopted again keeps its old timestamp
          nodes: 3
          link: 1ms
          workload:
            - {at: 100ms, node: n1, invoke: Propose, with: {value: a}}
            - {at: 120ms, node: n2, invoke: Propose, with: {value: b}}
          faults:
            # Only n1 adopts a, and only n2 adopts b.
            - {at: 0s, message: {from: n1, to: [n2, n3]}, type: Proposal, does: drop, times: 2}
            - {at: 115ms, until: 135ms, partition: [[n1]]}
            - {at: 0s, message: {from: n2, to: n3}, type: Proposal, does: drop}
            # n1 and n3 adopt a in round 3, and only n3 learns of the decision.
            - {at: 136ms, until: 155ms, partition: [[n2]]}
            - {at: 140ms, fire: n3, type: RoundTimeout}
            - {at: 0s, message: {from: n3, to: n1}, type: Decide, does: drop}
            # Round 4 hears from n1 and n2.
            - {at: 156ms, for: 200ms, partition: [[n3]]}
            - {at: 160ms, fire: n1, type: RoundTimeout}
          checks: auto
          duration: 1s
  - module: fast_decree
    source: The rule of classic Paxos for picking a value, carried over to Fast Paxos
    correct: FastDecree
    bugs:
      - class: PlainFastDecree
        overrides: safe_value
        kind: safety
        breaks: one_value_learned
        situation: >-
          With four or more nodes, a fast quorum chooses one value while another acceptor votes for
          a greater one. A proposer that has not learned the result recovers with a majority that
          includes this acceptor, and picks the greater value.
        scenario:
          title: Recovery picks the loser of the fast ballot
          nodes: 5
          link: 1ms
          workload:
            - {at: 100ms, node: n1, invoke: Propose, with: {value: a}}
            - {at: 100ms, node: n5, invoke: Propose, with: {value: b}}
          faults:
            - {at: 50ms, until: 150ms, partition: [[n5]]}
          checks: auto
          duration: 1s
  - module: viewstamps
    source: A view change that ranks logs by their length before their last normal view
    correct: ViewstampedJournal
    bugs:
      - class: EagerJournal
        overrides: rank
        kind: safety
        breaks: one_history
        situation: >-
          A primary that is cut off appends entries. The next view commits fewer entries in their
          place. The old primary takes part in a further view change, and its longer log wins.
        scenario:
          title: The long log of a deposed primary replaces a committed entry
          nodes: 3
          link: 1ms
          workload:
            - {at: 60ms, node: n1, invoke: Record, with: {text: a}}
            - {at: 70ms, node: n1, invoke: Record, with: {text: b}}
            - {at: 140ms, node: n2, invoke: Record, with: {text: c}}
          faults:
            - {at: 50ms, until: 155ms, partition: [[n1]]}
            - {at: 120ms, fire: n2, type: ViewTimeout}
            - {at: 156ms, for: 200ms, partition: [[n2]]}
            - {at: 160ms, fire: n3, type: ViewTimeout}
          checks: auto
          duration: 1s
  - module: slots
    source: A commit notice without the value, which a follower applies without comparing ballots
    correct: SlotParliament
    bugs:
      - class: TrustingParliament
        overrides: has_chosen_entry
        kind: safety
        breaks: one_entry_per_slot
        situation: >-
          A node votes for an entry that is not chosen. A later ballot chooses another entry for
          that slot. The node misses its Accept, but gets its Commit, and learns its own old vote.
        scenario:
          title: A commit lands on a stale vote
          nodes: 3
          link: 1ms
          workload:
            - {at: 100ms, node: n1, invoke: Submit, with: {text: a}}
            - {at: 120ms, node: n2, invoke: Submit, with: {text: b}}
          faults:
            - {at: 0s, message: {from: n1, to: [n2, n3]}, type: Accept, does: drop, times: 2}
            - {at: 0s, message: {from: n2, to: n1}, type: Prepare, does: drop}
            - {at: 0s, message: {from: n2, to: n1}, type: Accept, does: drop}
          checks: auto
          duration: 1s
  # A long time, by a timer
  - module: remittance
    source: Idempotency records that expire while the sender may still retry
    correct: RemittanceDesk
    bugs:
      - class: TidyRemittanceDesk
        overrides: may_forget
        kind: safety
        breaks: no_money_created
        situation: >-
          A payment is credited, but no acknowledgement reaches the payer for 90 s, or a duplicate
          is that late. The payee drops its receipt, and credits the next copy again.
        scenario:
          title: A retransmission outlives its receipt
          nodes: 3
          link: 1ms
          workload:
            - {at: 1s, node: n1, invoke: Pay, with: {amount: 5}}
          faults:
            - {at: 0s, message: {from: n2, to: n1}, type: Credited, does: drop}
            - {at: 1500ms, for: 100s, crash: n1}
          checks: auto
          duration: 110s
  # A pause
  - module: leased_copy
    source: A lease whose expiry is left to a timer, which a pause of the process makes late
    correct: LeasedMirror
    bugs:
      - class: PunctualMirror
        overrides: usable_copy
        kind: safety
        breaks: answers_are_current
        situation: >-
          A cache is paused beyond the end of its lease, and the origin applies a write meanwhile.
          The cache resumes, and serves a lookup before it handles its overdue timer.
        scenario:
          title: A paused cache serves an expired copy
          nodes: 3
          link: 1ms
          workload:
            - {at: 100ms, node: n2, invoke: Lookup}
            - {at: 1500ms, node: n3, invoke: Update, with: {value: a}}
            - {at: 2s, node: n2, invoke: Lookup}
          faults:
            - {at: 1s, for: 3s, pause: n2, interleave: false}
          checks: auto
          duration: 6s
  # A repeated argument
  - module: box_office
    source: An unlock that checks the owner but not the acquisition, which is an ABA problem
    correct: BoxOffice
    bugs:
      - class: RelaxedBoxOffice
        overrides: may_free
        kind: safety
        breaks: one_holder_per_seat
        situation: >-
          A node holds a seat, releases it, and holds it again. A late copy of the release frees
          the second hold, and another node gets the same seat.
        scenario:
          title: A retransmitted release frees a later hold
          nodes: 3
          link: 1ms
          workload:
            - {at: 100ms, node: n2, invoke: Hold, with: {seat: a}}
            - {at: 200ms, node: n2, invoke: Release, with: {seat: a}}
            - {at: 300ms, node: n2, invoke: Hold, with: {seat: a}}
            - {at: 1s, node: n3, invoke: Hold, with: {seat: a}}
          faults:
            - {at: 150ms, message: {from: n1, to: n2}, type: Answer, does: drop}
          checks: auto
          duration: 2s
  # A long time, by the clock, and a repeated argument
  - module: blob_pool
    source: >-
      A content-addressed store that does not freshen an existing object when it is written again,
      so that garbage collection prunes it by its old age
    correct: BlobCommons
    bugs:
      - class: FrugalBlobCommons
        overrides: keep
        kind: safety
        breaks: no_dangling_reference
        situation: >-
          The same content is uploaded twice, seconds apart. The pool collects the blob 30 s after
          the first upload, and a node links it within 30 s of the second. No fault is needed.
        scenario:
          title: A blob that was uploaded again is collected by its first age
          nodes: 3
          link: 1ms
          workload:
            - {at: 1s, node: n2, invoke: Upload, with: {content: a}}
            - {at: 25s, node: n3, invoke: Upload, with: {content: a}}
            - {at: 40s, node: n3, invoke: Link, with: {content: a}}
          faults: []
          checks: auto
          duration: 50s
