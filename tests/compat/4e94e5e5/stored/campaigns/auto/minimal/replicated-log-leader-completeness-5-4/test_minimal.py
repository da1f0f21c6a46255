"""A minimal scenario for replicated-log: leader completeness (§5.4).

Property: a leader's log contains every entry committed in earlier terms (§5.4).
Violated at 1.691s: n3 leads term 2 without the committed entry 13: its log ends at entry 11.
Fault: from 7ms to 259ms the network is split: n3 | the others (messages in flight still arrive)
  (n1, n2 | n3).
Fault: from 575ms to 762ms nothing gets from every node to n2 (messages in flight still arrive).
Fault: from 952ms to 1.532s the network is split: n3 | the others (messages in flight still
  arrive) (n1, n2 | n3).
Fault: from 1.311s to 1.481s nothing gets from every node to n2.
Fault: from 1.57s to 1.724s nothing gets from every node to n2 (messages in flight still arrive).

steps (bundled code is in splitbrain/protocols/)
  #131  0.646s  n3  receives AppendEntries(term=1, prev_log_index=6, prev_log_term=1, entries=[Entry(term=1, command=Append(key=k1, value=,c1.6), time_us=637449)], leader_commit=6, round=8) from n1: sessions[c1].answers[5] True → absent; log[7]=Entry(term=1, command=Append(key=k1, value=,c1.6), time_us=637449); machine.items[k1] c1.4 → c1.4,c1.5, sessions[c1].answers[6]=c1.4,c1.5, sessions[c1].acked 4 → 5, … (commit_index, last_applied); sends AppendReply(term=1, success=True, index=7, round=8, hint_index=-1, hint_term=-1) to n1  [consensus/raft/replication.py:98]
  #205  0.933s  c1  receives response 13 (ok, True) from n1: returns ok True
  #293  1.289s  n1  receives request 22 Append(key=k1, value=,c1.12) from c1: log[13]=Entry(term=1, command=Append(key=k1, value=,c1.12), time_us=1288654); match_index[n1] 12 → 13, next_index[n2] 13 → 14, next_index[n3] 13 → 14; sends AppendEntries(term=1, prev_log_index=12, prev_log_term=1, entries=[Entry(term=1, command=Append(key=k1, value=,c1.12), time_us=1288654)], leader_commit=12, round=30) to n2, n3  [consensus/raft/replication.py:198]
  #296  1.297s  n1  receives AppendReply(term=1, success=True, index=13, round=30, hint_index=-1, hint_term=-1) from n2: sessions[c1].answers[21] True → absent; commit_index 12 → 13, last_applied 12 → 13, machine.items[k1] c1.11 → c1.11,c1.12, sessions[c1].answers[22]=c1.11,c1.12, sessions[c1].acked 20 → 21, match_index[n2] 12 → 13, …; sends response 22 (ok, c1.11,c1.12) to c1  [consensus/raft/replication.py:316]
  #303  1.317s  n2  AppendEntries(term=1, prev_log_index=13, prev_log_term=1, entries=[Entry(term=1, command=Put(key=k1, value=c1.13), time_us=1316593)], leader_commit=13, round=30) from n1 to n2 is dropped (partition)
  #304  1.317s  n3  AppendEntries(term=1, prev_log_index=13, prev_log_term=1, entries=[Entry(term=1, command=Put(key=k1, value=c1.13), time_us=1316593)], leader_commit=13, round=30) from n1 to n3 is dropped (partition)
  #319  1.487s  n1  timer QuorumDue: match_index[n2] 13 → absent, match_index loses 3 entries [n1, n2, n3], progress[n2] replicate → absent, … (acked, next_index); role leader → follower, leader n1 → None, round 33 → 0; emits SteppedDown(term=1); sends response 23 (info, stepped-down) to c1  [consensus/raft/election.py:157]
  #323  1.524s  n2  receives request 23 Put(key=k1, value=c1.13) from c1: sends response 23 (fail, not-leader) to c1  [consensus/raft/serving.py:127]
  #350  1.681s  n2  RequestVote(term=2, last_log_index=10, last_log_term=1, transfer=False, priority=0) from n3 to n2 is dropped (partition)
  #352  1.682s  n1  receives request 23 Put(key=k1, value=c1.13) from c1: sends response 23 (fail, not-leader) to c1  [consensus/raft/serving.py:127]
  #355  1.688s  n1  receives RequestVote(term=2, last_log_index=10, last_log_term=1, transfer=False, priority=0) from n3: voted_for None → n3; sends VoteReply(term=2, granted=True) to n3  [seeded_bugs/raft/elections.py:106]
  #356  1.691s  n3  receives VoteReply(term=2, granted=True) from n1: votes[n3] True → absent; log[11]=Entry(term=2, command=Noop, time_us=895077); role candidate → leader, leader None → n3, log_clock [0, 0] → [895077, 1691054], match_index gains 3 entries [n1, n2, n3], progress[n1]=probe, progress[n2]=probe, next_index[n1]=11, next_index[n2]=11, match_index[n1]=0, …; emits BecameLeader(term=2); sends AppendEntries(term=2, prev_log_index=10, prev_log_term=1, entries=[Entry(term=2, command=Noop, time_us=895077)], leader_commit=10, round=0) to n1, n2  [consensus/raft/replication.py:198]

state at the violation
  n1  log[13]=Entry(term=1, command=Append(key=k1, value=,c1.12), time_us=1288654), current_term=2, role=follower
  n3  log[13]=absent, current_term=2, role=leader
  n2  log[13]=Entry(term=1, command=Append(key=k1, value=,c1.12), time_us=1288654), current_term=1, role=pre_candidate

Without any one of its 5 faults, this seed does not fail this way.

This test fails until the bug is fixed. Without the line `mistake: votes-for-any-log` it passes.
"""  # noqa: E501

from splitbrain.testing import check_regression

SEED = 6
SCENARIO = """\
name: auto-minimal
title: "A minimal scenario for replicated-log: leader completeness (§5.4)"
protocol: raft
mistake: votes-for-any-log
nodes: 3
link: {latency: 1ms..20ms}
traffic:
  clients: 1
  think: 1us..15ms
  machine: kv
  keys: 1
  client:
    timeout: 330ms
    backoff: {base: 10ms, cap: 100ms}
  from: 0s
  idle: {from: 2.368s, until: 4.8s}
checks: [replicated-log]
duration: 1.691054s
faults:
- at: 7ms
  until: 259ms
  partition:
  - [n3]
  keep_in_flight: true
  optional: true
- at: 575ms
  until: 762ms
  partition: {from: all, to: n2}
  keep_in_flight: true
  optional: true
- at: 952ms
  until: 1.532s
  partition:
  - [n3]
  keep_in_flight: true
  optional: true
- at: 1.311s
  until: 1.481s
  partition: {from: all, to: n2}
  optional: true
- at: 1.57s
  until: 1.724s
  partition: {from: all, to: n2}
  keep_in_flight: true
  optional: true
seeds: [6]
"""


def test_minimal() -> None:
    check_regression(SCENARIO, SEED, more_seeds=30, release="0.8")
