"""Every source agrees with an oracle on when replicas caught up, or agreed again.

The product replays the deltas of fields. The oracles read only observations, and the scenario's own
list of faults. The disks are slow, so that crashes undo steps.
"""

from itertools import groupby
from random import Random
from statistics import median_low

import pytest

import splitbrain as sb
from splitbrain.report.run_timeline import read_facts
from splitbrain.report.run_timeline.record import record_run, record_trace
from splitbrain.scenarios.runs.initial_states import initial_states
from splitbrain.views.artifacts import write_run
from tests.oracles.durability import undone_and_pending

pytestmark = pytest.mark.moderate

MS = 1000
NODES = ["n1", "n2", "n3"]
SEEDS = [
    pytest.param(range(4), id="sample"),
    pytest.param(range(4, 16), id="ci", marks=pytest.mark.slow),
    pytest.param(range(16, 80), id="long", marks=pytest.mark.long),
]


class Run:
    """A run with a crash, a partition and a pause, one after the other, in a random order."""

    def __init__(self, scenario, seed, sync, folder):
        random, faults, self.repairs = Random(seed), [], []
        for number, kind in enumerate(random.sample(["crash", "partition", "pause"], 3)):
            node, start = random.choice(NODES), (600 + 900 * number) * MS + random.randrange(99_000)
            self.repairs.append(start + random.randrange(20 * MS, 700 * MS))
            target = {"isolate": node} if kind == "partition" else node
            times = {"at": f"{start}us", "until": f"{self.repairs[-1]}us"}
            faults.append({**times, kind: target, "optional": True})
        common = {"nodes": 3, "link": "1ms..3ms", "duration": "4s", "disk": {"sync": f"{sync}us"}}
        result = sb.run({**scenario, **common, "faults": faults}, seed=seed)
        self.events, states = list(result.cluster.recorder.events()), initial_states(result)
        durable = {node: states[node]["durable"] for node in NODES}
        undone, _ = undone_and_pending(self.events, result.end_us, durable, sync, {})
        self.not_undone = [event for event in self.events if event["id"] not in undone]
        stored = write_run(result, folder / str(seed))
        lines = list(result.cluster.recorder.lines())
        self.records = record_run(result), record_trace(lines, result.end_us, stored, states)


def observed(event, kind):
    seen = (effect.get("observe") for effect in event.get("effects", ()))
    return [one for one in seen if one and one["$"] == kind]


def told(record):
    return [fact for fact in read_facts(record) if fact.kind == "convergence"]


# -- a replicated log ----------------------------------------------------------------------------

RAFT = {
    "protocol": "raft",
    "parameters": {"observe_commits": True, "snapshot_every": 10, "trailing": 5},
    "traffic": {
        "clients": 2,
        "think": "20ms",
        "mix": {"put": "100%"},
        "client": {"timeout": "60ms"},
    },
    "checks": ["replicated-log"],
}


def entries_held(events):
    """Yield (time, node, index, term) for each entry that a node sends or accepts."""
    for event in events:
        sent = [effect["value"] for effect in event.get("effects", ()) if "send" in effect]
        accepted = [event["value"]] if "src" in event and "log" in event.get("delta", ()) else []
        for message in (*sent, *accepted):
            if message.get("$") == "AppendEntries":
                for index, entry in enumerate(message["entries"], message["prev_log_index"] + 1):
                    yield event["t"], event["node"], index, entry["term"]


