"""A comparison is impossible if the annotations say so, and the real values agree with them."""

import importlib.util
import linecache
from random import Random
from statistics import mean
from types import SimpleNamespace
from typing import Any

import pytest

import splitbrain as sb
from splitbrain._runtime.property_coverage import PropertyCoverage
from splitbrain.protocols.consensus.raft.state import Role
from splitbrain.protocols.election.leading import Role as ElectionRole
from splitbrain.sim.check.cluster_state import ClusterState
from splitbrain.sim.check.probes.type_probe import TypeProbe


@sb.process
class Server:
    role: Role = sb.volatile(Role.FOLLOWER)
    term: int = sb.volatile(1)
    vote: str | None = sb.volatile(None)
    suspected: frozenset[tuple[str, str]] = sb.volatile(frozenset({("phi", "n2")}))
    outcomes: sb.Map[str, bool] = sb.volatile(sb.Map({"t1": True}))
    result: Any = sb.volatile(7)


def cluster(*fields):
    nodes = []
    for number, values in enumerate(fields or ({"role": Role.LEADER, "vote": "n1"}, {}), 1):
        process = Server()
        for name, value in values.items():
            setattr(process, name, value)
        nodes.append(SimpleNamespace(id=f"n{number}", up=True, process=process))
    return ClusterState(tuple(nodes))


def findings(predicate, state):
    probe = TypeProbe(predicate, [Server])
    probe.inspect(state.processes)
    return probe.findings([])


def coverage_of(predicate, *runs):
    states = runs or [cluster()]
    return PropertyCoverage({"properties": {"always": findings(predicate, one)}} for one in states)


def upper_case_role(state):
    terms = [p.term for p in state.processes if p.role == "LEADER"]
    return len(terms) == len(set(terms)) or f"two leaders in {terms}"


def role_of_another_protocol(state):
    return sum(p.role is ElectionRole.LEADER for p in state.processes) <= 1


def node_among_pairs(state):
    return all(node not in p.suspected for p in state.processes for node in state.nodes)


def appended_behind_a_guard(state):
    committed = []
    for p in state.processes:
        for tx, outcome in p.outcomes.items():
            if outcome != "commit":
                continue
            committed.append(tx)
    assert len(committed) < 2


def optional_vote_with_a_number(state):
    return not any(p.vote == 1 for _, p in state.items())


def map_with_a_dict(state):
    return state["n1"].outcomes != {}


@pytest.mark.parametrize(
    ("predicate", "types"),
    [
        (upper_case_role, "Role with str (a Role equals only 'follower' or"),
        (role_of_another_protocol, "election.leading.Role"),
        (node_among_pairs, "str with tuple"),
        (appended_behind_a_guard, "bool with str"),
        (optional_vote_with_a_number, "str with int"),
        (map_with_a_dict, "Map with dict"),
    ],
)
def test_a_property_that_the_declared_types_rule_out_cannot_fail(predicate, types):
    problem = coverage_of(predicate).problem
    assert "cannot fail: test_type_probe.py:" in problem and types in problem


def undeclared_type(state):
    return all(p.result != "corrupt" for p in state.processes)


def with_another_test(state):
    return all(p.role != "LEADER" and p.term > 0 for p in state.processes)


def update(state):
    assert state["n1"].term > 0


def helper_with_the_name_of_a_method(state):
    update(state)
    return state["n1"].role != "LEADER"


def list_that_may_get_other_items(state):
    banned = [0]
    if state["n1"].term > 5:
        banned.append("n1")
    return state["n1"].vote not in banned


@pytest.mark.parametrize("predicate", [with_another_test, helper_with_the_name_of_a_method])
def test_a_property_that_might_still_fail_gets_only_a_note(predicate):
    coverage = coverage_of(predicate)
    (note,) = coverage.notes()
    assert "only compared unrelated types" in note and not coverage.problem


def with_limit(limit):
    def closure(state, *, extra=0):
        return len([p for p in state.processes if p.role == "leader"]) <= limit + extra

    return closure


def walrus_and_match(state):
    match state["n1"].role:
        case "leader" if (term := state["n1"].term) == 1:
            return term in (p.term for p in state.processes)
    return False


def message_after_a_violation(state):
    errors = [node for node, p in state.items() if p.term < 0]
    if errors:
        return f"negative terms at {[node for node in errors if node != 'n1']}"
    return not errors or ", ".join(errors)


def recursive(state, depth=2):
    return depth == 0 or recursive(state, depth - 1)


def silenced(state):
    return state["n1"].term > 0 and state["n1"].role != "LEADER"  # splitbrain: ignore


def silenced_as_a_whole(state):  # splitbrain: ignore
    return state["n1"].role != "LEADER"


def silenced_at_the_end_of_the_statement(state):
    return all(
        p.role != "LEADER" for p in state.processes if p.term > 0 or p.vote is None or p.suspected
    )  # splitbrain: ignore


