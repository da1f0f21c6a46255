"""The checks and metrics of failure detectors, against the definitions in two papers.

Chandra and Toueg, JACM 43(2), 1996, §2.3 define completeness and accuracy on infinite runs. Here a
node is correct if it is up at the end, and "eventually" means from a deadline until the end. Chen,
Toueg and Aguilera, IEEE Trans. Computers 51(5), 2002, §2 define the quality of service.

Both papers let every process monitor every other. Where the topology does not, the properties are
those of the pairs that it connects, and a crashed node must still be suspected by somebody.
"""

from itertools import groupby, pairwise, takewhile
from statistics import fmean

import pytest

from tests.oracles.comparison import (
    Finding,
    assert_dates,
    assert_figures,
    assert_verdicts,
    seed_ranges,
)
from tests.oracles.detector_runs import DetectorRun, generate, generate_gossip, mistakes
from tests.oracles.runs import NEVER


@pytest.fixture(scope="module", params=seed_ranges(sample=24, ci=200, rare=[842]))
def runs(request):
    experiments = [*map(generate, request.param), *map(generate_gossip, request.param[::7])]
    return list(map(DetectorRun, experiments))


# -- Chandra and Toueg -------------------------------------------------------------------------


def permanent_output(run, pair, suspected, deadline):
    """Judge that a monitor has one output from the deadline until the end."""
    if deadline > run.end:
        return Finding(owed=1)
    wrong = run.first_output(pair, not suspected, deadline)
    return Finding(held=1) if wrong is None else Finding([wrong])


def suspects_in_time(run, pair, deadline):
    """Judge a suspicion by its deadline. A monitor that was paused meanwhile gets a new bound."""
    finding, bound = permanent_output(run, pair, True, deadline), run.experiment.bound
    pauses = [pause for pause in run.pauses[pair[0]] if pause[1] > deadline - bound]
    if finding.held or not pauses or pauses[0][0] > deadline:
        return finding
    deadline = pauses[0][1] + bound
    for paused, resumed in pauses[1:]:  # these only stop the clock
        if paused <= deadline:
            deadline += resumed - paused
    finding = permanent_output(run, pair, True, deadline)
    return finding


def completeness(run, stable_from=0):
    """Eventually every process that crashes is permanently suspected by every correct process."""
    finding, bound = Finding(), run.experiment.bound
    for target in run.crashed:
        since = max(stable_from, run.downtimes[target][-1][0])
        for monitor in run.correct_monitors(target):
            restarts = [recovery for _, recovery in run.downtimes[monitor]]
            deadline = max([since, *restarts]) + bound
            finding += suspects_in_time(run, (monitor, target), deadline)
        if run.correct and not run.correct_monitors(target):
            # Its monitors are gone, and with them every suspicion of it.
            deadline = max(since + bound, last_crash_of_a_monitor(run, target))
            finding += Finding([deadline]) if deadline <= run.end else Finding(owed=1)
    return finding


def last_crash_of_a_monitor(run, target):
    return max(run.downtimes[monitor][-1][0] for monitor, other in run.states if other == target)


def eventual_accuracy(run):
    """There is a time after which correct processes are not suspected by any correct process."""
    finding, deadline = Finding(), run.stable_from + run.experiment.bound
    for target in run.correct:
        for monitor in run.correct_monitors(target):
            finding += permanent_output(run, (monitor, target), False, deadline)
    return finding


def eventual_perfection(run):
    return completeness(run, run.stable_from) + eventual_accuracy(run)


def strong_accuracy(run):
    """No process is suspected before it crashes.

    A suspicion may outlast a boot, but its withdrawal is then owed. Another crash excuses it,
    provided that the detector has withdrawn one that lasted as long.
    """
    finding = Finding([start for start, _ in mistakes(run)])
    withdrawn, never_trusted = [0], []
    for states in run.states.values():
        lasting = [state for state in states if state.end > state.start]
        for both_up, group in groupby(lasting, lambda state: state.both_up):
            period = list(group)
            if both_up and not all(state.suspected for state in period):
                finding += Finding(held=1)
                trusted = next(state.start for state in period if not state.suspected)
                withdrawn.append(trusted - period[0].start)
            elif both_up:
                never_trusted.append((period[0].start, period[-1].end))
    owed = sum(end == run.end or end - start > max(withdrawn) for start, end in never_trusted)
    return finding + Finding(owed=owed)


