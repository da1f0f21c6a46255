# The mutants of the mutation benchmark that are not bugs. Every other mutant counts as a real bug.
#
# These are model-labelled: a language model compared each survivor with the paper's algorithm, and no
# person has checked its reasons. A label must hold for every cluster size and parameter value.
#
#   equivalent  The mutant behaves as the original does.
#   slower      It keeps the paper's guarantees, but takes longer or sends more. Whatever ends in the
#               original, such as a rumor or a transaction, still ends.
#
# `python -m benchmarks.mutation --list` prints each mutant's name and change.

# The start of the SHA-256 of each file in examples/textbook, as it was when the labels were reviewed.
digests:
  raft: "499dc2a1d2977d0a"
  two_phase_commit: "dc353403ae8a2713"
  gossip: "37b9b34fd9fed82c"
  phi_accrual: "4ef8e00fdf56e2b8"

mutants:
  raft-15:
    change: "line 132: self.role == 'leader' → True"
    label: slower
    reason: >-
      Followers answer the client too. They apply the same committed entries as the leader, so the
      extra responses are duplicates.
  raft-58:
    change: "line 107: self.reset_election_timer(ctx) → pass"
    label: slower
    reason: >-
      A voter may time out before the winner's first heartbeat, and start a needless election. Safety
      does not depend on timing, and timeouts are still random, so an election eventually succeeds.
  raft-65:
    change: "line 125: m is not None and self.machine is not None → self.machine is not None"
    label: equivalent
    reason: It weakens an assertion that holds. Only the sentinel has no command, and it is never applied.
  raft-66:
    change: "line 125: m is not None and self.machine is not None → m is not None"
    label: equivalent
    reason: It weakens an assertion that holds. The traffic that sends commands also supplies the machine.
  raft-94:
    change: "line 213: self.next_index = self.next_index.set(src, m.index + 1) → pass"
    label: slower
    reason: >-
      The leader resends entries that the follower has, so messages grow during a term. The follower
      skips entries that match, and match_index, which decides what commits, still advances.
  two_phase_commit-21:
    change: "line 114: ctx.send(node, Decision(tx, outcome)) → pass"
    label: slower
    reason: >-
      It is as if every announcement were lost. A participant that voted yes asks for the decision
      after its timeout, and one that voted no has already aborted.
  two_phase_commit-33:
    change: "line 158: yes → True"
    label: slower
    reason: >-
      A participant still votes no, but then waits for the decision, even while the coordinator is
      down. The coordinator cannot commit without its yes, so it aborts, and AC1 to AC5 hold.
  gossip-18:
    change: "line 136: self.hot[m.rumor] >= self.k → True"
    label: slower
    reason: >-
      This is the paper's rumor mongering with k = 1 (§1.4). It leaves a larger residue to anti-entropy.
  gossip-21:
    change: "line 100: ctx.send(src, PullReply(missing)) → pass"
    label: slower
    reason: >-
      This is the paper's push anti-entropy (§1.3), which also reaches every site, but converges more
      slowly than push-pull.
