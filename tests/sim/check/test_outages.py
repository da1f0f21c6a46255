"""Which gaps are outages: each cause and each exemption, on both sides. Times are in µs."""

from typing import NamedTuple

import pytest

from splitbrain.sim.check.availability import ClientOperation
from splitbrain.sim.check.elections import Leadership
from splitbrain.sim.check.outages import count_in_flight, outages_of

END = 10_000


class Fault(NamedTuple):
    began_us: int
    ended_us: int | None = None
    acted: bool = True


def request(sent, done, kind="ok", client="c1"):
    return ClientOperation(client, "put", sent, done, kind)


def steady(first, last, takes=10, client="c1"):
    """A request every 100 µs. With the default latency, the threshold is 100 µs."""
    return [request(at, at + takes, client=client) for at in range(first, last, 100)]


BEFORE, AFTER = steady(0, 2000), steady(3000, 4000)


def outages(*requests, faults=(), elected=(), threshold=None, around=(*BEFORE, *AFTER)):
    tenures = [Leadership(1, "n1", at, END) for at in elected]
    found = outages_of([*around, *requests], END, threshold, faults, tenures)
    return [(gap.from_us, gap.to_us) for gap in found.windows]


def test_election_through_which_a_request_waits_is_an_outage_below_the_threshold():
    assert outages(request(2000, 2012), elected=[2005]) == [(2000, 2012)]
    assert outages(request(2000, 2012), elected=[2013]) == []


def test_election_that_delays_no_request_is_no_outage():
    assert outages(request(2000, 2010), elected=[2005]) == []


@pytest.mark.parametrize("fault", [Fault(1950), Fault(2005), Fault(1500, 2005)])
def test_fault_since_the_last_success_explains_a_delay(fault):
    assert outages(request(2000, 2016), faults=[fault]) == [(2000, 2016)]
    assert outages(request(2000, 2015), faults=[fault]) == []


@pytest.mark.parametrize("fault", [Fault(1500), Fault(2005, acted=False), Fault(2100)])
def test_other_faults_explain_no_delay(fault):
    assert outages(request(2000, 2050), faults=[fault]) == []


def test_failure_counts_only_after_its_cause():
    requests = request(2000, 2001, "fail"), request(2050, 2060)
    assert outages(*requests, faults=[Fault(1950)]) == [(2000, 2060)]
    assert outages(*requests, faults=[Fault(2055)]) == []


def test_fault_that_slows_every_request_is_no_outage():
    around = [*BEFORE, *steady(2000, 4000, takes=40)]
    assert outages(faults=[Fault(1950)], around=around) == []


def slow_phase(first, count, takes=400):
    """Requests that follow each other, and by default take four times the usual threshold."""
    return [request(at, at + takes) for at in range(first, first + count * takes, takes)]


@pytest.mark.parametrize(("slow_from", "fast_from"), [(0, 4000), (5000, 0)])
def test_fast_phase_does_not_turn_a_slow_one_into_outages(slow_from, fast_from):
    fast = steady(fast_from, fast_from + 5000)
    assert outages(*slow_phase(slow_from, 10), around=fast) == []


def test_few_slow_requests_are_no_phase():
    assert len(outages(*slow_phase(5000, 9))) == 9


def test_few_slow_requests_are_a_phase_if_they_are_alike_and_fill_a_leaders_term():
    term = [1990, 2990]
    first = request(2000, 2200)
    assert outages(first, request(2200, 2600), elected=term) == []
    assert outages(first, request(2200, 2601), elected=term) == [(2000, 2200), (2200, 2601)]
    assert outages(first, elected=term) == [(2000, 2200)]
    assert len(outages(first, request(2200, 2600), elected=term[:1])) == 2


def test_requests_that_wait_together_are_no_phase():
    backlog = [request(5000 + number, 6000, client=f"c{number}") for number in range(20)]
    assert outages(*backlog) == [(5000, 6000)]


def test_requests_that_each_meet_a_fault_are_no_phase():
    faults = [Fault(at + 1, at + 390) for at in range(5000, 9000, 400)]
    assert len(outages(*slow_phase(5000, 10), faults=faults)) == 10


@pytest.mark.parametrize("fault", [Fault(4900), Fault(4900, 9100)])
def test_fault_that_stalls_a_working_service_causes_outages_whether_or_not_it_ends(fault):
    assert len(outages(*slow_phase(5000, 10), faults=[fault])) == 10


@pytest.mark.parametrize("fault", [Fault(4800), Fault(4800, 9100)])
def test_leader_that_is_elected_during_a_fault_has_a_pace_of_its_own(fault):
    assert outages(*slow_phase(5000, 10), faults=[fault], elected=[4900]) == []


def test_slow_requests_are_those_that_only_their_phase_keeps_from_being_stalls():
    phase = [*slow_phase(4000, 10, takes=200), *slow_phase(8500, 5, takes=200)]
    stall = request(6000, 8001)
    found = outages_of([*BEFORE, request(2000, 2500), *AFTER, *phase, stall], END, None, [], [])
    assert found.slow_requests == tuple(phase)


def test_one_quick_request_shows_that_the_service_is_no_slower():
    requests = *slow_phase(4000, 6), request(6400, 6420), *slow_phase(6500, 6)
    assert len(outages(*requests)) == 12


def test_slow_phase_may_contain_a_still_slower_one():
    requests = *slow_phase(4000, 30, takes=30), *slow_phase(5000, 10)
    assert outages(*requests) == []