def catch_ups(events, repairs):
    """Return (node, from, to, missed, sender of a snapshot), by the definition in the manual."""
    advances = []  # (time, node, index, the highest index before)
    reached = dict.fromkeys(NODES, 0)
    installs = []
    for event in events:
        snapshots = [one for one in observed(event, "SnapshotTaken") if one["installed"]]
        installs += [(event["t"], event["node"], event["src"]) for _ in snapshots]
        index = max((one["index"] for one in observed(event, "Committed") + snapshots), default=0)
        if index > reached.get(event["node"], 0):
            advances.append((event["t"], event["node"], index, max(reached.values())))
            reached[event["node"]] = index

    def first_committed(index):
        return min(at for at, _, own, _ in advances if own >= index)

    usual = median_low(at - first_committed(own) for at, _, own, top in advances if own <= top)
    holdings = [*entries_held(events)]
    final_terms = {index: term for _, _, index, term in holdings}
    found = []
    for node in NODES:
        own = [(at, index, top) for at, who, index, top in advances if who == node]
        done = 0
        for repair in repairs:
            position = max((index for at, index, _ in own if at < repair), default=0)
            held = {(i, term) for at, who, i, term in holdings if who == node and at < repair}
            while (position + 1, final_terms.get(position + 1)) in held:
                position += 1
            if repair <= done or not any(at < repair and i > position for at, _, i, _ in advances):
                continue
            target = None
            for at, index, top in (one for one in own if one[0] >= repair):
                latest_repair = max(one for one in repairs if one <= at)
                if target is None or not any(latest_repair <= when < at for when, _, _ in own):
                    target = next(top for when, _, top in own if when >= latest_repair)
                if target <= index < top and at - first_committed(index + 1) > 10 * usual:
                    target = top
                elif index >= target:
                    done, since = at, first_committed(position + 1)
                    senders = [src for t, who, src in installs if who == node and repair <= t <= at]
                    if at - since > 10 * usual:
                        found.append((node, since, at, target - position, [None, *senders][-1]))
                    break
    return sorted(found, key=lambda one: one[2])


@pytest.mark.parametrize("seeds", SEEDS)
def test_all_sources_agree_on_catch_ups(seeds, tmp_path):
    senders = set()
    for seed in seeds:
        run = Run(RAFT, seed, 1_003, tmp_path)
        expected = catch_ups(run.not_undone, run.repairs)
        for record in run.records:
            assert record.convergence.catch_ups == expected, seed
            lines = [(*fact.nodes, fact.at_us, fact.data, fact.key) for fact in told(record)]
            assert lines == [(node, *rest) for node, _, *rest in expected], seed
        senders |= {sender is None for *_, sender in expected}
    assert senders == {True, False}, "some replicas must need a snapshot, and some not"


# -- replicas that converge ----------------------------------------------------------------------

PUT = {"invoke": "Put", "node": {"random": 1}, "with": {"key": "k{i}", "value": "v"}}
ANTI_ENTROPY = {
    "protocol": "anti-entropy",
    "parameters": {"period": "40ms"},
    "workload": [
        {"at": "100ms", "every": "170ms", "times": 18, **PUT},
        {"at": "900ms", "every": "230ms", "times": 9, **PUT},
    ],
    "checks": [{"converged": {"field": "store"}}],
}


def differing_keys(events):
    """Return the number of keys on which the live replicas differ, after each time's events."""
    stores, down, counts = {node: {} for node in NODES}, set(), {}
    for at, same in groupby(events, lambda event: event["t"]):
        for event in same:
            if event["kind"] in ("crash", "recover"):
                down ^= {event["node"]}
            for update in observed(event, "Updated"):
                stores[event["node"]][update["key"]] = update["version"], update["writer"]
        live = [stores[node] for node in NODES if node not in down]
        keys = {key for store in live for key in store}
        counts[at] = sum(len({store.get(key) for store in live}) > 1 for key in keys)
    return counts


def disagreements(events):
    periods = []
    for differ, times in groupby(differing_keys(events).items(), lambda pair: pair[1] > 0):
        at, _ = next(times)
        if differ:
            periods.append((at, None))
        elif periods:
            periods[-1] = periods[-1][0], at
    return periods


@pytest.mark.parametrize("seeds", SEEDS)
def test_all_sources_agree_on_disagreements(seeds, tmp_path):
    has_undone = False
    for seed in seeds:
        run = Run(ANTI_ENTROPY, seed, 45_003, tmp_path)
        expected, counts = disagreements(run.not_undone), differing_keys(run.not_undone)
        has_undone |= expected != disagreements(run.events)
        for record in run.records:
            periods = record.convergence.disagreements
            assert [period[:2] for period in periods] == expected, seed
            for start, end, spans_repair, *_ in periods:
                assert spans_repair == any(start <= at <= (end or at) for at in run.repairs), seed
            curve = record.convergence.differences
            assert len(curve) > 1
            for at, entries in curve:
                assert entries == counts[max(time for time in counts if time <= at)], seed
            lines = {(fact.at_us - fact.data, fact.at_us) for fact in told(record)}
            assert lines and lines <= {*expected}, seed
    assert has_undone, "no run has an undone step that would change the periods"
