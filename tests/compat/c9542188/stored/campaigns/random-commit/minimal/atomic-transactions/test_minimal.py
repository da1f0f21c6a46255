"""A minimal scenario for atomic-transactions.

Property: every transaction appears to take effect atomically, on all shards at once.
Violated at 7.037s: n1's transaction T1 returned n3/x=None, n5/x=None; expected n2/x=None,
  n3/x=None, n4/x=None, n5/x=None.
Fault: from 4.7378s to 7.0857s nothing gets from every node to n1 (messages in flight still
  arrive).

operations
  6.537s  7.037s  n1  transact(read n2/x, read n3/x, read n4/x, read n5/x, n2/x+1, n3/x+1, n4/x+1, n5/x+1) → n3/x=None, n5/x=None  (expected n2/x=None, n3/x=None, n4/x=None, n5/x=None)

steps (bundled code is in splitbrain/protocols/)
  #3  6.537s  n1  invokes Transact(read=[n2/x, n3/x, n4/x, n5/x], write={}, add={n2/x: 1, n3/x: 1, n4/x: 1, n5/x: 1}): stable[1]=Prepared(tx=[n1, 1, 1], coordinator=n1, participants=[n1, n2], …); begun 0 → 1, table[n1, 1, 1]=Pending(participants=[n1, n2], waiting=[n2], operation=0, …), … (prepared, locks.held); emits Began(tx=[n1, 1, 1], participants=[n1, n2]), Forced(record=prepared), Voted(yes=True), Counted(participant=n1); sends Prepare(work=Work(read=[n2/x, n4/x], write=[], add=[[n2/x, 1], [n4/x, 1]])) to n2  [commit/participant.py:62]
  #4  6.538s  n2  receives Prepare(tx=[n1, 1, 1], work=Work(read=[n2/x, n4/x], write=[], add=[[n2/x, 1], [n4/x, 1]]), …) from n1: stable[1]=Prepared(read=[n2/x, n4/x], writes=[[n2/x, 1], [n4/x, 1]], …); prepared[n1, 1, 1]=Prepared(read=[n2/x, n4/x], writes=[[n2/x, 1], [n4/x, 1]], …), locks.held[n1, 1, 1]=[[n2/x, n4/x], [n2/x, n4/x]]; emits Forced(record=prepared), Voted(yes=True); sends Vote(yes=True, found=[[n2/x, None], [n4/x, None]]) to n1  [commit/participant.py:62]
  #5  6.538s  n1  Vote(tx=[n1, 1, 1], yes=True, found=[[n2/x, None], [n4/x, None]]) from n2 to n1 is dropped (partition)
  #6  7.037s  n1  timer VotesDue(tx=[n1, 1, 1]): prepared[n1, 1, 1]=absent, locks.held[n1, 1, 1] [[n3/x, n5/x], [n3/x, n5/x]] → absent; stable[2]=Decision(commit=True, participants=[n1, n2]), stable[3]=Outcome(commit=True); data[n3/x]=1, data[n5/x]=1, outcomes[n1, 1, 1]=True, table[n1, 1, 1]=Pending(participants=[n1, n2], waiting=[n2], commit=True, …); emits Forced(record=decision), Decided(commit=True), Forced(record=outcome); sends Decide(commit=True) to n2; returns ok [[n3/x, None], [n5/x, None]]  [seeded_bugs/commit.py:74]

Without its fault, this seed does not fail this way.

This test fails until the bug is fixed. Without the line `mistake: counts-silence-as-yes` it passes.
"""  # noqa: E501

from splitbrain.testing import check_regression

SEED = 2
SCENARIO = """\
name: random-commit-minimal
title: A minimal scenario for atomic-transactions
protocol: two-phase-commit
checks: [atomic-transactions]
mistake: counts-silence-as-yes
nodes: 2
duration: 9.889618s
workload:
- at: 6.5375s
  node: n1
  invoke: Transact
  with:
    read: [n2/x, n3/x, n4/x, n5/x]
    add: {n2/x: 1, n3/x: 1, n4/x: 1, n5/x: 1}
faults:
- at: 4.7378s
  until: 7.0857s
  partition: {from: all, to: n1}
  keep_in_flight: true
  optional: true
seeds: [2]
"""


def test_minimal() -> None:
    check_regression(SCENARIO, SEED, more_seeds=30, release="0.9")
