"""A check needs an instance of its own rule between two nodes, and ignores no stray input."""

from __future__ import annotations

import pytest

import splitbrain as sb
from splitbrain.sim.history.operations import History, Operation
from tests.scenarios.checks.scripted import Actor, play, value


def at(node, name, /, **fields):
    return node, value(name, **fields)


def verdict(script, check, cls=Actor):
    return play(cls, script, check).verdict.verdict


def sends(*contents):
    return [at("n1", "Sent", number=n, content=one) for n, one in enumerate(contents, 1)]


def deliveries(node, contents, first=1):
    """Deliver messages of n1, numbered by their position at ``node``."""
    numbered = enumerate(contents, first)
    return [at(node, "Delivered", sender="n1", number=n, content=one) for n, one in numbered]


@pytest.mark.parametrize("sent", [[], sends(*"abcd")])
@pytest.mark.parametrize(("order", "expected"), [("abdc", "unknown"), ("abc", "ok")])
def test_total_order_notices_local_numbers_but_allows_lag(sent, order, expected):
    script = [*sent, *deliveries("n1", "abcd"), *deliveries("n2", order)]
    assert verdict(script, "total-order") == expected


def test_total_order_accepts_numbers_on_which_all_nodes_agree():
    script = [*sends(*"ab"), *deliveries("n1", "ab", 7), *deliveries("n2", "ab", 7)]
    assert verdict(script, "total-order") == "ok"


@pytest.mark.parametrize("check", ["fifo-order", "causal-order"])
def test_order_needs_deliveries_elsewhere_that_match_sends(check):
    own = [*sends(*"ab"), *deliveries("n1", "ab")]
    both = [*own, *deliveries("n2", "ab")]
    stray = at("n2", "Delivered", sender="n3", number=1, content="c")
    verdicts = [verdict(script, check) for script in (own, both, [*both, stray])]
    assert verdicts == ["unknown", "ok", "unknown"]


@sb.process
class Detecting(Actor):
    detector: str = "mine"


@sb.process
class DetectingTwice(Detecting):
    detectors: tuple[str, ...] = ("other",)


@pytest.mark.moderate
@pytest.mark.parametrize(("cls", "expected"), [(Detecting, "unknown"), (DetectingTwice, "ok")])
def test_suspicion_under_an_undeclared_name_is_not_ignored(cls, expected):
    script = [
        at("n1", "Trust", detector="mine", peer="n2"),
        at("n1", "Suspect", detector="other", peer="n2"),
    ]
    assert verdict(script, {"strong-accuracy": {"detector": "mine"}}, cls) == expected


@pytest.mark.moderate
def test_suspicions_of_oneself_are_not_ignored():
    assert verdict([at("n1", "Suspect", peer="n1")], "strong-accuracy", Detecting) == "unknown"


def sections(text):
    """Build a script in which ``+1`` is n1's Entered and ``-1`` its Left."""
    return [at(f"n{one[1]}", "Entered" if one[0] == "+" else "Left") for one in text.split()]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("+1 +1 -1 -1 +2 -2", "ok"),
        ("+1 +1 -1 +2 -2 +1 -1", "ok"),
        ("+1 +1 -1 +2 -2 -1", "violated"),
        ("+1 -1 +2 -2 -3", "unknown"),
    ],
)
def test_critical_sections_may_nest(text, expected):
    assert verdict(sections(text), "mutual-exclusion") == expected


class Fleeting(Actor):
    def on_start(self, ctx):
        ctx.observe(value("Entered"))
        ctx.observe(value("Left"))


@pytest.mark.moderate
def test_instantaneous_critical_sections_test_nothing():
    assert verdict([], "mutual-exclusion", Fleeting) == "unknown"


@sb.process
class Locking(Actor):
    inside: bool = sb.volatile(False)


@pytest.mark.parametrize("emitted", ["", "+1 -1 +2 -2"])
@pytest.mark.parametrize(("stays", "expected"), [(True, "violated"), (False, "ok")])
def test_run_reads_the_field_inside(emitted, stays, expected):
    changes = [(node, {"inside": now}) for node, now in (("n1", True), ("n1", stays), ("n2", True))]
    assert verdict([*sections(emitted), *changes], "mutual-exclusion", Locking) == expected


@sb.process
class Electing(Actor):
    role: str = sb.volatile("follower")


@pytest.mark.parametrize(
    ("roles", "expected"),
    [(["primary"], "unknown"), (["candidate"], "violated"), (["leader", "idle"], "violated")],
)
def test_undocumented_role_may_be_the_leader(roles, expected):
    script = [("n1", {"role": role}) for role in roles]
    assert verdict(script, {"eventual-leader": {"bound": "500ms"}}, Electing) == expected


@sb.process
class WithTerms(Electing):
    term: int | tuple[int, str] = sb.volatile(0)


@pytest.mark.parametrize(
    ("terms", "expected"),
    [
        ([("n1", 1), ("n2", 2), ("n1", 3)], "ok"),
        ([("n1", 1), ("n1", 1)], "ok"),
        ([("n1", 1), ("n2", 2), ("n2", 1)], "violated"),
        ([("n1", (1, "n1")), ("n2", (1, "n2"))], "ok"),
        ([], "unknown"),
    ],
)
def test_one_leader_per_term_compares_leaders_that_never_overlap(terms, expected):
    script = []
    for node, term in terms:
        script += [(node, {"role": "leader", "term": term}), (node, {"role": "follower"})]
    assert verdict(script, "one-leader-per-term", WithTerms) == expected


def test_receipt_of_an_unreported_event_is_not_ignored():
    events = [("n1", 1, None), ("n2", 2, ("n1", 1)), ("n3", 3, ("n1", 9))]
    script = [at(node, "Stamped", event=n, heard=heard, lamport=n) for node, n, heard in events]
    assert [verdict(script[:n], "clock-condition") for n in (2, 3)] == ["ok", "unknown"]


def test_vote_on_an_unknown_transaction_is_not_ignored():
    script = [at("n1", "Began", tx=1, participants=("n2",)), at("n2", "Voted", tx=1, yes=True)]
    script += [at(node, "Decided", tx=1, commit=True) for node in ("n1", "n2")]
    assert verdict(script, "atomic-commit") == "ok"
    assert verdict([*script, at("n2", "Voted", tx="1", yes=False)], "atomic-commit") == "unknown"


SESSIONS = ["read-your-writes", "monotonic-reads", "monotonic-writes", "writes-follow-reads"]


@pytest.mark.parametrize("name", SESSIONS)
@pytest.mark.parametrize(("stronger", "expected"), [([], "unknown"), (["causal"], "ok")])
def test_untested_session_guarantee_holds_only_beside_a_stronger_model(name, stronger, expected):
    write = Operation(0, "c1", 1, 2, "ok", "put", "k", "a", None)
    read = Operation(1, "c2", 3, 4, "ok", "get", "k", None, "a")
    found = sb.check_history(History.of([write, read]), "kv", consistency=[*stronger, name])
    calls = [
        {"at": "1s", "client": "c1", "put": ["k", "a"]},
        {"at": "2s", "client": "c2", "get": "k"},
    ]
    scenario = {"name": "x", "title": "X", "protocol": "raft", "nodes": 3, "duration": "3s"}
    scenario |= {"traffic": {"clients": 2, "calls": calls}, "checks": [*stronger, name]}
    for result in (found.results[name], dict(sb.run(scenario, trace=False).checks)[name]):
        assert (result.verdict, result.counts[name]) == (expected, 0)
