"""The rules that decide which failures are an outage, whose it is, and where it is listed."""

import inspect
from dataclasses import replace
from textwrap import indent

import pytest

from splitbrain.report.run_timeline import outages as outages_module
from splitbrain.report.run_timeline import stored_timeline
from splitbrain.report.run_timeline.record import record_run
from tests.report.rules.scripts import Began, at, call, lines, page, play

pytestmark = pytest.mark.moderate

STEADY = call(0, "n1", every="40ms", times=25)


def serve(*calls, steps=(), **scenario):
    """Run some calls. More than 100 ms without a success is an outage."""
    return play(*steps, workload=list(calls), unavailable_after="100ms", **scenario)


def outages(*calls, **scenario):
    return lines(serve(*calls, **scenario), "outage")


def failure(ms, node, takes, operation="Put"):
    return call(ms, node, operation, takes=takes, outcome="fail")


def test_worked_case_is_what_the_timeline_says():
    calls = [call(0, "c1", every="40ms", times=15), failure(200, "c2", takes=200), call(510, "c2")]
    calls += [call(600, client, takes=300) for client in ("c1", "c2")]
    run = serve(*calls, nodes=["n1", "c1", "c2"], faults=[{"at": "610ms", "crash": "n1"}])
    assert f"::\n\n{indent(str(run.timeline), '  ')}\n\n" in inspect.getdoc(outages_module)


@pytest.mark.parametrize(
    ("others", "expected"),
    [
        ([call(250, "n1"), call(300, "n1")], ["200 no request at n2 succeeds for 200ms"]),
        ([call(200.001, "n1"), call(299, "n1")], ["200 no request at n2 succeeds for 200ms"]),
        ([call(299, "n1")], []),
        ([call(200, "n1"), call(299, "n1")], []),
        ([call(299, "n1"), call(399, "n1")], []),
    ],
    ids=["two", "just after its start", "one", "one began no later", "one ended no earlier"],
)
def test_outage_is_a_clients_own_only_if_two_later_requests_overtook_it(others, expected):
    assert outages(failure(200, "n2", takes=200), *others) == expected


def test_slow_success_is_no_outage_of_its_client():
    assert outages(STEADY, call(200, "n2", takes=300), failure(900, "n3", takes=1)) == []


def test_type_has_an_outage_from_its_third_failure_on_and_claims_the_failures():
    reads = [failure(ms, "n2", takes=150, operation="Get") for ms in (200, 350, 500)]
    assert outages(STEADY, *reads) == ["200 no Get succeeds until the end"]
    assert outages(STEADY, *reads[:2]) == ["200 no request at n2 succeeds for 300ms"]


def test_type_that_succeeds_again_leaves_its_failures_to_the_client():
    reads = [failure(ms, "n2", takes=150, operation="Get") for ms in (200, 350, 500)]
    successes = [call(10, "n2", "Get"), call(650, "n2", "Get", takes=10)]
    assert outages(STEADY, *reads, *successes) == ["200 no request at n2 succeeds for 460ms"]


def test_type_that_succeeded_only_before_its_failures_has_a_lasting_outage():
    earlier = [call(10, "n2", "Get"), call(50, "n2", "Get")]
    reads = [failure(ms, "n2", takes=150, operation="Get") for ms in (200, 350, 500)]
    assert outages(STEADY, *earlier, *reads) == ["200 no Get succeeds until the end"]


def test_request_that_is_pending_at_the_end_is_an_outage_until_the_end():
    assert outages(STEADY, call(200, "n2", takes=None)) == [
        "200 no request at n2 succeeds until the end"
    ]


def test_failure_that_is_no_longer_than_the_threshold_is_no_outage_if_the_client_then_idles():
    assert outages(STEADY, failure(200, "n2", takes=100), call(800, "n2")) == []
    assert outages(STEADY, failure(200, "n2", takes=101), call(800, "n2")) == [
        "200 no request at n2 succeeds for 101ms"
    ]


@pytest.mark.parametrize(
    ("second_ms", "expected"),
    [
        (450, "200 no request at n2 succeeds for 401ms"),
        (451, "200 2 requests in a row at n2 do not succeed, within 401ms"),
    ],
)
def test_failures_are_counted_if_the_client_idled_longer_than_the_threshold(second_ms, expected):
    failures = [failure(200, "n2", takes=150), failure(second_ms, "n2", takes=150)]
    assert outages(STEADY, *failures, call(second_ms + 150, "n2")) == [expected]


def test_client_is_not_idle_while_an_earlier_request_is_pending():
    failures = [failure(200, "n2", 400), failure(210, "n2", 10), failure(500, "n2", 100)]
    assert outages(STEADY, *failures, call(600, "n2")) == [
        "200 no request at n2 succeeds for 401ms"
    ]


def test_failures_amid_successes_are_routine_if_there_are_transactions():
    steps = [at(ms, "n1", Began(ms, ("n2",))) for ms in range(1, 13)]
    assert outages(STEADY, failure(200, "n2", takes=200), steps=steps) == []


