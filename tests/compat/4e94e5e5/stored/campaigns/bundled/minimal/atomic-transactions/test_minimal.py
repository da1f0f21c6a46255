"""A minimal scenario for atomic-transactions.

Property: every transaction appears to take effect atomically, on all shards at once.
Violated at 0.035s: n3's transaction T2 returned n1/x=None; expected n1/x=None, n2/y=None.

operations
  0.001s  0.010s  n1  transact(n1/a+20, n3/b+20) → ok  (an earlier update)
  0.005s  0.035s  n3  transact(read n1/x, read n2/y, n1/x=a1, n2/y=a1) → n1/x=None  (expected n1/x=None, n2/y=None)

steps (bundled code is in splitbrain/protocols/)
  #6   0.005s  n3  invokes Transact(read=[n1/x, n2/y], write={n1/x: a1, n2/y: a1}, add={}): begun 0 → 1, table[n3, 1, 1]=Pending(participants=[n2, n1], waiting=[n1, n2], operation=1, …); emits Began(tx=[n3, 1, 1], participants=[n2, n1]); sends Prepare(work=Work(read=[n2/y], write=[[n2/y, a1]], add=[])) to n2 and Prepare(work=Work(read=[n1/x], write=[[n1/x, a1]], add=[])) to n1  [commit/coordinator.py:83]
  #9   0.010s  n1  receives Vote(tx=[n1, 1, 1], yes=True, found=[]) from n3: prepared[n1, 1, 1]=absent, locks.held[n1, 1, 1] [[], [n1/a]] → absent; stable[3]=Decision(commit=True, participants=[n3, n1]), stable[4]=Outcome(commit=True); data[n1/a]=20, outcomes[n1, 1, 1]=True, table[n1, 1, 1].operation 0 → None, table[n1, 1, 1].commit None → True; emits Counted(participant=n3), Forced(record=decision), Decided(commit=True), Forced(record=outcome); sends Decide(commit=True) to n3; returns ok []  [commit/coordinator.py:142]
  #10  0.012s  n2  receives Prepare(tx=[n3, 1, 1], participants=[n2, n1], work=Work(read=[n2/y], write=[[n2/y, a1]], add=[])) from n3: stable[1]=Prepared(coordinator=n3, read=[n2/y], writes=[[n2/y, a1]]); prepared[n3, 1, 1]=Prepared(coordinator=n3, read=[n2/y], writes=[[n2/y, a1]]), locks.held[n3, 1, 1]=[[n2/y], [n2/y]]; emits Forced(record=prepared), Voted(yes=True); sends Vote(yes=True, found=[[n2/y, None]]) to n3  [commit/participant.py:62]
  #13  0.013s  n3  receives Vote(tx=[n3, 1, 1], yes=True, found=[[n1/x, None]]) from n1: table[n3, 1, 1].waiting [n1, n2] → [n2]; table[n3, 1, 1].found [] → [[n1/x, None]]; emits Counted(participant=n1)  [commit/coordinator.py:101]
  #14  0.015s  n1  receives Ack(tx=[n1, 1, 1]) from n3: table[n1, 1, 1]=absent; buffered [] → [End]; emits Wrote(record=end)  [commit/log.py:106]
  #23  0.035s  n3  timer VotesDue(tx=[n3, 1, 1]): stable[3]=Decision(commit=True, participants=[n2, n1]); table[n3, 1, 1]=Pending(participants=[n2, n1], waiting=[n1, n2], commit=True, …); emits Forced(record=decision), Decided(commit=True); sends Decide(commit=True) to n2, n1; returns ok [[n1/x, None]]  [seeded_bugs/commit.py:74]

No injected fault preceded the violation.

This test fails until the bug is fixed. Without the line `mistake: counts-silence-as-yes` it passes.
"""  # noqa: E501

from splitbrain.testing import check_regression

SEED = 1
SCENARIO = """\
name: fuzz-two-phase-commit-minimal
title: A minimal scenario for atomic-transactions
protocol: two-phase-commit
parameters:
  vote_timeout: 30ms
  inquire: 10ms
  resend: 30ms
  shards: [n3, n2, n1]
  presume: abort
  cooperative: false
nodes: 5
link: {latency: 1ms..8ms, loss: 3%, duplicate: 0%}
workload:
- at: 1.1ms
  node: n1
  invoke: Transact
  with:
    add: {n1/a: 20, n3/b: 20}
- at: 5.4ms
  node: n3
  invoke: Transact
  with:
    read: [n1/x, n2/y]
    write: {n1/x: a1, n2/y: a1}
checks: [atomic-transactions]
duration: 332.281ms
mistake: counts-silence-as-yes
seeds: [1]
"""


def test_minimal() -> None:
    check_regression(SCENARIO, SEED, more_seeds=30, release="0.8")
