"""A minimal scenario for recovers.

Property: each type of operation succeeds again once no fault prevents it.
Violated at 2.500s: supposing that the crash at 500ms had lasted: a majority (n1, n3) is up and
  connected from 500ms on, but no new put succeeded within 2s: 1 × no answer. The bundled Raft
  serves in this scenario. If your design needs more than a majority, as with flexible quorums,
  put `recovers: {tolerates: none}` in `checks`.
Fault: a random follower crashes at 500ms.

operations
  0.520s  –  c3  put(k3, c3.2) → unknown

steps (bundled code is in splitbrain/protocols/consensus/raft/)
  #182  0.500s  n2  crashes: loses machine.items[k3]=c3.1, heard_us=497794, configurations=[[0, Configuration(voters=[n1, n2, n3], auto_leave=False, …)]], … (configuration.voters, others, leader, commit_index, last_applied, sessions)
  #214  0.520s  c3  invokes Put(key=k3, value=c3.2): sends request 6 Put(key=k3, value=c3.2) to n3; sets DeadlineDue(ticket=6) for 5s, sets RequestTimeout for 100ms
  #215  0.521s  n3  receives request 6 Put(key=k3, value=c3.2) from c3: log[8]=Entry(term=1, command=Put(key=k3, value=c3.2), time_us=521002); next_index[n1] 8 → 9, next_index[n2] 8 → 9, match_index[n3] 7 → 8; sends AppendEntries(term=1, prev_log_index=7, prev_log_term=1, entries=[Entry(term=1, command=Put(key=k3, value=c3.2), time_us=521002)], leader_commit=5, round=14) to n1, n2  [replication.py:198]
  #510  2.119s  c3  timer RequestTimeout: sends request 6 Put(key=k3, value=c3.2) to n1; sets RequestTimeout for 100ms
  #512  2.121s  c3  receives response 6 (fail, not-leader) from n1: sends request 6 Put(key=k3, value=c3.2) to n2; sets RequestTimeout for 100ms
  #513  2.122s  n2  request 6 Put(key=k3, value=c3.2) from c3 to n2 is dropped (destination down)
  #551  2.447s  n3  timer QuorumDue: active [n1] → []; sets QuorumDue for 150ms  [check_quorum.py:32]
  #555  2.449s  n3  receives AppendReply(term=1, success=True, index=24, round=53, hint_index=-1, hint_term=-1) from n1: active [] → [n1]  [server.py:101]
  #556  2.497s  n3  timer HeartbeatDue: log_clock [2446794, 2446794] → [2496794, 2496794], round 53 → 54; sends AppendEntries(term=1, prev_log_index=24, prev_log_term=1, entries=[], leader_commit=5, round=54) to n1, n2; sets HeartbeatDue for 50ms  [serving.py:149]
  #557  2.498s  n1  receives AppendEntries(term=1, prev_log_index=24, prev_log_term=1, entries=[], leader_commit=5, round=54) from n3: heard_us 2447794 → 2497794; sends AppendReply(term=1, success=True, index=24, round=54, hint_index=-1, hint_term=-1) to n3; sets ElectionTimeout for 259ms  [stickiness.py:47]
  #558  2.498s  n2  AppendEntries(term=1, prev_log_index=24, prev_log_term=1, entries=[], leader_commit=5, round=54) from n3 to n2 is dropped (destination down)
  #559  2.499s  n3  receives AppendReply(term=1, success=True, index=24, round=54, hint_index=-1, hint_term=-1) from n1: no effect  [replication.py:264]

state at the violation
  n1, n3  machine.items[k3]=c3.1
  n2      machine.items[k3]=absent (down)

Without its fault, this seed does not fail this way.

This test fails until the bug is fixed. The module changed must be importable.
"""  # noqa: E501

from splitbrain.testing import check_regression

SEED = 1
SCENARIO = """\
name: supposition-minimal
title: A minimal scenario for recovers
protocol: "changed:WaitsForAll"
nodes: 3
duration: 500.001ms
faults:
- at: 500ms
  crash: {role: follower, random: 1}
  optional: true
  supposed: true
checks:
- recovers: {tolerates: auto, bound: 2s}
traffic:
  clients: 3
  think: 100ms
  keys: 3
  client: {timeout: 100ms}
seeds: [1]
"""


def test_minimal() -> None:
    check_regression(SCENARIO, SEED, more_seeds=30, release="1.0")
