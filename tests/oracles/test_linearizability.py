"""The check `linearizable`, against Herlihy and Wing, ACM TOPLAS 12(3), 1990, §2.2.

The oracle tries every order of a short history. It treats the store as one object, so unlike the
check it does not rely on the locality of linearizability.
"""

from dataclasses import dataclass

import pytest

from tests.oracles.comparison import Finding, assert_verdicts, seed_ranges
from tests.oracles.experiments import MS, Experiment, duration
from tests.oracles.runs import NEVER, Run

READS_AND_WRITES = {"get": "55%", "put": "45%"}
ALL_COMMANDS = {"get": "40%", "put": "15%", "append": "30%", "cas": "15%"}
STORES = [  # protocol, seeded bug, commands
    ("raft", "retry-applied-twice", ALL_COMMANDS),
    ("abd", "last-to-arrive", READS_AND_WRITES),
    ("raft", "reads-at-any-server", ALL_COMMANDS),
    ("abd", "writes-to-one", READS_AND_WRITES),
    ("raft", "answers-before-commit", ALL_COMMANDS),
]
FAST_TIMEOUTS = {
    "raft": {"election_timeout": "100ms..200ms", "heartbeat": "40ms"},
    "abd": {"request_timeout": "30ms"},
}
CLIENT_TIMEOUTS = {"raft": "50ms", "abd": "140ms"}  # only Raft's clients retry a write


def generate(seed):
    protocol, bug, mix = STORES[seed % len(STORES)]
    experiment = Experiment(seed, protocol, bugs=[bug], sizes=(3, 5))
    choice = experiment.random.choice
    experiment.add_faults(first=350 * MS, last=500 * MS, longest=200 * MS)
    deadline = choice(["150ms", "500ms", "500ms"])
    experiment.scenario |= {
        "parameters": FAST_TIMEOUTS[protocol],
        "link": {"latency": "1ms..20ms", "loss": choice([0, 0.1, 0.2])},
        "traffic": {
            "clients": 3,
            "operations": choice([2, 4, 4]),
            "from": "300ms",
            "think": "1ms",
            "keys": choice([1, 1, 1, 2]),
            "mix": mix,
            "client": {"timeout": CLIENT_TIMEOUTS[protocol], "deadline": deadline},
        },
        "checks": ["linearizable"],
        "duration": duration(max(900 * MS, experiment.stable_from)),
    }
    return experiment


@dataclass(eq=False)
class Operation:
    """An operation between two events of the trace. Unless it succeeded, it has no end."""

    command: dict
    start: int
    end: float = NEVER
    result: object = None


class HistoryRun(Run):
    """A run with its clients' operations, except those that certainly had no effect."""

    def read(self, events, result):
        operations = {}
        for event in events:
            if event["kind"] == "operation":
                operations[event["operation"]] = Operation(event["value"], event["id"])
            for effect in event.get("effects", ()):
                if effect.get("outcome") == "ok":
                    operation = operations[effect["reply"]]
                    operation.end, operation.result = event["id"], effect["value"]
                elif effect.get("outcome") == "fail":
                    del operations[effect["reply"]]
        self.history = list(operations.values())


@pytest.fixture(scope="module", params=seed_ranges(sample=24, ci=200))
def runs(request):
    return [HistoryRun(generate(seed)) for seed in request.param]


def apply(store, command):
    """Return the store after a command, and the command's result."""
    key = command["key"]
    held = store.get(key)
    match command["$"]:
        case "Get":
            return store, held
        case "Put":
            return store | {key: command["value"]}, None
        case "Append":
            appended = (held or "") + command["value"]
            return store | {key: appended}, appended
        case "Cas" if held == command["expected"]:
            return store | {key: command["new"]}, True
        case "Cas":
            return store, False
    raise ValueError(f"unexpected command {command}")


def has_linearization(operations, store):
    """Return whether the operations can follow one another, starting from this store.

    One without an end may take effect with any result, or not at all.
    """
    first_end = min((operation.end for operation in operations), default=NEVER)
    if first_end == NEVER:
        return True
    for operation in operations:
        if operation.start < first_end:
            after, result = apply(store, operation.command)
            is_legal = operation.end == NEVER or result == operation.result
            rest = [other for other in operations if other is not operation]
            if is_legal and has_linearization(rest, after):
                return True
    return False


def depends_on_the_store(operation, history):
    """Return whether an operation succeeded with a result that a write could have changed."""
    if operation.end == NEVER or operation.command["$"] == "Put":
        return False
    if operation.command["$"] != "Get" or operation.result is not None:
        return True
    return any(
        other.command["$"] != "Get"
        and other.command["key"] == operation.command["key"]
        and other.end < operation.end
        for other in history
    )


def linearizability(run):
    if not has_linearization(run.history, {}):
        return Finding([run.end])
    return Finding(held=sum(depends_on_the_store(one, run.history) for one in run.history))


def test_linearizable_gives_the_verdict_of_trying_every_order(runs):
    assert_verdicts(runs, "linearizable", linearizability)
