"""A minimal scenario for linearizable.

Property: every operation appears to take effect atomically between its invocation and response.
Violated at 0.933s: c1's get(k2) returned None; expected ,c1.6.
Fault: from 700ms to 1.3s the leader is cut off from all others (n1, n2 | n3).

operations
  0.730s  0.732s  c1  append(k2, ,c1.6) → ,c1.6  (the missed write)
  0.772s  0.933s  c1  get(k2) → None  (expected ,c1.6)

steps (bundled code is in splitbrain/protocols/)
  #32   0.174s  n3  timer ElectionTimeout: role follower → pre_candidate, votes[n3]=True; sends RequestPreVote(term=1, last_log_index=0, last_log_term=0, priority=0) to n1, n2  [consensus/raft/pre_vote.py:28]
  #33   0.175s  n1  receives RequestPreVote(term=1, last_log_index=0, last_log_term=0, priority=0) from n3: sends PreVoteReply(term=1, granted=True) to n3  [consensus/raft/pre_vote.py:45]
  #35   0.176s  n3  receives PreVoteReply(term=1, granted=True) from n1: current_term 0 → 1, voted_for None → n3; role pre_candidate → candidate; sends RequestVote(term=1, last_log_index=0, last_log_term=0, transfer=False, priority=0) to n1, n2  [consensus/raft/election.py:107]
  #37   0.177s  n1  receives RequestVote(term=1, last_log_index=0, last_log_term=0, transfer=False, priority=0) from n3: current_term 0 → 1, voted_for None → n3; sends VoteReply(term=1, granted=True) to n3  [consensus/raft/election.py:33]
  #38   0.177s  n2  receives RequestVote(term=1, last_log_index=0, last_log_term=0, transfer=False, priority=0) from n3: current_term 0 → 1, voted_for None → n3; sends VoteReply(term=1, granted=True) to n3  [consensus/raft/election.py:33]
  #39   0.178s  n3  receives VoteReply(term=1, granted=True) from n1: votes[n3] True → absent; log[1]=Entry(term=1, command=Noop, time_us=178294); role candidate → leader, leader None → n3, log_clock [0, 0] → [178294, 178294], … (match_index, progress, next_index); emits BecameLeader(term=1); sends AppendEntries(term=1, prev_log_index=0, prev_log_term=0, entries=[Entry(term=1, command=Noop, time_us=178294)], leader_commit=0, round=0) to n1, n2  [consensus/raft/replication.py:198]
  #41   0.179s  n1  receives AppendEntries(term=1, prev_log_index=0, prev_log_term=0, entries=[Entry(term=1, command=Noop, time_us=178294)], leader_commit=0, round=0) from n3: log[1]=Entry(term=1, command=Noop, time_us=178294); leader None → n3; sends AppendReply(term=1, success=True, index=1, round=0, hint_index=-1, hint_term=-1) to n3  [consensus/raft/replication.py:98]
  #42   0.179s  n2  receives AppendEntries(term=1, prev_log_index=0, prev_log_term=0, entries=[Entry(term=1, command=Noop, time_us=178294)], leader_commit=0, round=0) from n3: log[1]=Entry(term=1, command=Noop, time_us=178294); leader None → n3; sends AppendReply(term=1, success=True, index=1, round=0, hint_index=-1, hint_term=-1) to n3  [consensus/raft/replication.py:98]
  #43   0.180s  n3  receives AppendReply(term=1, success=True, index=1, round=0, hint_index=-1, hint_term=-1) from n1: active [] → [n1], commit_index 0 → 1, last_applied 0 → 1, progress[n1] probe → replicate, … (next_index, match_index)  [consensus/raft/server.py:103]
  #187  0.731s  n3  receives request 12 Append(key=k2, value=,c1.6) from c1: log[7]=Entry(term=1, command=Append(key=k2, value=,c1.6), time_us=730520); next_index[n1] (by now 7) → 8, next_index[n2] (by now 7) → 8, match_index[n3] (by now 6) → 7; sends response 12 (ok, ,c1.6) to c1 and 1 more  [seeded_bugs/raft/clients.py:35]
  #189  0.731s  n2  AppendEntries(term=1, prev_log_index=6, prev_log_term=1, entries=[Entry(term=1, command=Append(key=k2, value=,c1.6), time_us=730520)], leader_commit=6, round=17) from n3 to n2, n1 is dropped (partition)
  #202  0.873s  n2  timer ElectionTimeout: role follower → pre_candidate, leader n3 → None, votes[n2]=True; sends RequestPreVote(term=2, last_log_index=6, last_log_term=1, priority=0) to n1, n3  [consensus/raft/pre_vote.py:28]
  #204  0.874s  n1  receives RequestPreVote(term=2, last_log_index=6, last_log_term=1, priority=0) from n2: sends PreVoteReply(term=2, granted=True) to n2  [consensus/raft/pre_vote.py:45]
  #205  0.875s  n2  receives PreVoteReply(term=2, granted=True) from n1: current_term 1 → 2, voted_for n3 → n2; role pre_candidate → candidate; sends RequestVote(term=2, last_log_index=6, last_log_term=1, transfer=False, priority=0) to n1, n3  [consensus/raft/election.py:107]
  #207  0.876s  n1  receives RequestVote(term=2, last_log_index=6, last_log_term=1, transfer=False, priority=0) from n2: current_term 1 → 2, voted_for n3 → n2; leader n3 → None; sends VoteReply(term=2, granted=True) to n2  [consensus/raft/election.py:33]
  #208  0.877s  n2  receives VoteReply(term=2, granted=True) from n1: votes[n2] True → absent; log[7]=Entry(term=2, command=Noop, time_us=688520); role candidate → leader, leader None → n2, log_clock [0, 0] → [688520, 877354], … (match_index, progress, next_index); emits BecameLeader(term=2); sends AppendEntries(term=2, prev_log_index=6, prev_log_term=1, entries=[Entry(term=2, command=Noop, time_us=688520)], leader_commit=5, round=0) to n1, n3  [consensus/raft/replication.py:198]
  #213  0.878s  n1  receives AppendEntries(term=2, prev_log_index=6, prev_log_term=1, entries=[Entry(term=2, command=Noop, time_us=688520)], leader_commit=5, round=0) from n2: log[7]=Entry(term=2, command=Noop, time_us=688520); leader None → n2; sends AppendReply(term=2, success=True, index=7, round=0, hint_index=-1, hint_term=-1) to n2  [consensus/raft/replication.py:98]
  #214  0.879s  n2  receives AppendReply(term=2, success=True, index=7, round=0, hint_index=-1, hint_term=-1) from n1: sessions[c1].answers[9] None → absent; active [] → [n1], commit_index 5 → 7, last_applied 5 → 7, progress[n1] probe → replicate, … (next_index, machine.items, sessions, match_index)  [consensus/raft/server.py:103]
  #215  0.927s  n2  timer HeartbeatDue: log_clock [688520, 877354] → [738520, 927354], round 0 → 1; sends AppendEntries(term=2, prev_log_index=7, prev_log_term=2, entries=[], leader_commit=7, round=1) to n1 and AppendEntries(term=2, prev_log_index=6, prev_log_term=1, entries=[], leader_commit=7, round=1) to n3  [consensus/raft/serving.py:149]
  #218  0.928s  n1  receives AppendEntries(term=2, prev_log_index=7, prev_log_term=2, entries=[], leader_commit=7, round=1) from n2: sessions[c1].answers[9] None → absent; commit_index 5 → 7, last_applied 5 → 7, machine.items[k8] c1.2 → c1.2,c1.5, sessions[c1].answers[11]=c1.2,c1.5, …; sends AppendReply(term=2, success=True, index=7, round=1, hint_index=-1, hint_term=-1) to n2  [consensus/raft/replication.py:50]
  #222  0.930s  n2  receives request 13 Get(key=k2) from c1: reads[1]=WaitingRead(round=2, request=Get(key=k2), attempt=[0, 0]), round 1 → 2; sends AppendEntries(term=2, prev_log_index=7, prev_log_term=2, entries=[], leader_commit=7, round=2) to n1 and AppendEntries(term=2, prev_log_index=6, prev_log_term=1, entries=[], leader_commit=7, round=2) to n3  [consensus/raft/reads.py:39]
  #224  0.931s  n1  receives AppendEntries(term=2, prev_log_index=7, prev_log_term=2, entries=[], leader_commit=7, round=2) from n2: heard_us 928354 → 931294; sends AppendReply(term=2, success=True, index=7, round=2, hint_index=-1, hint_term=-1) to n2  [consensus/raft/replication.py:51]
  #225  0.932s  n2  receives AppendReply(term=2, success=True, index=7, round=2, hint_index=-1, hint_term=-1) from n1: reads[1] WaitingRead(round=2, request=Get(key=k2), attempt=[0, 0]) → absent; acked[n1]=2; sends response 13 (ok, None) to c1  [consensus/raft/serving.py:127]

Without its fault, this seed does not fail this way.

This test fails until the bug is fixed. Without the line `mistake: answers-before-commit` it passes.
"""  # noqa: E501

from splitbrain.testing import check_regression

SEED = 2
SCENARIO = """\
name: partial-traffic-minimal
title: A minimal scenario for linearizable
protocol: raft
mistake: answers-before-commit
nodes: 3
traffic: {think: 40ms}
faults:
- at: 700ms
  until: 1.3s
  partition: {isolate: leader}
checks: [linearizable]
duration: 933.294ms
seeds: [2]
release: '2.0'
"""


def test_minimal() -> None:
    check_regression(SCENARIO, SEED, more_seeds=30, release="2.0.0")