def with_a_library(state):
    return mean(p.term for p in state.processes) < 9


def none_before_a_value(state):
    return all(p.vote != "n2" for p in reversed(state.processes))


@pytest.mark.parametrize(
    "predicate",
    [
        with_limit(1),
        walrus_and_match,
        message_after_a_violation,
        recursive,
        with_a_library,
        none_before_a_value,
        undeclared_type,
        list_that_may_get_other_items,
        silenced,
        silenced_as_a_whole,
        silenced_at_the_end_of_the_statement,
    ],
)
def test_a_sound_or_silenced_property_has_no_notes(predicate):
    assert coverage_of(predicate).notes() == []


@pytest.mark.parametrize(
    ("predicate", "mistyped"),
    [
        (upper_case_role, {"role": "CANDIDATE"}),
        (node_among_pairs, {"suspected": frozenset({"n9"})}),
        (appended_behind_a_guard, {"outcomes": sb.Map({"t1": "abort"})}),
    ],
)
def test_one_run_with_a_value_that_contradicts_the_annotation_clears_it(predicate, mistyped):
    coverage = coverage_of(predicate, cluster(), cluster(mistyped))
    assert not coverage.problem and not coverage.notes()


@pytest.mark.parametrize(
    ("predicate", "empty"),
    [(node_among_pairs, {"suspected": frozenset()}), (optional_vote_with_a_number, {"vote": None})],
)
def test_an_annotation_that_no_value_confirms_is_not_trusted(predicate, empty):
    assert not coverage_of(predicate, cluster(empty)).notes()
    assert coverage_of(predicate, cluster(empty), cluster()).problem


WANTED_ROLE = "LEADER"


def role_in_a_global(state):
    return sum(p.role == WANTED_ROLE for p in state.processes) <= 1


def test_a_global_variable_counts_with_its_present_value(monkeypatch):
    assert coverage_of(role_in_a_global).problem
    monkeypatch.setitem(globals(), "WANTED_ROLE", "leader")
    assert not coverage_of(role_in_a_global).notes()


def load(path, source):
    path.write_text(source)
    spec = importlib.util.spec_from_file_location(path.stem, path)
    spec.loader.exec_module(module := importlib.util.module_from_spec(spec))
    return module


SOUND = ["p.term > 1", "p.role == 'leader'", "p.vote == 'n1'", "p.result == 'bad'", "p.suspected"]
IMPOSSIBLE = ["p.role == 'LEADER'", "p.term != '1'", "'n2' in p.suspected", "p.vote == 2"]
SHAPES = [
    "return all({0} for p in state.processes if {1})",
    "return not any({0} for p in state.processes)",
    "return sum(bool({0}) for p in state.processes if {1}) <= 1",
    "bad = [p.term for p in state.processes if {0}]; return not bad or 'bad'",
    "for p in state.processes:\n        if {0}:\n            assert {1}",
    "for p in state.processes:\n        if {0}:\n            continue\n        return {1}",
    "n = 0\n    for p in state.processes:\n        if {0}:\n            n += 1\n    return n < 2",
]


def random_test(rng, depth=0):
    if depth == 2 or rng.random() < 0.5:
        return rng.choice(rng.choice([SOUND, IMPOSSIBLE, IMPOSSIBLE]))
    left, right = random_test(rng, depth + 1), random_test(rng, depth + 1)
    return rng.choice([f"({left} and {right})", f"({left} or {right})", f"not ({left})"])


def random_cluster(rng):
    options = {
        "role": [*Role],
        "term": [1, 2],
        "vote": [None, "n1"],
        "result": [7, "bad"],
        "suspected": [frozenset(), frozenset({("phi", "n2")})],
    }
    return cluster(*({k: rng.choice(v) for k, v in options.items()} for _ in range(2)))


def answer(predicate, state):
    try:
        return predicate(state)
    except AssertionError:
        return False


@pytest.mark.moderate
def test_generated_properties_never_fail_if_said_not_to(tmp_path):
    rng, unable = Random(1), 0
    states = [random_cluster(rng) for _ in range(60)]
    for number in range(150):
        body = rng.choice(SHAPES).format(random_test(rng), random_test(rng))
        holds = load(tmp_path / f"p{number}.py", f"def holds(state):\n    {body}\n").holds
        if "cannot_fail" in findings(holds, cluster()):
            answers = [answer(holds, state) for state in states]
            unable += 1
            assert all(one is True or one is None for one in answers), body
    assert unable > 20


def test_a_notebook_cell_is_analyzed(monkeypatch):
    source = """
def holds(state):
    return sum(p.role == "LEADER" for p in state.processes) <= 1
"""
    monkeypatch.setitem(linecache.cache, "cell", (0, None, source.splitlines(True), "cell"))
    exec(compile(source, "cell", "exec"), namespace := {})
    assert coverage_of(namespace["holds"]).problem
