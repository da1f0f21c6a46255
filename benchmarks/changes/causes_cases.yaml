# Model-labelled: a language model wrote the classes in causes/ and these labels, without sight of
# the explanations. The labels came before any run, and no person has reviewed them.
- class: commit_notices:CommitNotices
  set: feature
  method: receive_commit_notice
  lines: ['if m.index <= self.last_index:']
  why: The follower checks only that it has an entry at the index, not its term, so it commits a deposed
    leader's entries.
  fix: ['if self.log_matches(m.index, m.entry_term):']
  scenario:
    nodes: 3
    duration: 3s
    link: {latency: 1ms..3ms}
    traffic:
      clients: 3
      pinned: true
      client: {timeout: 30ms}
      calls:
      - at: 300ms
        client: c1
        put: [k1, a]
      - at: 510ms
        client: c1
        put: [k1, b]
      - at: 1100ms
        client: c2
        put: [k2, c]
      - at: 1100ms
        client: c3
        put: [k3, d]
    faults:
    - {at: 10ms, fire: n1, type: ElectionTimeout}
    - at: 500ms
      until: 1s
      partition: {isolate: n1}
    - at: 1s
      until: 1300ms
      message: {from: all, to: n1}
      does: drop
      type: AppendEntries
      times: all
    checks: [replicated-log]
- class: read_cache:ReadCache
  set: feature
  method: apply_request
  lines: ['if is_write and self.role is Role.LEADER:']
  why: Writes applied as a follower do not invalidate the cache, so a server that leads again answers
    stale reads.
  fix: ['if is_write:']
  scenario:
    nodes: 3
    duration: 3s
    link: {latency: 1ms..3ms}
    traffic:
      calls:
      - at: 300ms
        client: c1
        put: [k1, a]
      - {at: 500ms, client: c1, get: k1}
      - at: 1200ms
        client: c1
        put: [k1, b]
      - {at: 2s, client: c1, get: k1}
    workload:
    - at: 800ms
      node: n1
      invoke: TransferLeadership
      with: {to: n2}
    - at: 1600ms
      node: n2
      invoke: TransferLeadership
      with: {to: n1}
    faults:
    - {at: 10ms, fire: n1, type: ElectionTimeout}
    checks: [replicated-log, linearizable]
- class: vote_retries:VoteRetries
  set: feature
  method: retry_votes
  lines: ['request = RequestVote(self.current_term, self.last_term, self.last_index)']
  why: The last index and the last term are swapped, so a candidate with a stale log looks up-to-date
    and wins.
  fix: ['request = RequestVote(self.current_term, self.last_index, self.last_term)']
  scenario:
    nodes: 3
    duration: 3s
    parameters: {pre_vote: false, sticky_leader: false}
    link: {latency: 1ms..3ms}
    traffic:
      clients: 1
      think: 50ms
      keys: 2
      client: {timeout: 100ms}
    faults:
    - {at: 10ms, fire: n1, type: ElectionTimeout}
    - {at: 600ms, until: 1210ms, crash: n3}
    - {at: 1200ms, crash: n1}
    - at: 1200ms
      message: {from: n3, to: n2}
      does: drop
      type: RequestVote
    - {at: 1220ms, fire: n3, type: ElectionTimeout}
    checks: [replicated-log, linearizable]
- class: restart_notices:RestartNotices
  set: feature
  method: transactions_stalled_by
  lines: ['if node in pending.waiting:']
  why: After the decision, waiting holds the missing acknowledgements, so the coordinator aborts a committed
    transaction.
  fix: ['if pending.commit is None and node in pending.waiting:']
  scenario:
    nodes: 3
    duration: 5s
    link: {latency: 4ms..5ms}
    workload:
    - at: 1s
      node: n1
      invoke: Transact
      with:
        write: {n2/x: 1, n3/y: 2}
    faults:
    - {at: 1007ms, for: 200ms, crash: n3}
    checks: [atomic-commit]
- class: probing:ProbingHeartbeat
  set: feature
  method: receive_probe_reply
  lines: ['ctx.cancel_timer(Expire(m.detector, src))']
  why: A probe reply cancels the deadline instead of renewing it, so a peer that crashes before its next
    heartbeat arrives is never suspected.
  fix: ['ctx.set_timer(Expire(m.detector, src), after=self.interval_us)']
  scenario:
    nodes: 3
    duration: 16s
    link: {latency: 1ms..5ms}
    faults:
    - at: 3s
      until: 8s
      message: {from: n2, to: n1}
      does: drop
      type: Heartbeat
      times: all
    - {at: 7s, crash: n2}
    checks:
    - strong-completeness: {bound: 6s}
