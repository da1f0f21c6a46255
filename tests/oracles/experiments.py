"""Seeded random scenarios: the nodes, topologies, seeded bugs and faults of every family."""

import random
from dataclasses import dataclass

MS = 1_000
SECOND = 1_000_000


def duration(us):
    return f"{us}us"


@dataclass(frozen=True)
class Fault:
    """A fault from `start` to `end`, or for good if `end` is None."""

    kind: str
    node: str
    start: int
    end: int | None
    other: str = ""  # the receiver of a one-way partition

    def to_scenario(self):
        what = {
            "crash": {"crash": self.node},
            "pause": {"pause": self.node},
            "isolate": {"partition": {"isolate": self.node}},
            "one-way": {"partition": {"from": self.node, "to": self.other}},
            "loss": {"link": self.node, "loss": "40%"},
        }[self.kind]
        length = {} if self.end is None else {"for": duration(self.end - self.start)}
        return {"at": duration(self.start), **length, **what, "optional": True}


def last_end(faults):
    """Return when the last fault is over. A crash or loss without an end is over once it begins."""
    return max((fault.end or fault.start for fault in faults), default=0)


class Experiment:
    """A scenario under construction, and the facts about it that an oracle may rely on.

    Every third seed gets a seeded bug. The bugs take turns, so that a small sample has them all.
    """

    def __init__(self, seed, protocol, *, bugs, shapes=("full",), sizes=(3, 4, 5, 6)):
        self.seed = seed
        self.random = random.Random(seed)
        self.nodes = [f"n{number + 1}" for number in range(self.random.choice(sizes))]
        self.shape = self.random.choice(shapes)
        self.is_routed = self.shape != "full" and self.random.random() < 0.3
        self.bug = bugs[seed // 3 % len(bugs)] if seed % 3 == 0 else None
        self.faults = []
        topology = {self.shape: {}, "mode": "hops"} if self.is_routed else self.shape
        self.scenario = {"protocol": protocol, "nodes": len(self.nodes), "topology": topology}
        if self.bug:
            self.scenario["mistake"] = self.bug

    def can_send(self, sender, receiver):
        """Return whether the topology carries messages between two different nodes."""
        if self.shape == "full" or self.is_routed:
            return True
        low, high = sorted((self.nodes.index(sender), self.nodes.index(receiver)))
        closes_ring = self.shape == "ring" and (low, high) == (0, len(self.nodes) - 1)
        return low == 0 if self.shape == "star" else high - low == 1 or closes_ring

    def add_faults(self, *, first, last, longest):
        """Give up to three nodes a fault that starts from `first` to `last`, and some another."""
        spared = [node for node in self.nodes if all(one.node != node for one in self.faults)]
        for node in self.random.sample(spared, min(self.random.randrange(4), len(spared))):
            fault = self._draw_fault(node, self.random.randrange(first, last), longest)
            self.add_fault(fault)
            if fault.end is not None and self.random.random() < 0.25:
                start = fault.end + self.random.randrange(1, longest // 2)
                self.add_fault(self._draw_fault(node, start, longest))

    def add_fault(self, fault):
        self.faults.append(fault)
        self.scenario["faults"] = [one.to_scenario() for one in self.faults]

    def _draw_fault(self, node, start, longest):
        temporary = ["crash", "crash", "crash", "pause", "isolate", "one-way", "loss"]
        permanent = ["crash", "crash", "crash", "loss"]
        if self.random.random() < 0.35:
            return Fault(self.random.choice(permanent), node, start, None)
        other = self.random.choice([other for other in self.nodes if other != node])
        end = start + self.random.randrange(longest // 20, longest)
        return Fault(self.random.choice(temporary), node, start, end, other)

    @property
    def stable_from(self):
        """When the last fault is over, if all of them have an effect."""
        return last_end(self.faults)

    def end_around(self, deadline, margin):
        """End the run after `deadline`, or for a fifth of the seeds between the faults and it."""
        if self.random.random() < 0.2:
            end = self.random.randrange(max(self.stable_from, deadline - margin) + 1, deadline)
        else:
            end = deadline + margin
        self.scenario["duration"] = duration(end)
