"""A minimal scenario for atomic-commit.

Property: a node decides commit only if all participants voted yes.
Violated at 4.592s: n1 decided commit, but n3 had not voted yes (transaction T1).
Fault: from 2.9653s to 4.6555s the network is split: n3 | the others (messages in flight still
  arrive) (n1 | n3).

steps (bundled code is in splitbrain/protocols/)
  #3  4.092s  n1  invokes Transact(read=[n2/x, n3/x, n4/x, n5/x], write={}, add={n2/x: 1, n3/x: 1, n4/x: 1, n5/x: 1}): stable[1]=Prepared(tx=[n1, 1, 1], coordinator=n1, participants=[n1, n3], …); table[n1, 1, 1]=Pending(participants=[n1, n3], waiting=[n3], operation=0, …), prepared[n1, 1, 1]=Prepared(tx=[n1, 1, 1], coordinator=n1, participants=[n1, n3], …), locks.held[n1, 1, 1]=[[n5/x], [n5/x]], begun 0 → 1; emits Began(tx=[n1, 1, 1], participants=[n1, n3]), Forced(record=prepared), Voted(yes=True), Counted(participant=n1); sends Prepare(work=Work(read=[n2/x, n3/x, n4/x], write=[], add=[[n2/x, 1], [n3/x, 1], [n4/x, 1]])) to n3  [commit/participant.py:62]
  #4  4.092s  n3  Prepare(tx=[n1, 1, 1], participants=[n1, n3], work=Work(read=[n2/x, n3/x, n4/x], write=[], …)) from n1 to n3 is dropped (partition)
  #5  4.592s  n1  timer VotesDue(tx=[n1, 1, 1]): prepared[n1, 1, 1] Prepared(coordinator=n1, participants=[n1, n3], read=[n5/x], …) → absent, locks.held[n1, 1, 1] [[n5/x], [n5/x]] → absent; stable[2]=Decision(commit=True, participants=[n1, n3]), stable[3]=Outcome(commit=True); outcomes[n1, 1, 1]=True, table[n1, 1, 1] Pending(participants=[n1, n3], waiting=[n3], operation=0, …) → Pending(participants=[n1, n3], waiting=[n3], commit=True, …), data[n5/x]=1; emits Forced(record=decision), Decided(commit=True), Forced(record=outcome); sends Decide(commit=True) to n3; returns ok [[n5/x, None]]  [seeded_bugs/commit.py:74]

state at the violation
  n1  outcomes[n1, 1, 1]=True, table[n1, 1, 1]=Pending(participants=[n1, n3], waiting=[n3], operation=None, found=[], commit=True)
  n3  outcomes[n1, 1, 1]=absent, table[n1, 1, 1]=absent

In messages and state, T1 has the id [n1, 1, 1].
Without its fault, this seed does not fail this way.

This test fails until the bug is fixed. Without the line `mistake: counts-silence-as-yes` it passes.
"""  # noqa: E501

from splitbrain.testing import check_regression

SEED = 2
SCENARIO = """\
name: random-commit-minimal
title: A minimal scenario for atomic-commit
protocol: two-phase-commit
checks:
- atomic-commit: {bound: 2.1s}
mistake: counts-silence-as-yes
nodes: [n1, n3]
duration: 9.980421s
workload:
- at: 4.0922s
  node: n1
  invoke: Transact
  with:
    read: [n2/x, n3/x, n4/x, n5/x]
    add: {n2/x: 1, n3/x: 1, n4/x: 1, n5/x: 1}
faults:
- at: 2.9653s
  until: 4.6555s
  partition:
  - [n3]
  keep_in_flight: true
  optional: true
seeds: [2]
"""


def test_minimal() -> None:
    check_regression(SCENARIO, SEED, more_seeds=30, release="0.9")
