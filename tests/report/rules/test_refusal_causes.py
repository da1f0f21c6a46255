"""The rules of Raft and of locking by which a refusal is explained, if one of them holds."""

import pytest

from splitbrain.protocols.canonical import to_json_key
from splitbrain.report.diagnosis.refusals import find_refusals
from tests.report.rules.traces import event, trace_of

pytestmark = pytest.mark.moderate

REFUSAL = {"send": "n2", "value": {"term": 2, "granted": False}}


def explain(request, effect=REFUSAL, **fields):
    """Explain the step in which n1, with some fields, answers a request of n2."""
    step = event(10, "n1", "message", src="n2", value=request, effects=[effect])
    _, *lines = trace_of(step)
    found = find_refusals([{"id": 0, **step}], lines, lambda: {"n1": {"fields": fields}})
    kind = "refused-append" if "prev_log_term" in request else "refused-vote"
    assert all(cause.kind in (kind, "no-vote") for cause in found.values())
    return [cause.text for cause in found.values()]


def entries(*terms):
    return [{"term": term} for term in terms]


LOG = {"first": 5, "entries": entries(1, 2)}  # the entries 5 and 6


def vote_request(term=2, last_log_index=6, last_log_term=2):
    return {"term": term, "last_log_index": last_log_index, "last_log_term": last_log_term}


@pytest.mark.parametrize(
    ("request_", "fields", "expected"),
    [
        (vote_request(term=1), {}, ["term 1 is over"]),
        (vote_request(), {}, []),
        (vote_request(), {"voted_for": "n3"}, ["already voted for n3"]),
        (vote_request(), {"voted_for": "n1"}, ["already voted for itself"]),
        (vote_request(), {"voted_for": "n2"}, []),
        (vote_request(term=3), {"voted_for": "n3"}, []),
        (vote_request(last_log_index=5), {}, ["n2's log is behind"]),
        (vote_request(last_log_index=9, last_log_term=1), {}, ["n2's log is behind"]),
        (vote_request(last_log_index=1, last_log_term=3), {}, []),
        (vote_request(last_log_index=1), {"log": entries(0, 1, 2)}, ["n2's log is behind"]),
        (vote_request(last_log_index=2), {"log": entries(0, 1, 2)}, []),
        (vote_request(last_log_index=0), {"log": entries(1, 2)}, []),
        (vote_request(last_log_term=1), {"log": entries(1, 2)}, ["n2's log is behind"]),
    ],
)
def test_refused_vote_has_the_first_rule_of_figure_2_that_holds(request_, fields, expected):
    assert explain(request_, **{"term": 2, "log": LOG} | fields) == expected


@pytest.mark.parametrize(
    ("log", "index", "term", "expected"),
    [
        (LOG, 7, 2, ["has no entry 7"]),
        (LOG, 6, 2, []),
        (LOG, 6, 1, ["entry 6 has term 2, not 1"]),
        (LOG, 5, 2, ["entry 5 has term 1, not 2"]),
        (LOG, 4, 1, []),
        (entries(0, 1), 1, 2, ["entry 1 has term 1, not 2"]),
        (entries(1, 1), 9, 2, []),
    ],
)
def test_refused_append_names_the_entry_if_its_index_is_known(log, index, term, expected):
    request = {"term": 2, "prev_log_index": index, "prev_log_term": term}
    assert explain(request, current_term=2, log=log) == expected


@pytest.mark.parametrize(
    ("request_", "effect"),
    [
        (vote_request(term=1), REFUSAL | {"send": "n3"}),
        (vote_request(term=1), REFUSAL | {"value": False}),
        (vote_request(term=1), REFUSAL | {"value": {"granted": True}}),
        (vote_request(term=1), REFUSAL | {"value": {"granted": False, "pre_vote": False}}),
        (vote_request(term=1), {"observe": {"$": "Voted", "yes": True}}),
        ({"term": 1}, REFUSAL),
    ],
    ids=["to another node", "no object", "granted", "two flags", "yes vote", "no Raft request"],
)
def test_step_that_is_no_clear_refusal_gets_no_rule(request_, effect):
    assert explain(request_, effect, term=2, log=LOG) == []


@pytest.mark.parametrize(
    ("work", "holder", "shared", "exclusive", "key"),
    [
        ({"write": {"y": 1, "x": 1}}, 1, ["x", "y"], [], "x"),
        ({"add": {"x": 1}}, 1, [], ["x"], "x"),
        ({"read": ["x"]}, 1, [], ["x"], "x"),
        ({"read": ["x"]}, 1, ["x"], [], None),
        ({"write": {"x": 1}}, 2, [], ["x"], None),
    ],
    ids=["write", "add", "read", "shared read", "its own lock"],
)
def test_no_vote_names_a_conflicting_lock_of_another_transaction(
    work, holder, shared, exclusive, key
):
    request = {"tx": ["n2", 2], "work": {"write": {}, "add": {}, "read": []} | work}
    held = {to_json_key(("n2", 0)): [["z"], []], to_json_key(("n2", holder)): [shared, exclusive]}
    found = explain(request, {"observe": {"$": "Voted", "yes": False}}, locks={"held": held})
    assert found == ([f"n2.1 holds the lock on {key}"] if key else [])