# -- Time bounds throughout a run ----------------------------------------------------------------


def network_faults(run, pair):
    """Return the periods of the network faults on any path between the nodes of a pair."""
    faults = [fault for fault in run.felt_faults if fault.kind not in ("crash", "pause")]
    experiment = run.experiment
    if experiment.scenario["protocol"] == "heartbeat" and not experiment.is_routed:
        faults = [fault for fault in faults if is_on_link(fault, pair)]
    return [(fault.start, fault.end or fault.start) for fault in faults]


def is_on_link(fault, pair):
    return fault.node in pair and (fault.kind != "one-way" or fault.other in pair)


def disturbances(run, pair):
    """Return the periods in which a pair cannot be expected to communicate in time."""
    monitor, target = pair
    return [
        *network_faults(run, pair),
        *run.pauses[monitor],
        *run.pauses[target],
        *run.downtimes[monitor],
    ]


def unmonitored_crashes(run):
    """Judge the crashed nodes that nobody can suspect, because their monitors have crashed too."""
    finding, bound = Finding(), run.experiment.bound
    for target in run.crashed:
        if run.correct and not run.correct_monitors(target):
            since = max(run.downtimes[target][-1][0], last_crash_of_a_monitor(run, target))
            excuses = [(0, since)]
            for pair in run.states:
                excuses += network_faults(run, pair) if pair[1] == target else []
            instants = [until + bound for _, until in excuses]
            due = min(
                time
                for time in instants
                if not any(begin <= time < until + bound for begin, until in excuses)
            )
            finding += Finding([due] if due < run.end else [])
    return finding


def timely_output(run, pair, suspected, excuses, bound, tolerated):
    """Judge that a monitor has an output whenever no excuse has applied for the last `bound`.

    A wrong output is tolerated if it is shorter than `tolerated`. It can only begin to count when
    the output changes or an excuse expires, so it suffices to look at those instants.
    """

    def is_required(start, end):
        excused = any(begin < end and start < until + bound for begin, until in excuses)
        return end <= run.end and not excused

    instants = {until + bound for _, until in excuses} | {one.start for one in run.states[pair]}
    finding = Finding()
    for start in sorted(instants):
        if not is_required(start, start + 1):
            continue
        is_wrong = run.first_output(pair, not suspected, start) == start
        if is_wrong and tolerated:
            corrected = run.first_output(pair, suspected, start + 1) or run.end
            is_wrong = corrected - start >= tolerated and is_required(start, start + tolerated)
        finding += Finding([start]) if is_wrong else Finding(held=1)
    return finding


def timely_detection(run):
    """Between faults, a node that is down is suspected and one that is up is trusted."""
    detection, trust, settings = Finding(), Finding(), run.experiment
    for pair in run.states:
        down = run.downtimes[pair[1]]
        edges = [0, *(time for period in down for time in period), NEVER]
        up = list(zip(edges[::2], edges[1::2], strict=True))
        others = disturbances(run, pair)
        detection += timely_output(run, pair, True, [*up, *others], settings.bound, 0)
        excuses = [(0, 0), *down, *others]
        trust += timely_output(
            run, pair, False, excuses, settings.trust_bound, settings.max_mistake
        )
        last = run.states[pair][-1]
        if last.monitor_up and last.suspected and last.target_up:
            is_excused = any(run.end <= until + settings.trust_bound for _, until in excuses)
            trust += Finding(owed=int(is_excused))
        elif last.monitor_up and not (last.suspected or last.target_up):
            detection += Finding(owed=1)  # or violated, which takes precedence
    # A run need not outlast the bound of every crash that it has detected: only one, if any.
    is_undetected = not detection.held and any(map(run.correct_monitors, run.crashed))
    return detection + trust + unmonitored_crashes(run) + Finding(owed=int(is_undetected))


PROPERTIES = {
    "strong-completeness": completeness,
    "eventual-strong-accuracy": eventual_accuracy,
    "eventually-perfect": eventual_perfection,
    "strong-accuracy": strong_accuracy,
    "timely-detection": timely_detection,
}