@pytest.mark.parametrize(
    ("transactions", "expected"), [(1, []), (11, []), (12, ["200 no request succeeds for 300ms"])]
)
def test_outage_is_left_out_if_each_transaction_has_its_own_line(transactions, expected):
    steps = [at(ms, "n1", Began(ms, ("n2",))) for ms in range(1, transactions + 1)]
    assert outages(call(10, "n1"), call(200, "n1", takes=300), steps=steps) == expected


def test_administrative_operation_has_no_outage():
    assert outages(call(10, "n1"), call(200, "n1", "TakeSnapshot", takes=300)) == []


@pytest.mark.parametrize(
    ("waiting", "clients", "where"),
    [(1, 1, ""), (1, 2, " at n1"), (2, 2, ""), (3, 5, " at n1–n3"), (4, 5, "")],
)
def test_outage_names_up_to_three_waiting_clients_if_others_did_not_ask(waiting, clients, where):
    earlier = [call(10, f"n{number + 1}") for number in range(clients)]
    delayed = [call(200, f"n{number + 1}", takes=300) for number in range(waiting)]
    assert outages(*earlier, *delayed, nodes=5) == [f"200 no request{where} succeeds for 300ms"]


@pytest.mark.parametrize(("takes", "note"), [(198, ", but mostly none is pending"), (199, "")])
def test_outage_says_if_nothing_was_pending_for_more_than_half_of_it(takes, note):
    calls = [call(10, "n1"), failure(200, "n1", takes), call(599, "n1")]
    assert outages(*calls) == [f"200 no request succeeds for 400ms{note}"]


@pytest.mark.parametrize(
    ("takes", "note"), [(399, ", but none is pending in the last 201ms"), (400, "")]
)
def test_open_outage_says_if_nothing_was_asked_in_more_than_its_last_third(takes, note):
    assert outages(call(10, "n1"), failure(400, "n1", takes)) == [
        f"400 no request succeeds until the end{note}"
    ]


def test_open_outage_is_not_called_mostly_idle():
    calls = [call(10, "n1"), failure(200, "n1", takes=1), call(900, "n1", takes=None)]
    assert outages(*calls) == ["200 no request succeeds until the end"]


@pytest.mark.parametrize(
    ("crash_ms", "listed_ms"), [(199, 200), (200, 200), (249, 249), (250, 200)]
)
def test_outage_is_listed_after_a_fault_in_its_first_tenth(crash_ms, listed_ms):
    faults = [{"at": f"{crash_ms}ms", "crash": "n3"}]
    assert outages(call(10, "n1"), call(200, "n1", takes=500), faults=faults) == [
        f"{listed_ms} no request succeeds for 500ms"
    ]


@pytest.mark.parametrize(("crash_ms", "listed_ms"), [(300, 300), (301, 200)])
def test_outage_that_has_exceeded_the_threshold_is_not_moved_to_a_later_fault(crash_ms, listed_ms):
    faults = [{"at": f"{crash_ms}ms", "crash": "n3"}]
    calls = [call(10, "n1"), call(200, "n1", takes=2000)]
    assert outages(*calls, faults=faults, duration="3s") == [
        f"{listed_ms} no request succeeds for 2s"
    ]


@pytest.mark.parametrize(("served_ms", "listed_ms"), [(170, 200), (190, 240)])
def test_outage_stays_with_an_earlier_fault_unless_a_request_succeeded_after_it(
    served_ms, listed_ms
):
    faults = [{"at": "180ms", "crash": "n2"}, {"at": "240ms", "crash": "n3"}]
    calls = [call(served_ms, "n1"), call(200, "n1", takes=500)]
    assert outages(*calls, faults=faults) == [f"{listed_ms} no request succeeds for 500ms"]


def test_first_tenth_is_that_of_a_partial_outage_and_not_of_the_idle_time_after_it():
    calls = [STEADY, failure(200, "n2", takes=200), call(900, "n2")]
    assert outages(*calls, faults=[{"at": "230ms", "crash": "n3"}]) == [
        "200 no request at n2 succeeds for 200ms"
    ]


def test_wait_for_the_first_success_is_start_up_unless_a_fault_precedes_that_success():
    calls = [call(0, "n1", takes=300), call(400, "n1")]
    late_crash = {"at": "900ms", "crash": "n2"}
    assert outages(*calls) == []
    assert outages(*calls, faults=[{"at": "301ms", "crash": "n3"}]) == []
    assert outages(*calls, faults=[{"at": "300ms", "crash": "n3"}, late_crash]) == [
        "0 no request succeeds for 300ms"
    ]


def test_service_that_never_succeeds_has_an_outage_from_its_first_request():
    assert outages(call(50, "n1", takes=None)) == ["50 no request succeeds until the end"]


def test_window_of_the_metric_is_left_out_if_a_partial_outage_accounts_for_it():
    # Nothing at all succeeds from 301 ms to 800 ms, but only because n1 does not ask.
    others = [call(250, "n1"), call(300, "n1"), call(799, "n1")]
    assert outages(failure(200, "n2", takes=700), *others) == [
        "200 no request at n2 succeeds for 700ms"
    ]


