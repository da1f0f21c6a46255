"""A minimal scenario for atomic-commit.

Property: a node decides commit only if all participants voted yes.
Violated at 0.036s: n3 decided commit, but n2 had not voted yes (transaction T3), after the link
  lost Vote from n2 to n3.

steps (bundled code is in splitbrain/protocols/)
  #8   0.006s  n3  invokes Transact(read=[n2/y, n3/z], write={n3/z: b1}, add={}): stable[2]=Prepared(tx=[n3, 1, 2], coordinator=n3, participants=[n3, n2], …); prepared[n3, 1, 2]=Prepared(tx=[n3, 1, 2], coordinator=n3, participants=[n3, n2], …), locks.held[n3, 1, 2]=[[n3/z], [n3/z]], table[n3, 1, 2]=Pending(participants=[n3, n2], waiting=[n2], operation=2, …), begun 1 → 2; emits Began(tx=[n3, 1, 2], participants=[n3, n2]), Forced(record=prepared), Voted(yes=True), Counted(participant=n3); sends Prepare(work=Work(read=[n2/y], write=[], add=[])) to n2  [commit/participant.py:62]
  #19  0.013s  n2  receives Prepare(tx=[n3, 1, 2], participants=[n3, n2], work=Work(read=[n2/y], write=[], add=[])) from n3: buffered gains Outcome(commit=False), outcomes[n3, 1, 2]=False; emits Voted(yes=False), Wrote(record=outcome); sends Vote(yes=False, found=[]) to n3  [commit/participant.py:88]
  #20  0.013s  n3  Vote(tx=[n3, 1, 2], yes=False, found=[]) from n2 to n3 is dropped (loss)
  #23  0.014s  n2  receives Prepare(tx=[n1, 1, 2], participants=[n3, n2, n1], work=Work(read=[], write=[[n2/w, c1]], add=[])) from n1: buffered loses 2 items […, Outcome(tx=[n3, 1, 2], commit=False)]; stable[3]=Outcome(tx=[n3, 1, 2], commit=False), stable gains 3 entries [2, 3, 4], …; prepared[n1, 1, 2]=Prepared(coordinator=n1, read=[], writes=[[n2/w, c1]]), … (locks.held); emits Forced(record=prepared), Voted(yes=True); sends Vote(yes=True, found=[]) to n1  [commit/participant.py:62]
  #72  0.030s  n3  receives Decide(tx=[n2, 1, 1], commit=True) from n2: buffered loses 2 items […, Outcome(tx=[n1, 1, 4], commit=False)], prepared[n2, 1, 1]=absent, … (locks.held); stable gains 3 entries [8, 9, 10], stable[8]=Outcome(tx=[n1, 1, 3], commit=False), …; data[n3/b] 20 → 15, outcomes[n2, 1, 1]=True; emits Forced(record=outcome), Decided(commit=True); sends Ack to n2  [commit/participant.py:124]
  #79  0.034s  n2  receives Decide(tx=[n1, 1, 4], commit=False) from n1: buffered gains Outcome(commit=False), outcomes[n1, 1, 4]=False; emits Wrote(record=outcome), Decided(commit=False)  [commit/participant.py:125]
  #84  0.035s  n2  receives Ack(tx=[n2, 1, 1]) from n3: table[n2, 1, 1]=absent; buffered gains End; emits Wrote(record=end)  [commit/log.py:106]
  #87  0.036s  n3  timer VotesDue(tx=[n3, 1, 2]): prepared[n3, 1, 2] Prepared(coordinator=n3, participants=[n3, n2], read=[n3/z], …) → absent, locks.held[n3, 1, 2] [[n3/z], [n3/z]] → absent; stable[11]=Decision(commit=True, participants=[n3, n2]), stable[12]=Outcome(commit=True); outcomes[n3, 1, 2]=True, table[n3, 1, 2] Pending(participants=[n3, n2], waiting=[n2], operation=2, …) → Pending(participants=[n3, n2], waiting=[n2], commit=True, …), data[n3/z]=b1; emits Forced(record=decision), Decided(commit=True), Forced(record=outcome); sends Decide(commit=True) to n2; returns ok [[n3/z, None]]  [seeded_bugs/commit.py:74]

state at the violation
  n2          outcomes[n3, 1, 2]=False, table[n3, 1, 2]=absent
  n3          outcomes[n3, 1, 2]=True, table[n3, 1, 2]=Pending(participants=[n3, n2], waiting=[n2], operation=None, found=[], commit=True)
  n1, n4, n5  outcomes[n3, 1, 2]=absent, table[n3, 1, 2]=absent

n2 votes no at 0.013s: T2 holds the lock on n2/y.
In messages and state, T3 has the id [n3, 1, 2].

This test fails until the bug is fixed. Without the line `mistake: counts-silence-as-yes` it passes.
"""  # noqa: E501

from splitbrain.testing import check_regression

SEED = 77
SCENARIO = """\
name: fuzz-two-phase-commit-minimal
title: A minimal scenario for atomic-commit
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
- at: 6.5ms
  node: n3
  invoke: Transact
  with:
    read: [n2/y, n3/z]
    write: {n3/z: b1}
- at: 7.6ms
  node: n1
  invoke: Transact
  with:
    read: [n1/x, n3/z]
    write: {n1/x: c1, n2/w: c1, n3/z: c1}
- at: 8.6ms
  node: n5
  invoke: Transact
  with:
    read: [n1/a]
    add: {n1/a: -7, n3/b: 7}
- at: 9.7ms
  node: n2
  invoke: Transact
  with:
    add: {n1/a: 5, n3/b: -5}
- at: 10.8ms
  node: n4
  invoke: Transact
  with:
    read: [n2/w]
    write: {n2/w: d1}
- at: 11.9ms
  node: n2
  invoke: Transact
  with:
    read: [n1/x, n1/a, n2/y, n2/w, n3/z, n3/b]
- at: 19.5ms
  node: n5
  invoke: Transact
  with:
    read: [n1/x, n2/y]
    write: {n1/x: a2, n2/y: a2}
- at: 22.7ms
  node: n1
  invoke: Transact
  with:
    read: [n2/y, n3/z]
    write: {n3/z: b2}
- at: 26ms
  node: n1
  invoke: Transact
  with:
    read: [n1/x, n3/z]
    write: {n1/x: c2, n2/w: c2, n3/z: c2}
checks:
- atomic-commit: {bound: 2s, may_block: coordinator-down}
duration: 332.281ms
mistake: counts-silence-as-yes
seeds: [77]
"""


def test_minimal() -> None:
    check_regression(SCENARIO, SEED, more_seeds=30, release="0.8")
