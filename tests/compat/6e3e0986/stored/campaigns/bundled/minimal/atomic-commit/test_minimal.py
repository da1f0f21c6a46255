"""A minimal scenario for atomic-commit.

Property: a node decides commit only if all participants voted yes.
Violated at 0.108s: n1 decided commit, but n2 had not voted yes (transaction n1.1.1), after the
  link lost Prepare from n1 to n2.

steps (bundled code is in splitbrain/protocols/)
  #27  0.078s  n1  invokes Transact(read=[n2/y, n3/z], write={n3/z: b1}, add={}): table[n1, 1, 1]=Pending(participants=[n3, n2], waiting=[n2, n3], operation=2, …), … (begun); emits Began(tx=[n1, 1, 1], participants=[n3, n2]); sends Prepare(work=Work(read=[n3/z], write=[[n3/z, b1]], add=[])) to n3 and Prepare(work=Work(read=[n2/y], write=[], add=[])) to n2  [commit/coordinator.py:74]
  #28  0.078s  n2  Prepare(tx=[n1, 1, 1], participants=[n3, n2], work=Work(read=[n2/y], write=[], add=[])) from n1 to n2 is dropped (loss)
  #30  0.079s  n3  receives Prepare(tx=[n1, 1, 1], participants=[n3, n2], work=Work(read=[n3/z], write=[[n3/z, b1]], add=[])) from n1: prepared[n1, 1, 1]=Prepared(coordinator=n1, read=[n3/z], writes=[[n3/z, b1]]), locks.held[n1, 1, 1]=[[n3/z], [n3/z]], stable[3]=Prepared(coordinator=n1, read=[n3/z], writes=[[n3/z, b1]]); emits Forced(record=prepared), Voted(yes=True); sends Vote(yes=True, found=[[n3/z, None]]) to n1  [commit/participant.py:45]
  #31  0.081s  n1  receives Vote(tx=[n1, 1, 1], yes=True, found=[[n3/z, None]]) from n3: table[n1, 1, 1].waiting [n2, n3] → [n2], table[n1, 1, 1].found [] → [[n3/z, None]]; emits Counted(participant=n3)  [commit/coordinator.py:93]
  #51  0.103s  n1  receives Inquire(tx=[n1, 1, 1]) from n3: no effect  [commit/two_phase.py:84]
  #54  0.108s  n1  timer VotesDue(tx=[n1, 1, 1]): stable[9]=Decision(commit=True, participants=[n3, n2]), table[n1, 1, 1] Pending(participants=[n3, n2], waiting=[n2], operation=2, …) → Pending(participants=[n3, n2], waiting=[n2, n3], commit=True, …); emits Forced(record=decision), Decided(commit=True); sends Decide(commit=True) to n3, n2; returns ok [[n3/z, None]]  [seeded_bugs/commit.py:71]

state at the violation
  n1          locks.held[n1, 1, 1]=absent, prepared[n1, 1, 1]=absent, table[n1, 1, 1]=Pending(participants=[n3, n2], waiting=[n2, n3], operation=None, commit=True, …)
  n2, n4, n5  locks.held[n1, 1, 1]=absent, prepared[n1, 1, 1]=absent, table[n1, 1, 1]=absent
  n3          locks.held[n1, 1, 1]=[[n3/z], [n3/z]], prepared[n1, 1, 1]=Prepared(tx=[n1, 1, 1], coordinator=n1, participants=[n3, n2], read=[n3/z], …), table[n1, 1, 1]=absent

This test fails until the bug is fixed. Without the line `mistake: counts-silence-as-yes` it passes.
"""  # noqa: E501

from splitbrain.testing import check_regression

SEED = 2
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
- at: 9.8ms
  node: n2
  invoke: Transact
  with:
    add: {n1/a: 20, n3/b: 20}
- at: 50.5ms
  node: n5
  invoke: Transact
  with:
    read: [n1/x, n2/y]
    write: {n1/x: a1, n2/y: a1}
- at: 77.6ms
  node: n1
  invoke: Transact
  with:
    read: [n2/y, n3/z]
    write: {n3/z: b1}
- at: 78.7ms
  node: n1
  invoke: Transact
  with:
    read: [n1/x, n3/z]
    write: {n1/x: c1, n2/w: c1, n3/z: c1}
- at: 90.6ms
  node: n5
  invoke: Transact
  with:
    read: [n1/a]
    add: {n1/a: -7, n3/b: 7}
