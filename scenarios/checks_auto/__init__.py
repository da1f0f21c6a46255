"""``checks: auto``: completes a short scenario of a core protocol.

Suppose that a file says only this:

    protocol: raft
    faults: [{at: 2s, crash: leader}]
    checks: auto

We add five nodes, clients that keep the cluster busy, Raft's guarantees, and a duration that leaves
time for an election. The report lists them:

    assumed:
      nodes: 5
      duration: 5.8s
      traffic: {clients: 3, think: 100ms, keys: 3, client: {timeout: 100ms}}
      checks: [{replicated-log: {bound: unknown}}, linearizable, eventual-leader,
        {recovers: {tolerates: auto}}]

The result is ordinary scenario data. A run stores that, so a later change of these defaults cannot
affect a replay. A file that writes some keys of ``traffic`` keeps the others; see
:mod:`splitbrain.scenarios.process.partial_sections`.

In reading order:

* `short_scenarios` decides what is missing, and fills it in. It takes what is particular to a
  protocol from that protocol's record in :mod:`splitbrain.scenarios.process.profiles`.
* `conditions` summarizes the links and the faults, and `exclusions` says which guarantees they rule
  out. Both also serve a class written from scratch.
* `guarantees` defines what a protocol promises under those conditions. `raft_guarantees` and its
  three siblings derive that, and `detector_bounds` finds the time bounds of a failure detector.
* `reasons` words why a guarantee or its bound is left out, and what would bring it back.
* `auto_checks` merges the guarantees with the checks that the scenario lists.
* `client_traffic`, `rumor_sources`, `replica_updates` and `transactions` give a protocol something
  to do, with the helpers in `activity`. `default_size` chooses nodes and duration.
* `script_scenarios` turns a `script` into faults and calls, and adds what that assumes.
* `lossy_examples` leaves out of a bundled example what a lasting loss rules out.
* `unbounded_checks` removes the bounds of ``checks``, and `sweeps` sums up a sweep's points.
"""
