"""The oracles' random runs, on slow disks, with every front end's data about each run."""

import json
import warnings
from dataclasses import dataclass

import splitbrain as sb
from splitbrain.report.run_timeline import read_facts
from splitbrain.report.run_timeline.record import record_run, record_trace
from splitbrain.scenarios.runs.initial_states import initial_states
from splitbrain.views.artifacts import write_run
from splitbrain.views.plots import RunView, view
from splitbrain.views.viewer.growing_page import GrowingPage
from splitbrain.views.viewer.page_data import page_data
from tests.oracles.durability import undone_and_pending
from tests.oracles.experiments import Fault, duration


def slow_down_disks(experiment, sync, *, first, last):
    """Give all nodes disks, crash and pause some from `first` to `last`, and let one disk hang."""
    random = experiment.random
    experiment.sync, experiment.hangs_at = sync, {}
    spared = [node for node in experiment.nodes if all(f.node != node for f in experiment.faults)]
    for node, kind in zip(spared, ("crash", "pause", "crash"), strict=False):
        start = random.randrange(first, last)
        experiment.add_fault(Fault(kind, node, start, start + random.randrange(sync, 4 * sync)))
    faults = [one.to_scenario() for one in experiment.faults]
    if experiment.seed % 2:
        node, at = random.choice(experiment.nodes), random.randrange(first // 2, last)
        experiment.hangs_at[node] = at
        hang = {"disk": node, "fault": "slow", "delay": "1h", "optional": True}
        faults.append({"at": duration(at), **hang})
    planned_end = int(experiment.scenario["duration"].removesuffix("us"))
    end = max(planned_end, experiment.stable_from + 1, *experiment.hangs_at.values())
    experiment.scenario |= {
        "disk": {"sync": duration(sync)},
        "faults": faults,
        "duration": duration(end),
        "checks": [],
    }
    return experiment


@dataclass
class FrontEnds:
    """What the front ends have about a run. Each field is by source, such as "stored"."""

    timeline: dict[str, list]
    plot: dict[str, RunView]
    viewer: dict[str, dict]


class DiskRun:
    """A run, its front ends, and its oracle's reading of three selections of its steps.

    Attributes:
        everything: The oracle of all steps, which a correct front end does not agree with.
        not_undone: The oracle of the steps that no crash undid.
        durable: The oracle of the steps that became durable.
    """

    def __init__(self, experiment, oracle, folder):
        self.experiment = experiment
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")  # random settings may deserve a warning
            self.result = result = sb.run(experiment.scenario, seed=experiment.seed)
        self.end = result.end_us
        events, states = list(result.cluster.recorder.events()), initial_states(result)
        fields = {node: states[node]["durable"] for node in experiment.nodes}
        undone, pending = undone_and_pending(
            events, self.end, fields, experiment.sync, experiment.hangs_at
        )
        self.everything, self.not_undone, self.durable = (
            oracle(experiment, result, [one for one in events if one["id"] not in left_out])
            for left_out in ((), undone, undone | pending)
        )
        self.front_ends = read_front_ends(result, states, folder / str(experiment.seed))

    def __str__(self):
        return json.dumps({**self.experiment.scenario, "seeds": [self.experiment.seed]})


def read_front_ends(result, states, folder):
    stored, lines = write_run(result, folder), list(result.cluster.recorder.lines())
    records = {
        "memory": record_run(result),
        "stored": record_trace(lines, result.end_us, stored, states),
    }
    # A playground has a result of its own for each update, and so shares nothing with this one.
    result.known = {}
    growing, live_record = GrowingPage(states), record_run(result)
    narration = growing.narrate(lines, live_record)
    live = growing.update(lines, result.end_us, narration, record=live_record)
    result.known = records["memory"].known
    return FrontEnds(
        timeline={source: read_facts(one, is_detailed=True) for source, one in records.items()},
        plot={"memory": view(result), "stored": view(folder)},
        viewer={
            "memory": page_data(result, quick=True).about,
            "stored": page_data(folder, quick=True).about,
            "live": live.about,
        },
    )