- at: 101ms
  node: n5
  invoke: Transact
  with:
    read: [n2/w]
    write: {n2/w: d1}
- at: 110.2ms
  node: n3
  invoke: Transact
  with:
    add: {n1/a: 5, n3/b: -5}
- at: 129.9ms
  node: n4
  invoke: Transact
  with:
    read: [n1/x, n1/a, n2/y, n2/w, n3/z, n3/b]
- at: 177.4ms
  node: n1
  invoke: Transact
  with:
    read: [n1/x, n2/y]
    write: {n1/x: a2, n2/y: a2}
- at: 224ms
  node: n4
  invoke: Transact
  with:
    read: [n2/y, n3/z]
    write: {n3/z: b2}
- at: 244.7ms
  node: n3
  invoke: Transact
  with:
    read: [n1/x, n3/z]
    write: {n1/x: c2, n2/w: c2, n3/z: c2}
- at: 276.1ms
  node: n5
  invoke: Transact
  with:
    read: [n1/a]
    add: {n1/a: -7, n3/b: 7}
- at: 304.3ms
  node: n3
  invoke: Transact
  with:
    read: [n1/x, n2/y]
    write: {n1/x: a3, n2/y: a3}
- at: 354.4ms
  node: n3
  invoke: Transact
  with:
    read: [n1/x, n1/a, n2/y, n2/w, n3/z, n3/b]
- at: 364.6ms
  node: n3
  invoke: Transact
  with:
    read: [n2/w]
    write: {n2/w: d2}
- at: 370.4ms
  node: n5
  invoke: Transact
  with:
    read: [n2/y, n3/z]
    write: {n3/z: b3}
- at: 393.3ms
  node: n4
  invoke: Transact
  with:
    add: {n1/a: 5, n3/b: -5}
- at: 410.7ms
  node: n2
  invoke: Transact
  with:
    read: [n1/x, n3/z]
    write: {n1/x: c3, n2/w: c3, n3/z: c3}
- at: 431.2ms
  node: n2
  invoke: Transact
  with:
    read: [n1/x, n2/y]
    write: {n1/x: a4, n2/y: a4}
- at: 461.6ms
  node: n3
  invoke: Transact
  with:
    read: [n1/a]
    add: {n1/a: -7, n3/b: 7}
- at: 516.8ms
  node: n4
  invoke: Transact
  with:
    read: [n2/y, n3/z]
    write: {n3/z: b4}
- at: 558.1ms
  node: n4
  invoke: Transact
  with:
    read: [n1/x, n2/y]
    write: {n1/x: a5, n2/y: a5}
- at: 576.7ms
  node: n5
  invoke: Transact
  with:
    read: [n1/x, n3/z]
    write: {n1/x: c4, n2/w: c4, n3/z: c4}
- at: 578.9ms
  node: n2
  invoke: Transact
  with:
    read: [n1/x, n1/a, n2/y, n2/w, n3/z, n3/b]
- at: 628.2ms
  node: n3
  invoke: Transact
  with:
    read: [n2/w]
    write: {n2/w: d3}
- at: 647.1ms
  node: n4
  invoke: Transact
  with:
    read: [n1/a]
    add: {n1/a: -7, n3/b: 7}
- at: 663.2ms
  node: n2
  invoke: Transact
  with:
    read: [n2/y, n3/z]
    write: {n3/z: b5}
- at: 676.4ms
  node: n2
  invoke: Transact
  with:
    add: {n1/a: 5, n3/b: -5}
- at: 685ms
  node: n4
  invoke: Transact
  with:
    read: [n1/x, n2/y]
    write: {n1/x: a6, n2/y: a6}
- at: 742.7ms
  node: n2
  invoke: Transact
  with:
    read: [n1/x, n3/z]
    write: {n1/x: c5, n2/w: c5, n3/z: c5}
- at: 803.4ms
  node: n5
  invoke: Transact
  with:
    read: [n1/x, n1/a, n2/y, n2/w, n3/z, n3/b]
- at: 809.6ms
  node: n3
  invoke: Transact
  with:
    read: [n2/y, n3/z]
    write: {n3/z: b6}
- at: 811.9ms
  node: n5
  invoke: Transact
  with:
    read: [n1/x, n2/y]
    write: {n1/x: a7, n2/y: a7}
- at: 832.6ms
  node: n1
  invoke: Transact
  with:
    read: [n1/a]
    add: {n1/a: -7, n3/b: 7}
