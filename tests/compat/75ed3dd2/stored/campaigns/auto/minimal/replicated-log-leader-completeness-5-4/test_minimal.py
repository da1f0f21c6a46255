"""A minimal scenario for replicated-log: leader completeness (§5.4).

Property: a leader's log contains every entry committed in earlier terms (§5.4).
Violated at 0.707s: n3 leads term 2 with a different entry at the committed index 2.
Fault: from 10ms to 532ms messages from n3 to every node are held back.
Fault: from 435ms to 771ms messages from the leader to every node are held back.

steps (bundled code is in splitbrain/protocols/consensus/raft/)
  #35   0.248s  n3  receives AppendEntries(term=1, prev_log_index=0, prev_log_term=0, entries=[Entry(term=1, command=Noop, time_us=232053)], leader_commit=0, round=0) from n1: log[1]=Entry(term=1, command=Noop, time_us=232053), leader None → n1; sends AppendReply(term=1, success=True, index=1, round=0, hint_index=-1, hint_term=-1) to n1  [replication.py:30]
  #44   0.294s  n1  receives request 1 Put(key=k1, value=c1.1) from c1: log[2]=Entry(term=1, command=Put(key=k1, value=c1.1), time_us=294334), next_index[n2] 2 → 3, match_index[n1] 1 → 2; sends AppendEntries(term=1, prev_log_index=1, prev_log_term=1, entries=[Entry(term=1, command=Put(key=k1, value=c1.1), time_us=294334)], leader_commit=1, round=1) to n2  [serving.py:40]
  #47   0.305s  n1  receives AppendReply(term=1, success=True, index=2, round=1, hint_index=-1, hint_term=-1) from n2: commit_index 1 → 2, last_applied 1 → 2, machine.items[k1]=c1.1, sessions[c1]=Session(number=1, answers={1: None}, acked=0, active_us=294334, closed=False), match_index[n2] 1 → 2; sends response 1 (ok, None) to c1  [replication.py:251]
  #88   0.532s  n1  receives AppendReply(term=1, success=True, index=1, round=0, hint_index=-1, hint_term=-1) from n3 (held back, sent 284ms earlier): active [n2] → [n2, n3], progress[n3] probe → replicate, next_index[n3] 1 → 4, … (match_index); sends AppendEntries(term=1, prev_log_index=1, prev_log_term=1, entries=[Entry(term=1, command=Put(key=k1, value=c1.1), time_us=294334), …], leader_commit=2, round=7) to n3  [replication.py:251]
  #89   0.532s  n3  AppendEntries(term=1, prev_log_index=1, prev_log_term=1, entries=[Entry(term=1, command=Put(key=k1, value=c1.1), time_us=294334), …], leader_commit=2, round=7) from n1 to n3 is held back
  #105  0.613s  n1  receives request 4 Append(key=k1, value=,c1.2) from c1: log[4]=Entry(term=1, command=Append(key=k1, value=,c1.2), time_us=613336), … (next_index, match_index); sends AppendEntries(term=1, prev_log_index=3, prev_log_term=1, entries=[Entry(term=1, command=Append(key=k1, value=,c1.2), time_us=613336)], leader_commit=2, round=9) to n2, n3  [serving.py:40]
  #107  0.613s  n3  AppendEntries(term=1, prev_log_index=3, prev_log_term=1, entries=[Entry(term=1, command=Append(key=k1, value=,c1.2), time_us=613336)], leader_commit=2, round=9) from n1 to n3 is held back
  #111  0.659s  n3  timer ElectionTimeout: role follower → pre_candidate, leader n1 → None, votes[n3]=True; sends RequestPreVote(term=2, last_log_index=1, last_log_term=1, priority=0) to n1, n2  [follower_reads.py:77]
  #116  0.681s  n2  timer ElectionTimeout: role follower → pre_candidate, leader n1 → None, votes[n2]=True; sends RequestPreVote(term=2, last_log_index=2, last_log_term=1, priority=0) to n1, n3  [follower_reads.py:77]
  #119  0.688s  n2  receives RequestVote(term=2, last_log_index=1, last_log_term=1, transfer=False, priority=0) from n3: current_term 1 → 2, role pre_candidate → follower, voted_for n1 → n3, votes[n2] True → absent; sends VoteReply(term=2, granted=True) to n3  [stickiness.py:19]
  #121  0.695s  n2  PreVoteReply(term=2, granted=True) from n1 to n2 is held back
  #127  0.707s  n3  receives VoteReply(term=2, granted=True) from n2: log[2]=Entry(term=2, command=Noop, time_us=232053), role candidate → leader, next_index[n1]=2, next_index[n2]=2, match_index[n3]=2, leader None → n3, log_clock [0, 0] → [232053, 706848], progress[n1]=probe, progress[n2]=probe, votes[n3] True → absent, …; emits BecameLeader(term=2); sends AppendEntries(term=2, prev_log_index=1, prev_log_term=1, entries=[Entry(term=2, command=Noop, time_us=232053)], leader_commit=0, round=0) to n1, n2  [election.py:124]

state at the violation
  n1  log[2]=Entry(term=1, command=Put(key=k1, value=c1.1), time_us=294334), current_term=1, role=follower
  n3  log[2]=Entry(term=2, command=Noop, time_us=232053), current_term=2, role=leader
  n2  log[2]=Entry(term=1, command=Put(key=k1, value=c1.1), time_us=294334), current_term=2, role=follower

This test fails until the bug is fixed. Without the line `mistake: votes-for-any-log` it passes.
"""  # noqa: E501

from splitbrain.testing import check_regression

SEED = 4
SCENARIO = """\
name: auto-minimal
title: "A minimal scenario for replicated-log: leader completeness (§5.4)"
protocol: raft
mistake: votes-for-any-log
nodes: 3
link: {latency: 1ms..20ms}
traffic:
  clients: 1
  think: 1us..13ms
  machine: kv
  keys: 1
  client:
    timeout: 150ms
    backoff: {base: 10ms, cap: 100ms}
  from: 0s
checks: [replicated-log]
duration: 706.848ms
faults:
- {at: 10ms, until: 532ms, hold: n3, both: false, optional: true}
- {at: 435ms, until: 771ms, hold: leader, both: false, optional: true}
seeds: [4]
"""


def test_minimal() -> None:
    check_regression(SCENARIO, SEED, more_seeds=30)
