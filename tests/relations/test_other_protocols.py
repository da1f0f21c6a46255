"""The protocols without a starter survive the edits that a user tries first."""

from functools import cache

import pytest
import yaml

import splitbrain as sb
from splitbrain.protocols.spec import spec_of
from splitbrain.scenarios.loader import LIBRARY
from splitbrain.scenarios.process.core_protocols import STARTER_PROTOCOLS
from splitbrain.scenarios.process.parameters import spellings
from splitbrain.scenarios.process.registry import PROTOCOLS
from tests.relations.cases import Case, Differs, assert_as_expected, every_seed, problems
from tests.relations.outcomes import holds, outcome_of
from tests.relations.starters import REMOVED, edited, scaled

SMALL_SWIM = {"nodes": 6, "faults": [{"at": "20s", "crash": "n5"}], "duration": "100s"}
MAJORITIES = {"parameters": REMOVED, "faults": [{"at": "3s", "for": "3s", "crash": "n4"}]}
LIGHT_LOAD = {"traffic.think": "300ms"}
EXAMPLES = {
    "ping-ack": ("ping-ack", {"topology": REMOVED, "link": "10ms..30ms"}),
    "anti-entropy": ("anti-entropy-partition", {}),
    "three-phase-commit": ("three-phase-commit", {}),
    "paxos-commit": ("paxos-commit", {}),
    "paxos": ("paxos-crashes", {}),
    "multi-paxos": ("flexible-paxos", MAJORITIES | LIGHT_LOAD),
    "pbft": ("pbft-primary-crash", LIGHT_LOAD),
    "ben-or": ("ben-or-crashes", {}),
    "bully": ("bully-leader-returns", {}),
    "chang-roberts": ("chang-roberts", {"node_parameters": REMOVED}),
    "omega": ("omega-pauses", {}),
    "swim": ("swim-crash", SMALL_SWIM),
    "lifeguard": ("swim-crash", SMALL_SWIM | {"protocol": "lifeguard"}),
    "flooding": ("flooding-grid", {}),
    "fifo-broadcast": ("fifo-broadcast", {}),
    "causal-broadcast": ("question-and-answer", {}),
    "total-order-broadcast": ("total-order-broadcast", {}),
    "crdt": ("counter-partition", {}),
    "crdt-operations": ("shared-text-partition", {}),
    "clocks": ("logical-clocks", {}),
    "ring-all-reduce": ("all-reduce-straggler", {"link": "5us..15us"}),
    "ricart-agrawala": ("ricart-agrawala", {}),
    "chandy-lamport": ("chandy-lamport", {}),
    "abd": ("abd-register", LIGHT_LOAD),
    "dynamo": ("dynamo-handoff", LIGHT_LOAD),
    "local-reads": ("local-reads", LIGHT_LOAD),
    "single-copy": ("single-copy-register", LIGHT_LOAD),
    "chain-replication": ("chain-replication", LIGHT_LOAD),
    "primary-backup": ("primary-backup", LIGHT_LOAD),
    "training-worker": ("training-job", {}),
    "web-cache": ("web-cache-joins", {}),
}
"""For each protocol, a bundled scenario and the changes that make it small."""
WITHOUT_EXAMPLE = {
    "rumor",  # the starter `gossip` runs it
    *("command", "client", "maelstrom"),  # these run the user's programs
    *("view-service", "chain-master", "web-server", "web-database", "training-scheduler"),  # parts
    "training-cluster",  # a model of a whole cluster in one node, without a network
}
FOR_ANY_FAULTS = {
    # So few transactions may leave no read after a write, which `atomic-transactions` needs.
    "three-phase-commit": {"checks": [{"atomic-commit": {"bound": "1s"}}]},
    "paxos-commit": {"checks": [{"atomic-commit": {"bound": "1s"}}]},
    "swim": {"parameters": REMOVED},  # only the exchange of member lists heals a partition
    "lifeguard": {"parameters": REMOVED},
    "ring-all-reduce": {"checks": ["all-reduce"]},  # its bound also counts a pause as a hang
    "primary-backup": {"assumptions": {"crashes": "none"}},  # two crashes can lose both copies
}
"""The changes for examples whose checks or parameters fit only their own faults."""
EXCEPTIONS = {
    ("single-copy", "more nodes"): Differs(
        "each node has a copy of its own", lambda got: got.verdict == "violated"
    ),
    ("crdt-operations", "times 10"): Differs(
        "no parameter sets how often its broadcast asks for gaps", lambda got: got.verdict == "ok"
    ),
}
CLIENT_DEFAULTS = {"timeout": "500ms", "backoff": {"base": "20ms", "cap": "1s"}}