def test_slow_phase_has_outages_by_its_own_latency():
    before, after = slow_phase(4000, 10, takes=200), slow_phase(8500, 5, takes=200)
    assert outages(*before, request(6000, 8000), *after) == []
    assert outages(*before, request(6000, 8001), *after) == [(6000, 8001)]
    assert outages(*before, request(6000, 6300), *after, faults=[Fault(6100)]) == []
    assert outages(*before, request(6000, 6301), *after, faults=[Fault(6100)]) == [(6000, 6301)]


def test_failures_count_in_a_slow_phase_as_elsewhere():
    failures = [request(at, at + 1, "fail") for at in (8000, 8100, 8200)]
    assert outages(*slow_phase(4000, 10), *failures, request(8300, 8700)) == [(8000, 8700)]


def test_client_that_backs_off_opens_no_second_outage():
    backing_off = [request(2010, 2950, client="c2"), request(2020, 2960, client="c3")]
    served = request(2000, 2500), request(2700, 2710), request(2900, 2910)
    assert outages(*served, *backing_off, faults=[Fault(1950, 2450)]) == [(2000, 2500)]


def test_fault_explains_only_one_outage():
    requests = request(2000, 2500), request(2500, 2550)
    assert outages(*requests, faults=[Fault(2005, 2450)]) == [(2000, 2500)]


def test_request_that_waits_while_another_client_is_served_at_once_is_no_outage():
    requests = request(2000, 2900, client="c2"), request(2300, 2310)
    assert outages(*requests, faults=[Fault(1950)]) == []
    assert outages(*requests, faults=[Fault(1950, 2250)]) == [(2000, 2310)]


def test_repair_before_a_failure_does_not_make_it_everyones_outage():
    requests = request(2010, 2015, "fail", "c2"), request(2000, 2004, "fail"), request(2020, 2030)
    assert outages(*requests, faults=[Fault(1500, 2005)]) == []


def test_several_clients_show_an_outage_unless_they_were_failing_before():
    stuck = [request(2000, 2900, "fail", client) for client in ("c2", "c3")]
    earlier = [request(1500, 1600, "fail", client) for client in ("c2", "c3")]
    assert outages(*stuck, request(2300, 2310)) == [(2000, 2310)]
    assert outages(*earlier, *stuck, request(2300, 2310)) == []


def test_stall_without_a_cause_must_exceed_the_threshold():
    assert outages(request(2000, 2101)) == [(2000, 2101)]
    assert outages(request(2000, 2100)) == []


def test_single_slow_request_must_stand_out_from_a_heavy_tail():
    around = [*BEFORE, *steady(4000, 4500, takes=60)]
    assert outages(request(2000, 2500), around=around) == []
    assert outages(request(2000, 2700), around=around) == [(2000, 2700)]
    two = request(2000, 2500), request(2100, 2510, client="c2")
    assert outages(*two, around=around) == [(2000, 2500)]


def test_quick_failures_without_a_cause_count_from_the_third():
    failures = [request(at, at + 1, "fail") for at in (2000, 2200, 2400)]
    assert outages(*failures) == [(2000, 3010)]
    assert outages(*failures[:2]) == []


def test_start_up_is_an_outage_only_with_a_fault_or_a_given_threshold():
    first = request(0, 2900)
    assert outages(first, elected=[2800], around=AFTER) == []
    assert outages(first, faults=[Fault(0, 2800)], around=AFTER) == [(0, 2900)]
    assert outages(first, threshold=500, around=AFTER) == [(0, 2900)]


@pytest.mark.parametrize("fault", [Fault(0), Fault(100), Fault(0, 3500)])
def test_fault_in_force_does_not_make_the_first_election_an_outage(fault):
    first = request(50, 2900)
    assert outages(first, faults=[fault], elected=[2800], around=AFTER) == []
    assert outages(first, faults=[fault], elected=[0, 2800], around=AFTER) == [(50, 2900)]


def test_fault_from_the_start_prolongs_start_up_only_by_a_stall():
    assert outages(request(2850, 2900), faults=[Fault(0)], around=AFTER) == []
    assert outages(request(2850, 2900), faults=[Fault(10)], around=AFTER) == [(2850, 2900)]
    assert outages(request(2000, 2900), faults=[Fault(0)], around=AFTER) == [(2000, 2900)]


def test_heal_does_not_explain_the_failure_of_a_client_that_was_failing_before():
    requests = request(2000, 2200, "fail", "c2"), request(2060, 2070, client="c2")
    partition = [Fault(1000, 2050)]
    assert outages(*requests, faults=partition) == [(2000, 2070)]
    assert outages(request(1500, 1700, "fail", "c2"), *requests, faults=partition) == []


def test_start_up_that_never_ends_is_an_outage():
    assert outages(request(50, None, "open"), around=()) == [(50, END)]


def test_given_threshold_overrides_the_causes():
    assert outages(request(2000, 2400), elected=[2300], threshold=500) == []


@pytest.mark.parametrize(
    ("sent", "faults", "in_flight"),
    [(END - 50, [], 1), (END - 50, [Fault(END - 60)], 0), (500, [], 0)],
    ids=["just sent", "in an outage", "stuck while others succeed"],
)
def test_open_request_is_in_flight_unless_it_waits_in_an_outage(sent, faults, in_flight):
    operations = [*steady(0, END - 100), request(sent, None, "open", "c2")]
    found = outages_of(operations, END, None, faults, ())
    assert count_in_flight(operations, END, found) == in_flight


@pytest.mark.parametrize(("waited", "in_flight"), [(500, 1), (600, 0)])
def test_open_request_is_in_flight_while_others_have_succeeded_after_as_long(waited, in_flight):
    retried = request(1000, 1510, client="c2")
    operations = [*steady(0, END), retried, request(END - waited, None, "open", "c2")]
    found = outages_of(operations, END, None, (), ())
    assert count_in_flight(operations, END, found) == in_flight