@pytest.mark.parametrize(("extended_ms", "count"), [(200, 0), (201, 1)])
def test_gap_under_the_light_load_of_an_extended_run_is_no_outage(extended_ms, count):
    record = record_run(serve(call(10, "n1"), call(200, "n1", takes=300)))
    record.untraced.extended_us = extended_ms * 1000
    entries = stored_timeline(replace(record, known={}), None).entries
    assert [entry.kind for entry in entries].count("outage") == count


def test_outages_that_ended_share_a_line_and_the_open_one_has_its_own():
    calls = [call(200, "n1", takes=150), call(400, "n1", takes=200), call(700, "n1", takes=None)]
    assert outages(call(10, "n1"), *calls) == [
        "200–400 no request succeeds for 150ms to 200ms (2 times)",
        "700 no request succeeds until the end",
    ]


def test_outages_are_called_mostly_idle_only_if_each_is():
    idle = [failure(100, "n1", takes=1), call(299, "n1")]
    assert outages(call(10, "n1"), *idle, call(400, "n1", takes=200)) == [
        "100–400 no request succeeds for 200ms (2 times)"
    ]


@pytest.mark.parametrize(("clients", "where"), [(3, "n2–n4"), (4, "4 clients")])
def test_summary_of_partial_outages_names_up_to_three_clients(clients, where):
    failures = [failure(200, f"n{number + 2}", takes=200) for number in range(clients)]
    assert outages(STEADY, *failures, nodes=5) == [
        f"200 some requests at {where} stop succeeding for 200ms, while others succeed"
    ]


def test_summary_of_partial_outages_names_no_client_if_one_is_that_of_a_type():
    reads = [failure(ms, "n1", takes=150, operation="Get") for ms in (200, 350, 500)]
    assert outages(STEADY, *reads, failure(200, "n2", 200), failure(200, "n3", 200)) == [
        "200 some requests stop succeeding for 200ms, or until the end, while others succeed"
    ]


def test_page_has_outages_only_if_there_are_too_many_operations_to_list():
    last = failure(400, "n1", takes=200)
    assert page(serve(call(0, "n1", every="2ms", times=99), last), "outage") == []
    assert page(serve(call(0, "n1", every="2ms", times=100), last), "outage") == [
        "400 no request succeeds"
    ]


def test_failure_that_takes_no_time_after_an_idle_period_is_counted():
    failures = [failure(200, "n2", takes=150), failure(600, "n2", takes=0)]
    assert outages(STEADY, *failures) == [
        "200 2 requests in a row at n2 do not succeed, within 400ms"
    ]


def test_failures_that_a_type_has_claimed_do_not_keep_their_client_busy():
    reads = [failure(ms, "n2", takes=150, operation="Get") for ms in (200, 350, 500)]
    writes = [failure(300, "n2", takes=150), failure(560, "n2", takes=90), call(650, "n2")]
    assert outages(STEADY, *reads, *writes, faults=[{"at": "280ms", "crash": "n3"}]) == [
        "200 no Get succeeds until the end",
        "300 2 requests in a row at n2 do not succeed, within 350ms",
    ]


def test_outage_is_not_listed_after_a_repair():
    faults = [{"at": "100ms", "until": "210ms", "crash": "n3"}]
    assert outages(call(10, "n1"), call(200, "n1", takes=500), faults=faults) == [
        "200 no request succeeds for 500ms"
    ]


MANY = call(0, "n1", every="1ms", times=101)  # too many for a page to list


def test_page_does_not_foretell_how_an_outage_goes_on():
    calls = [failure(200, "n2", takes=150), failure(500, "n2", takes=150)]
    assert page(serve(MANY, STEADY, *calls), "outage") == [
        "200 no request at n2 succeeds",
        "650 2 requests in a row at n2 do not succeed, within 450ms",
    ]


@pytest.mark.parametrize(
    ("others", "node", "where"),
    [([], "n1", ""), ([STEADY], "n2", " at n2")],
    ids=["all", "partial"],
)
def test_page_keeps_an_outage_that_still_lasts_apart_from_an_earlier_one(others, node, where):
    calls = [failure(200, node, 149), call(349, node), failure(600, node, 199), call(799, node)]
    assert page(serve(MANY, *others, *calls), "outage")[2] == (
        f"600 no request{where} succeeds for 150ms; no request{where} succeeds"
    )


@pytest.mark.parametrize(("count", "listed"), [(100, True), (101, False)])
def test_page_lists_up_to_a_hundred_operations(count, listed):
    assert bool(page(serve(call(0, "n1", every="2ms", times=count)), "operation")) is listed


def test_ended_and_open_outages_share_one_clause_if_they_share_a_line():
    run = serve(MANY, call(200, "n1", takes=150), call(700, "n1", takes=None))
    assert lines(run, max_lines=1) == [
        "200–700 no request succeeds for 150ms, or until the end (2 times)"
    ]