@cache
def example(protocol):
    name, changes = EXAMPLES[protocol]
    raw = yaml.safe_load((LIBRARY / f"{name}.yaml").read_text(encoding="utf-8"))
    return edited(raw, {"title": REMOVED, "text": REMOVED, "metrics": REMOVED, **changes})


def with_defaults_written(scenario):
    """Write out the durations that a scenario leaves to the defaults, so that they are scaled."""
    loaded, changes = sb.load(scenario), {}
    given = scenario.get("parameters", {})
    for kind in loaded.kinds:
        process = loaded.maker()(kind.nodes[-1])
        for name in (one for one in spec_of(type(process)).params if one.endswith("_us")):
            key, value = name.removesuffix("_us"), getattr(process, name)
            is_given = given.keys() & spellings(type(process), key)
            if value and not is_given:
                ends = value if isinstance(value, tuple) else (value,)
                changes[f"parameters.{key}"] = "..".join(f"{one}us" for one in ends)
    if "traffic" in scenario:
        changes["traffic.client"] = CLIENT_DEFAULTS | scenario["traffic"].get("client", {})
    return edited(scenario, changes)


def larger(scenario):
    """Add a few nodes: a row to a grid, or two of the most numerous kind."""
    nodes = scenario["nodes"]
    if isinstance(nodes, int):
        return edited(scenario, {"nodes": nodes + (5 if "topology" in scenario else 3)})
    kind = max(nodes, key=lambda name: len(nodes[name]))
    return edited(scenario, {f"nodes.{kind}": [*nodes[kind], "x1", "x2"]})


def as_busy_as(original):
    """Return the relation that a run holds, and has about as many messages as ``original``.

    A duration that did not scale, such as a constant in the code, changes that number.
    """

    def relation(outcome):
        yield from holds(outcome)
        expected = outcome_of(original, outcome.seed).messages
        if not 0.8 * expected <= outcome.messages <= 1.25 * expected:
            yield f"{outcome.messages} messages instead of {expected}"

    return relation


def cases(protocol):
    original = example(protocol)
    # A detector's completeness needs a crash that lasts.
    lasting = [one for one in original.get("faults", ()) if one.keys() == {"at", "crash"}]
    calm = edited(original, {"faults": lasting, "link": "1ms"})
    fuzzed = edited(original, {"faults": [], "nemesis": "auto", **FOR_ANY_FAULTS.get(protocol, {})})
    for edit, scenario, expected in [
        ("times 10", scaled(with_defaults_written(original), 10), as_busy_as(original)),
        ("more nodes", larger(original), holds),
        ("a calm network", calm, holds),
        ("generated faults", fuzzed, holds),
    ]:
        yield Case(edit, scenario, expected, EXCEPTIONS.get((protocol, edit)))


@pytest.mark.slow
@every_seed
@pytest.mark.parametrize("protocol", EXAMPLES)
def test_an_edited_example_holds(protocol, seed):
    assert_as_expected(cases(protocol), seed)


def test_every_bundled_protocol_has_a_starter_or_an_example():
    starters = {core.name for core in STARTER_PROTOCOLS}
    assert set(PROTOCOLS) - starters == EXAMPLES.keys() | WITHOUT_EXAMPLE


@pytest.mark.moderate
def test_a_duration_that_is_not_scaled_is_noticed():
    original = example("fifo-broadcast")
    assert list(problems(Case("times 10", scaled(original, 10), as_busy_as(original)), seed=1))
