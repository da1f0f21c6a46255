"""Failure detection by gossip, against §2 of van Renesse, Minsky and Hayden, Middleware 1998.

The oracle reads only the tables that a member receives. It keeps the highest counter of each other
member and the time at which that rose, and from these says when the member must suspect whom.
"""

from math import inf

import pytest

from tests.oracles.comparison import seed_ranges
from tests.oracles.experiments import MS, SECOND, Experiment, duration
from tests.oracles.runs import Run, observations

BUGS = ["cleans-up-early", "equal-counter-refreshes"]


def generate(seed):
    shapes = ["full", "full", "ring", "line", "star"]
    experiment = Experiment(seed, "gossip-heartbeat", bugs=BUGS, shapes=shapes, sizes=(3, 4, 5))
    choice = experiment.random.choice
    experiment.add_faults(first=2 * SECOND, last=10 * SECOND, longest=9 * SECOND)
    experiment.timeout, experiment.cleanup = choice([2500 * MS, 4 * SECOND]), 3 * SECOND
    experiment.scenario |= {
        "parameters": {
            "detectors": {"fixed": {"timeout": duration(experiment.timeout)}},
            "initial_grace": duration(experiment.timeout),
            "cleanup": duration(experiment.cleanup),
            "mode": choice(["push", "push-pull"]),
            "fanout": choice([1, 1, 2]),
        },
        "link": {"latency": "10ms..50ms", "loss": choice([0, 0.1])},
        "duration": duration(max(20 * SECOND, experiment.stable_from)),
    }
    return experiment


class GossipRun(Run):
    """A run with the emitted and the expected outputs of each member that is never paused."""

    def read(self, events, result):
        paused = {event["node"] for event in events if event["kind"] == "pause"}
        self.emitted, self.expected = [], []
        for node in (node for node in self.nodes if node not in paused):
            own = [event for event in events if event["node"] == node]
            steps = [event for event in own if event["kind"] in ("message", "timer")]
            self.emitted += [
                (one.time, node, one.kind, one.fields["peer"])
                for one in observations(steps, "Suspect", "Trust", "Forgot")
            ]
            for peer in (peer for peer in self.nodes if peer != node):
                self.expected += [(at, node, kind, peer) for at, kind in self.outputs(own, peer)]

    def outputs(self, events, peer):
        timeout, cleanup = self.experiment.timeout, self.experiment.cleanup
        counter, rose, is_suspected = None, inf, False
        for event in [*events, {"t": self.end + 1, "kind": "crash"}]:
            if rose + timeout < event["t"] and not is_suspected:
                is_suspected = True
                yield rose + timeout, "Suspect"
            if rose + timeout + cleanup < event["t"] and counter:
                counter = None
                yield rose + timeout + cleanup, "Forgot"
            if event["kind"] in ("start", "crash"):
                counter, is_suspected = None, False
                rose = event["t"] if event["kind"] == "start" else inf
            elif event["kind"] == "message":
                heard = dict(event["value"]["table"]).get(peer)
                if heard and (counter is None or heard > counter):
                    if is_suspected:
                        yield event["t"], "Trust"
                    counter, rose, is_suspected = heard, event["t"], False


@pytest.mark.parametrize("seeds", seed_ranges(sample=7, ci=40))
def test_members_suspect_trust_and_forget_when_the_paper_says(seeds):
    runs = [GossipRun(generate(seed)) for seed in seeds]
    differing = [run for run in runs if sorted(run.emitted) != sorted(run.expected)]
    assert [str(run) for run in differing if not run.experiment.bug] == []
    assert {run.experiment.bug for run in differing} == set(BUGS)
    kinds = {kind for run in runs if not run.experiment.bug for _, _, kind, _ in run.expected}
    assert kinds == {"Suspect", "Trust", "Forgot"}
