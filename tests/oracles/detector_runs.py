"""Random scenarios of failure detectors, and the suspicions in their traces."""

from dataclasses import dataclass, replace
from itertools import pairwise, permutations

from tests.oracles.experiments import MS, SECOND, Experiment, Fault, duration
from tests.oracles.runs import Run, observations, periods

DETECTORS = [
    {"use": "fixed", "timeout": "1500ms"},
    {"use": "fixed", "timeout": "3s"},
    {"use": "phi"},
    {"use": "akka", "acceptable_pause": "1s"},
    {"use": "nfd-e", "eta": "1s", "alpha": "500ms"},
    {"use": "nfd-s", "eta": "1s", "delta": "1500ms"},
    {"use": "chitchat", "threshold": 2},
]


def generate(seed):
    bugs = ["never-trusts-again", "timer-not-rearmed", "stale-counted"]
    shapes = ["full", "full", "ring", "line", "star"]
    experiment = Experiment(seed, "heartbeat", bugs=bugs, shapes=shapes, sizes=(3, 4, 5))
    choice = experiment.random.choice
    if experiment.random.random() < 0.1:  # a node that boots late, or never
        experiment.add_fault(Fault("crash", "n2", 0, choice([None, 1900 * MS])))
    experiment.add_faults(first=2 * SECOND, last=10 * SECOND, longest=6 * SECOND)
    experiment.bound = choice([2, 4, 6]) * SECOND
    experiment.trust_bound = choice([900 * MS, 1100 * MS, 3 * SECOND])
    experiment.max_mistake = choice([0, 0, 600 * MS])
    experiment.end_around(experiment.stable_from + experiment.bound, margin=3 * SECOND)
    bound = {"bound": duration(experiment.bound)}
    timing = {"trust": duration(experiment.trust_bound)}
    if experiment.max_mistake:
        timing["max_mistake"] = duration(experiment.max_mistake)
    experiment.scenario |= {
        "parameters": {"interval": "1s", "detectors": {"d": choice(DETECTORS)}},
        "link": {"latency": "10ms..50ms", "loss": choice([0, 0, 0.05])},
        "metrics": ["qos", "false-suspicions"],
        "checks": [
            {"strong-completeness": bound},
            {"eventual-strong-accuracy": bound},
            {"eventually-perfect": bound},
            {"timely-detection": bound | timing},
            "strong-accuracy",
        ],
    }
    return experiment


def generate_gossip(seed):
    """Let the same checks judge gossip, in which a node monitors more than its neighbours."""
    experiment = generate(seed)
    detector = DETECTORS[seed % 4]  # the others need direct heartbeats
    experiment.scenario.pop("mistake", None)
    experiment.scenario["protocol"] = "gossip-heartbeat"
    experiment.scenario["parameters"] = {"fanout": 2, "detectors": {"d": detector}}
    experiment.can_send = lambda sender, receiver: True
    return experiment


@dataclass(frozen=True)
class State:
    """The state of a monitor and its target from `start` to `end`, which may be equal."""

    start: int = 0
    end: int = 0
    monitor_up: bool = True
    target_up: bool = True
    suspected: bool = False
    is_initial: bool = False  # whether the output is the one with which the monitor booted

    @property
    def both_up(self):
        return self.monitor_up and self.target_up


class DetectorRun(Run):
    """A run with the successive states of each (monitor, target) pair."""

    def read(self, events, result):
        self.pauses = {node: periods(events, node, "pause", "resume") for node in self.nodes}
        pairs = [pair for pair in permutations(self.nodes, 2) if self.experiment.can_send(*pair)]
        self.states = {pair: [State()] for pair in pairs}
        for event in events:
            if event["kind"] in ("crash", "recover"):
                is_up = event["kind"] == "recover"
                for monitor, target in pairs:
                    if monitor == event["node"]:  # a monitor's suspicions die with it
                        self._change(monitor, target, event["t"], monitor_up=is_up, suspected=False)
                    elif target == event["node"]:
                        self._change(monitor, target, event["t"], target_up=is_up)
            for output in observations([event], "Suspect", "Trust"):
                self._change(
                    output.node,
                    output.fields["peer"],
                    output.time,
                    suspected=output.kind == "Suspect",
                    is_initial=event["kind"] == "start",
                )
        for states in self.states.values():
            states[-1] = replace(states[-1], end=self.end)

    def _change(self, monitor, target, time, **changes):
        states = self.states[monitor, target]
        states[-1] = replace(states[-1], end=time)
        states.append(replace(states[-1], start=time, **changes))

    def correct_monitors(self, target):
        return [node for node in self.correct if (node, target) in self.states]

    def first_output(self, pair, suspected, since):
        """Return the first time from `since` on at which the monitor has this output, or None."""
        for state in self.states[pair]:
            if state.suspected == suspected and (state.end > since or state.start >= since):
                return max(state.start, since)
        return None

    @property
    def qos(self):
        return self.metrics["qos"]["d"]


def mistakes(run):
    """Return the (start, end) of each suspicion that began while its target was up.

    A detector's initial state is no mistake. One ends with the suspicion, or if a node crashes.
    """
    found = []
    for states in run.states.values():
        for index, (before, state) in enumerate(pairwise(states), 1):
            if state.suspected and not before.suspected and state.both_up and not state.is_initial:
                ends = (one.start for one in states[index:] if not (one.suspected and one.both_up))
                found.append((state.start, next(ends, run.end)))
    return found
