# One scenario for each class of liveness_bugs.py (broken) and correct_changes.py (correct).
# To run one, add `protocol: MODULE:CLASS` to it.
#
# The labels are model-labelled: a language model chose them by argument from the papers. They were
# written before any run, and no verdict has changed one. Each class's docstring has the argument.

# -- broken: Raft

- class: CommitsOnAllReplicas
  label: broken
  scenario:
    faults:
      - {at: 2s, crash: {role: follower, random: 1}}
    checks: auto

- class: WaitsForPreVoteResult
  label: broken
  scenario:
    faults:
      - {at: 2s, for: 2s, partition: [[n1, n2], [n3, n4], [n5]]}
    checks: auto

- class: RejoinsPassively
  label: broken
  scenario:
    faults:
      - {at: 2s, for: 1s, crash: all}
    checks: auto

- class: AdmitsOneWritePerClient
  label: broken
  scenario:
    nodes: 3
    faults:
      - {at: 1s, crash: {role: follower, random: 1}}
      - {at: 2s, for: 1s, partition: {isolate: leader}}
    checks: auto

- class: ConfirmsReadsByRepliesOnly
  label: broken
  scenario:
    faults:
      - {at: 2s, crash: [n4, n5]}
    checks: auto

- class: RemembersActiveFollowers
  label: broken
  scenario:
    faults:
      - {at: 2s, partition: {from: follower, to: leader}}
    checks: auto

- class: NeverRewindsSnapshot
  label: broken
  scenario:
    parameters: {snapshot_every: 20, chunk: 1}
    faults:
      - {at: 1s, for: 3s, crash: {role: follower, random: 1}}
      - {at: 4s, for: 200ms, after: {receives: InstallSnapshot, skip: 1}, crash: trigger}
    checks: auto

- class: DropsStaleAppends
  label: broken
  scenario:
    parameters: {pre_vote: false}
    faults:
      - {at: 2s, for: 2s, partition: {isolate: {role: follower, random: 1}}}
    checks: auto

- class: IgnoresHintsBelowCommitIndex
  label: broken
  scenario:
    nodes: 3
    faults:
      - {at: 1s, for: 2s, crash: {role: follower, random: 1}}
      - {at: 5s, crash: leader}
    checks: auto

- class: InsistsOnPreferredLeader
  label: broken
  scenario:
    faults:
      - {at: 2s, for: 6s, crash: n1}
    checks: auto

# -- broken: two-phase commit

- class: UnlocksOnlyOnCommit
  label: broken
  scenario:
    faults:
      - {at: 2s, for: 1s, crash: coordinator}
    checks: auto

- class: LimitsInquiries
  label: broken
  scenario:
    faults:
      - {at: 2s, for: 4s, crash: coordinator}
    checks: auto

- class: RetriesPrepareForever
  label: broken
  scenario:
    faults:
      - {at: 2s, partition: {isolate: n3}}
    checks: auto

# -- broken: failure detectors

- class: SkipsSuspectedPeers
  label: broken
  scenario:
    faults:
      - {at: 5s, for: 6s, partition: [[n1, n2]]}
    checks: auto

- class: MonitorsFromFirstHeartbeat
  label: broken
  scenario:
    parameters: {detectors: {phi: {use: phi}}}
    faults:
      - {at: 5s, crash: n2}
      - {at: 10s, for: 1s, crash: n3}
    checks: auto

# -- correct: Raft

- class: BacksOffElections
  label: correct
  scenario:
    link: {latency: 5ms..20ms}
    faults:
      - {at: 1s, crash: [n4, n5]}
      - {at: 2s, for: 6s, partition: {isolate: n1}}
    checks: auto

- class: StaggersElectionTimeouts
  label: correct
  scenario:
    parameters: {pre_vote: false}
    faults:
      - {at: 1s, for: 3s, crash: n1}
      - {at: 4s, crash: leader}
    checks: auto

- class: WaitsLongerAfterRestart
  label: correct
  scenario:
    faults:
      - {at: 2s, for: 1s, crash: all}
      - {at: 3100ms, crash: [n1, n2]}
    checks: auto

- class: ResendsVoteRequests
  label: correct
  scenario:
    faults:
      - {at: 1s, for: 4s, link: all, loss: 30%, duplicate: 20%}
      - {at: 2s, partition: {minority: n1}}
    checks: auto

- class: ChecksQuorumLessOften
  label: correct
  scenario:
    faults:
      - {at: 2s, partition: {from: follower, to: leader}}
    checks: auto

- class: ReplicatesToQuorumFirst
  label: correct
  scenario:
    link: {latency: 5ms..20ms}
    faults:
      - {at: 2s, for: 3s, crash: [n1, n2]}
      - {at: 5s, crash: [n3, n4]}
    checks: auto

- class: CommitsInGroups
  label: correct
  scenario:
    nodes: 3
    faults:
      - {at: 1s, crash: {role: follower, random: 1}}
      - {at: 2s, every: 1s, repeat: 3, for: 500ms, partition: {isolate: n1}}
    checks: auto

- class: ConfirmsReadsOnSchedule
  label: correct
  scenario:
    link: {latency: 10ms..20ms}
    faults:
      - {at: 2s, partition: {minority: leader}}
    checks: auto

- class: CoalescesRetries
  label: correct
  scenario:
    nodes: 3
    faults:
      - {at: 1s, crash: {role: follower, random: 1}}
      - {at: 2s, for: 4s, link: all, loss: 30%, duplicate: 30%}
    checks: auto

- class: AppliesLazilyAsFollower
  label: correct
  scenario:
    parameters: {snapshot_every: 20, chunk: 1}
    faults:
      - {at: 1s, for: 4s, crash: {role: follower, random: 1}}
      - {at: 5s, crash: leader}
    checks: auto

# -- correct: two-phase commit

- class: ResendsPrepareOnce
  label: correct
  scenario:
    faults:
      - {at: 2s, partition: {isolate: n3}}
    checks: auto

- class: BacksOffInquiries
  label: correct
  scenario:
    faults:
      - {at: 2s, for: 8s, crash: coordinator}
    checks: auto

- class: WaitsBrieflyForLocks
  label: correct
  scenario:
    faults:
      - {at: 2s, for: 200ms, crash: coordinator}
      - {at: 2300ms, for: 2s, pause: n3}
    checks: auto

# -- correct: failure detectors

- class: HalvesRateToSuspects
  label: correct
  scenario:
    faults:
      - {at: 5s, for: 10s, partition: [[n1, n2]]}
      - {at: 12s, crash: n5}
    checks: auto

- class: ConfirmsSuspicions
  label: correct
  scenario:
    parameters: {detectors: {phi: {use: phi}}}
    faults:
      - {at: 5s, for: 4s, pause: n2}
      - {at: 12s, crash: n2}
    checks: auto