- at: 891.8ms
  node: n5
  invoke: Transact
  with:
    read: [n2/w]
    write: {n2/w: d4}
- at: 908.7ms
  node: n4
  invoke: Transact
  with:
    read: [n1/x, n3/z]
    write: {n1/x: c6, n2/w: c6, n3/z: c6}
- at: 938.8ms
  node: n4
  invoke: Transact
  with:
    read: [n1/x, n2/y]
    write: {n1/x: a8, n2/y: a8}
- at: 956ms
  node: n5
  invoke: Transact
  with:
    read: [n2/y, n3/z]
    write: {n3/z: b7}
- at: 959.5ms
  node: n3
  invoke: Transact
  with:
    add: {n1/a: 5, n3/b: -5}
- at: 1.0181s
  node: n1
  invoke: Transact
  with:
    read: [n1/a]
    add: {n1/a: -7, n3/b: 7}
- at: 1.0279s
  node: n2
  invoke: Transact
  with:
    read: [n1/x, n1/a, n2/y, n2/w, n3/z, n3/b]
- at: 1.0657s
  node: n5
  invoke: Transact
  with:
    read: [n1/x, n2/y]
    write: {n1/x: a9, n2/y: a9}
- at: 1.0747s
  node: n1
  invoke: Transact
  with:
    read: [n1/x, n3/z]
    write: {n1/x: c7, n2/w: c7, n3/z: c7}
- at: 1.1024s
  node: n5
  invoke: Transact
  with:
    read: [n2/y, n3/z]
    write: {n3/z: b8}
- at: 1.1554s
  node: n2
  invoke: Transact
  with:
    read: [n2/w]
    write: {n2/w: d5}
- at: 1.1926s
  node: n5
  invoke: Transact
  with:
    read: [n1/x, n2/y]
    write: {n1/x: a10, n2/y: a10}
- at: 1.2036s
  node: n5
  invoke: Transact
  with:
    read: [n1/a]
    add: {n1/a: -7, n3/b: 7}
- at: 1.2407s
  node: n4
  invoke: Transact
  with:
    read: [n1/x, n3/z]
    write: {n1/x: c8, n2/w: c8, n3/z: c8}
- at: 1.2426s
  node: n3
  invoke: Transact
  with:
    add: {n1/a: 5, n3/b: -5}
- at: 1.2488s
  node: n4
  invoke: Transact
  with:
    read: [n2/y, n3/z]
    write: {n3/z: b9}
- at: 1.2524s
  node: n3
  invoke: Transact
  with:
    read: [n1/x, n1/a, n2/y, n2/w, n3/z, n3/b]
- at: 1.3195s
  node: n2
  invoke: Transact
  with:
    read: [n1/x, n2/y]
    write: {n1/x: a11, n2/y: a11}
- at: 1.3891s
  node: n3
  invoke: Transact
  with:
    read: [n1/a]
    add: {n1/a: -7, n3/b: 7}
- at: 1.3952s
  node: n4
  invoke: Transact
  with:
    read: [n2/y, n3/z]
    write: {n3/z: b10}
- at: 1.4067s
  node: n3
  invoke: Transact
  with:
    read: [n1/x, n3/z]
    write: {n1/x: c9, n2/w: c9, n3/z: c9}
- at: 1.419s
  node: n5
  invoke: Transact
  with:
    read: [n2/w]
    write: {n2/w: d6}
- at: 1.4464s
  node: n2
  invoke: Transact
  with:
    read: [n1/x, n2/y]
    write: {n1/x: a12, n2/y: a12}
- at: 1.4769s
  node: n1
  invoke: Transact
  with:
    read: [n1/x, n1/a, n2/y, n2/w, n3/z, n3/b]
- at: 1.5257s
  node: n5
  invoke: Transact
  with:
    add: {n1/a: 5, n3/b: -5}
- at: 1.5416s
  node: n4
  invoke: Transact
  with:
    read: [n2/y, n3/z]
    write: {n3/z: b11}
- at: 1.5727s
  node: n2
  invoke: Transact
  with:
    read: [n1/x, n3/z]
    write: {n1/x: c10, n2/w: c10, n3/z: c10}
- at: 1.5733s
  node: n1
  invoke: Transact
  with:
    read: [n1/x, n2/y]
    write: {n1/x: a13, n2/y: a13}
- at: 1.5746s
  node: n1
  invoke: Transact
  with:
    read: [n1/a]
    add: {n1/a: -7, n3/b: 7}