- class: bounded_gossip:BoundedGossip
  set: feature
  method: rumors_to_spread
  lines: ['return tuple(ranked[-self.max_rumors :])']
  why: The slice takes the rumors sent most often, so the others starve.
  fix: ['return tuple(ranked[: self.max_rumors])']
  scenario:
    nodes: 4
    duration: 15s
    parameters: {k: null, mode: push, period: 100ms}
    link: {latency: 1ms..5ms}
    workload:
    - at: 500ms
      every: 500ms
      times: 4
      node: n1
      invoke: Publish
      with: {rumor: 'r{i}'}
    faults:
    - at: 600ms
      for: 500ms
      partition: {isolate: n4}
    checks: [delivered-to-all]
- class: zones:ZoneCommitV2
  set: change
  parent: zones:ZoneCommit
  method: advance_commit_index
  lines: ['index = max(on_majority, in_zones)']
  why: Either condition now suffices, so two servers of five in different zones commit an entry.
  scenario:
    nodes: 5
    duration: 3s
    link: {latency: 1ms..3ms}
    traffic:
      clients: 2
      think: 30ms
      keys: 2
      client: {timeout: 100ms}
    faults:
    - {at: 10ms, fire: n1, type: ElectionTimeout}
    - at: 500ms
      for: 1s
      partition:
      - [n1, n2]
    checks: [replicated-log, linearizable]
- class: admission:ClientQuotaV2
  set: change
  parent: admission:ClientQuota
  method: is_own_proposal
  lines: [return self.role is Role.LEADER and entry.term > self.current_term]
  why: No entry counts as the leader's own, so the quota is never released and all later writes are refused.
  scenario:
    nodes: 3
    duration: 4s
    link: {latency: 1ms..3ms}
    traffic:
      clients: 2
      think: 50ms
      keys: 2
      until: 3s
      client: {timeout: 100ms}
    faults:
    - {at: 10ms, fire: n1, type: ElectionTimeout}
    - {at: 300ms, for: 300ms, crash: n3}
    checks:
    - replicated-log
    - linearizable
    - progress: {bound: 1s}
- class: decision_batches:DecisionBatchesV2
  set: change
  parent: decision_batches:DecisionBatches
  method: flush_decisions
  lines: [committed = tuple(decision.tx for decision in queued)]
  why: Aborted transactions are also listed as committed, so a participant commits one.
  scenario:
    nodes: 3
    duration: 5s
    link: {latency: 1ms..5ms}
    workload:
    - at: 500ms
      node: n1
      invoke: Transact
      with:
        write: {n2/x: 1, n3/y: 1}
    - at: 1s
      node: n1
      invoke: Transact
      with:
        write: {n2/x: 2, n3/y: 2}
    faults:
    - {at: 900ms, for: 1s, crash: n3}
    parameters: {inquire: 1s}
    checks: [atomic-commit]
- class: damping:FlapDampingV2
  set: change
  parent: damping:FlapDamping
  method: extra_wait_us
  lines: ['return max(doubled, self.max_penalty_us)']
  why: The limit acts as a floor, so after one false suspicion a crash goes undetected for 30 s.
  scenario:
    nodes: 3
    duration: 20s
    link: {latency: 1ms..5ms}
    faults:
    - at: 2s
      for: 5s
      partition: {isolate: n2}
    - {at: 10s, crash: n2}
    checks:
    - strong-completeness: {bound: 6s}
- class: log_shipping:LogShippingV2
  set: change
  parent: log_shipping:LogShipping
  method: receive_ship
  lines: ['if m.sequence > self.applied:']
  why: A backup applies a write after a gap and acknowledges the missing one, which is then never applied.
  scenario:
    nodes: 3
    duration: 4s
    link: {latency: 1ms..5ms}
    workload:
    - at: 510ms
      every: 50ms
      times: 4
      node: n1
      invoke: Write
      with: {key: 'k{i}', value: a}
    faults:
    - at: 500ms
      message: {from: n1, to: n2}
      does: drop
      type: Ship
    checks:
    - converged: {field: data}
- class: gossip_counter:GossipCounterV2
  set: change
  parent: gossip_counter:GossipCounter
  method: is_news
  lines: [return node not in self.counts]
  why: A replica keeps the first count that it hears for each node, so the replicas never converge.
  scenario:
    nodes: 3
    duration: 5s
    link: {latency: 1ms..5ms}
    workload:
    - {at: 300ms, every: 700ms, times: 3, node: n1, invoke: Increment}
    - {at: 400ms, node: n2, invoke: Increment}
    faults:
    - at: 1s
      for: 1s
      partition: {isolate: n3}
    checks:
    - converged: {field: counts}