@pytest.mark.parametrize("check", PROPERTIES)
def test_detector_check_gives_the_verdict_of_its_definition(runs, check):
    assert_verdicts(runs, check, PROPERTIES[check])


@pytest.mark.parametrize("check", PROPERTIES)
def test_detector_check_dates_a_violation_when_the_output_is_first_wrong(runs, check):
    assert_dates(runs, check, PROPERTIES[check])


# -- Chen, Toueg and Aguilera --------------------------------------------------------------------


def time_up_together(run, *, only_trusted=False):
    states = [state for states in run.states.values() for state in states if state.both_up]
    return sum(one.end - one.start for one in states if not (only_trusted and one.suspected))


def crashes(run):
    """Yield, for each crash and each monitor that was up, its states while the target was down."""
    for states in run.states.values():
        for index, (before, state) in enumerate(pairwise(states), 1):
            if before.both_up and not state.target_up:
                yield list(takewhile(lambda one: not one.target_up, states[index:]))


def until_monitor_crashes(states):
    return list(takewhile(lambda state: state.monitor_up, states))


def detection_times(run):
    """Return T_D for each crash and monitor: the time until the suspicion that is not withdrawn."""
    times = []
    for states in map(until_monitor_crashes, crashes(run)):
        if last_suspicion := list(takewhile(lambda state: state.suspected, reversed(states))):
            times.append(last_suspicion[-1].start - states[0].start)
    return times


def missed_crashes(run):
    """Count the correct monitors that trust a crashed node, and such nodes that have none left."""
    missed = 0
    for target in run.crashed:
        monitors = run.correct_monitors(target)
        missed += sum(not run.states[monitor, target][-1].suspected for monitor in monitors)
        if run.correct and not monitors:
            missed += 1
    return missed


def interrupted_detections(run):
    """Count the crashes that a monitor did not yet suspect when it crashed itself.

    A crash that it still does not suspect at the end counts as missed instead.
    """
    count = 0
    for states in crashes(run):
        watched, last = until_monitor_crashes(states), states[-1]
        is_missed = last.end == run.end and last.monitor_up and not last.suspected
        count += watched != states and not watched[-1].suspected and not is_missed
    return count


def mean(values):
    return fmean(values) if values else None


def estimate(run, name):
    return run.qos[name] and run.qos[name]["value"]


def test_qos_counts_the_suspicions_of_live_nodes_as_mistakes(runs):
    assert_figures(runs, lambda run: len(mistakes(run)), lambda run: run.qos["mistakes"])


def test_false_suspicions_add_up_to_the_mistakes(runs):
    def reported(run):
        return sum(node["times"] for node in run.metrics["false-suspicions"].values())

    assert_figures(runs, lambda run: len(mistakes(run)), reported)


def test_mistake_duration_is_the_mean_length_of_a_mistake(runs):
    def oracle(run):
        return mean([end - start for start, end in mistakes(run)])

    assert_figures(runs, oracle, lambda run: estimate(run, "t_m"))


def test_mistake_recurrence_time_is_the_observed_time_per_mistake(runs):
    def oracle(run):
        return time_up_together(run) / len(mistakes(run))

    with_mistakes = [run for run in runs if mistakes(run)]
    assert_figures(with_mistakes, oracle, lambda run: estimate(run, "t_mr"))


def test_query_accuracy_is_the_share_of_time_that_a_live_node_is_trusted(runs):
    def oracle(run):
        return time_up_together(run, only_trusted=True) / time_up_together(run)

    observed = [run for run in runs if time_up_together(run)]
    assert_figures(observed, oracle, lambda run: estimate(run, "p_a"))


def test_detection_time_lasts_from_the_crash_to_the_permanent_suspicion(runs):
    assert_figures(runs, lambda run: mean(detection_times(run)), lambda run: estimate(run, "t_d"))


def test_qos_counts_a_permanent_crash_as_missed_if_it_is_unsuspected_at_the_end(runs):
    def reported(run):
        return run.qos["undetected"] - run.qos["missed_downs"]

    assert_figures(runs, missed_crashes, reported)


def test_qos_counts_a_detection_as_interrupted_if_the_monitor_crashes_first(runs):
    assert_figures(runs, interrupted_detections, lambda run: run.qos["interrupted"])