- at: 1.6826s
  node: n1
  invoke: Transact
  with:
    read: [n2/w]
    write: {n2/w: d7}
- at: 1.688s
  node: n3
  invoke: Transact
  with:
    read: [n2/y, n3/z]
    write: {n3/z: b12}
- at: 1.7002s
  node: n5
  invoke: Transact
  with:
    read: [n1/x, n2/y]
    write: {n1/x: a14, n2/y: a14}
- at: 1.7014s
  node: n5
  invoke: Transact
  with:
    read: [n1/x, n1/a, n2/y, n2/w, n3/z, n3/b]
- at: 1.7387s
  node: n2
  invoke: Transact
  with:
    read: [n1/x, n3/z]
    write: {n1/x: c11, n2/w: c11, n3/z: c11}
- at: 1.7601s
  node: n4
  invoke: Transact
  with:
    read: [n1/a]
    add: {n1/a: -7, n3/b: 7}
- at: 1.8088s
  node: n4
  invoke: Transact
  with:
    add: {n1/a: 5, n3/b: -5}
- at: 1.8271s
  node: n4
  invoke: Transact
  with:
    read: [n1/x, n2/y]
    write: {n1/x: a15, n2/y: a15}
- at: 1.8344s
  node: n1
  invoke: Transact
  with:
    read: [n2/y, n3/z]
    write: {n3/z: b13}
- at: 1.9047s
  node: n2
  invoke: Transact
  with:
    read: [n1/x, n3/z]
    write: {n1/x: c12, n2/w: c12, n3/z: c12}
- at: 1.9259s
  node: n3
  invoke: Transact
  with:
    read: [n1/x, n1/a, n2/y, n2/w, n3/z, n3/b]
- at: 1.9456s
  node: n2
  invoke: Transact
  with:
    read: [n1/a]
    add: {n1/a: -7, n3/b: 7}
- at: 1.9462s
  node: n4
  invoke: Transact
  with:
    read: [n2/w]
    write: {n2/w: d8}
- at: 1.954s
  node: n5
  invoke: Transact
  with:
    read: [n1/x, n2/y]
    write: {n1/x: a16, n2/y: a16}
- at: 1.9808s
  node: n1
  invoke: Transact
  with:
    read: [n2/y, n3/z]
    write: {n3/z: b14}
- at: 2.0707s
  node: n5
  invoke: Transact
  with:
    read: [n1/x, n3/z]
    write: {n1/x: c13, n2/w: c13, n3/z: c13}
- at: 2.0809s
  node: n4
  invoke: Transact
  with:
    read: [n1/x, n2/y]
    write: {n1/x: a17, n2/y: a17}
- at: 2.0919s
  node: n5
  invoke: Transact
  with:
    add: {n1/a: 5, n3/b: -5}
- at: 2.1272s
  node: n3
  invoke: Transact
  with:
    read: [n2/y, n3/z]
    write: {n3/z: b15}
- at: 2.1311s
  node: n2
  invoke: Transact
  with:
    read: [n1/a]
    add: {n1/a: -7, n3/b: 7}
- at: 2.1504s
  node: n5
  invoke: Transact
  with:
    read: [n1/x, n1/a, n2/y, n2/w, n3/z, n3/b]
- at: 2.2078s
  node: n4
  invoke: Transact
  with:
    read: [n1/x, n2/y]
    write: {n1/x: a18, n2/y: a18}
- at: 2.2098s
  node: n2
  invoke: Transact
  with:
    read: [n2/w]
    write: {n2/w: d9}
- at: 2.2367s
  node: n1
  invoke: Transact
  with:
    read: [n1/x, n3/z]
    write: {n1/x: c14, n2/w: c14, n3/z: c14}
- at: 2.2736s
  node: n3
  invoke: Transact
  with:
    read: [n2/y, n3/z]
    write: {n3/z: b16}
- at: 2.3749s
  node: n5
  invoke: Transact
  with:
    read: [n1/x, n1/a, n2/y, n2/w, n3/z, n3/b]
- at: 2.5994s
  node: n5
  invoke: Transact
  with:
    read: [n1/x, n1/a, n2/y, n2/w, n3/z, n3/b]
checks:
- atomic-commit: {bound: 2s, may_block: coordinator-down}
duration: 2.627939s
mistake: counts-silence-as-yes
seeds: [2]
"""


def test_minimal() -> None:
    check_regression(SCENARIO, SEED, more_seeds=30, release="0.6")
