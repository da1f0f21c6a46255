"""The `bound` of `raft-logs`, on running programs."""

import json
import re

import pytest
from click.testing import CliRunner

from splitbrain.cli import main
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.programs.output import Output
from tests.sim.programs.command import watched_scripts
from tests.sim.programs.command.watched_rafts import (
    DICT_START,
    SHAPES,
    START,
    VARIABLES,
    scripted,
    shaped_raft,
)

pytestmark = pytest.mark.moderate

RULE = "followers-catch-up"
BOUNDED = [{"raft-logs": {"bound": "1s"}}]
ENTRIES = "[(1, f'cmd{n}x') for n in range(1, 9)]"
# At 0.1 s, n1 and n2 commit eight entries. n3 has none.
LEAVE_N3_BEHIND = f"if me < 2: log, commit = {ENTRIES}, 8"


def instances(run):
    (_, result), *_ = run.checks
    return result.counts.get(RULE)


def test_follower_that_lacks_a_single_entry_is_violated_a_bound_after_it_fell_behind(project):
    steps = f"log, commit = {ENTRIES}[:7], 7", LEAVE_N3_BEHIND
    run = scripted(project, *steps, checks=BOUNDED)
    assert run.verdict.rule == RULE
    assert run.verdict.counterexample.nodes == ("n3", "n1")
    assert 1_200_000 < run.verdict.counterexample.time_us < 1_250_000  # a boot takes up to 20 ms
    assert "7 entries committed, against 8 at the leader n1" in run.verdict.why


@pytest.mark.parametrize(
    ("step", "verdict"),
    [
        ("log, commit = all[:n], n", "ok"),
        ("log = all[:n]", "ok"),  # it would commit once it has them all
        ("log = all[:1]; commit = n % 2", "violated"),
        ("commit = 8", "violated"),  # it adopts the commit index without the entries
    ],
)
def test_slow_follower_holds_only_if_it_gets_further(project, step, verdict):
    start = START + f"all = {ENTRIES}\n"
    creep = f"for n in range(1, 9):\n    if me == 2: {step}\n    time.sleep(0.7)"
    run = scripted(project, LEAVE_N3_BEHIND, creep, start=start, checks=BOUNDED, duration="4s")
    assert run.verdict == verdict, run.verdict.why
    assert verdict == "ok" or run.verdict.rule == RULE


def test_follower_that_stores_every_entry_and_commits_none_is_violated(project):
    grow = "for n in range(30): log.append((1, f'cmd{n}x')); commit += me < 2; time.sleep(0.1)"
    assert scripted(project, grow, checks=BOUNDED).verdict.rule == RULE


def test_follower_that_cannot_be_read_while_it_catches_up_is_not_blamed(project):
    store = (
        "file = open('f', 'w')\n"
        "for n in range(1, 9):\n"
        f"    log, commit = {ENTRIES}[:n], n\n"
        "    file.write('x'); file.flush(); os.fsync(file.fileno())"
    )
    steps = LEAVE_N3_BEHIND, f"if me == 2: exec({store!r})"
    run = scripted(project, *steps, checks=BOUNDED, disk={"sync": "200ms"}, duration="3s")
    readings = run.attached["raft-logs"].readings
    assert [one.commit_index for one in readings if one.node == "n3"] == [0, 8]
    assert run.passed and instances(run) == 2


def test_leader_whose_whole_log_is_in_a_snapshot_still_counts(project):
    steps = f"if me < 2: log, commit = dict(enumerate({ENTRIES}, 1)), 8", "log = {}"
    assert scripted(project, *steps, start=DICT_START, checks=BOUNDED).verdict.rule == RULE
    install = "commit = 8"
    assert scripted(project, *steps, install, start=DICT_START, checks=BOUNDED).passed


def test_bound_counts_from_the_end_of_the_last_fault(project):
    faults = [{"at": "500ms", "for": "1s", "pause": "n2"}]
    run = scripted(project, LEAVE_N3_BEHIND, checks=BOUNDED, faults=faults, duration="3s")
    assert run.verdict.rule == RULE and run.verdict.counterexample.time_us == 2_500_000


@pytest.mark.parametrize(
    "fields",
    [
        {"faults": [{"at": "500ms", "crash": "n3"}]},
        {"topology": {"line": None, "mode": "links"}},
    ],
)
def test_follower_that_is_down_or_out_of_reach_is_left_out(project, fields):
    run = scripted(project, LEAVE_N3_BEHIND, checks=BOUNDED, **fields)
    assert run.passed and instances(run) == 1 and run.notes == []


@pytest.mark.parametrize(
    ("fields", "why"),
    [
        ({"duration": "900ms"}, "the run ends before the bound expires at 1.000s; run longer"),
        ({"faults": [{"at": "500ms", "crash": "n1"}]}, "no leader had a commit index above 0 and"),
        ({"faults": [{"at": "500ms", "pause": "n3"}]}, "the pause at 500ms never ends"),
    ],
)
def test_rule_is_untested_without_time_or_a_leader(project, fields, why):
    run = scripted(project, LEAVE_N3_BEHIND, checks=BOUNDED, **fields)
    assert run.passed and instances(run) == 0
    (note,) = run.notes
    assert note.startswith(f"raft-logs could not test whether followers catch up: {why}")


@pytest.mark.parametrize(("added", "verdict"), [([(2, "cmd9x")], "unknown"), ([], "ok")])
def test_lasting_leader_that_commits_nothing_passes_only_without_an_entry_of_its_term(
    project, added, verdict
):
    steps = (
        f"log, commit = {ENTRIES}, 8 if me == 0 else 0",
        "term, role = 2, 'leader' if me == 1 else 'follower'",
        f"if me == 1: log += {added}",
    )
    run = scripted(project, *steps, checks=BOUNDED)
    assert run.verdict == verdict
    assert verdict == "ok" or "n2 has led with entries of its term" in run.verdict.why


def test_follower_that_ends_stuck_within_the_bound_gets_a_duration_that_decides(project):
    checks = [{"raft-logs": {"bound": "3s"}}]
    (note,) = scripted(project, LEAVE_N3_BEHIND, checks=checks).notes
    (duration,) = re.findall(r"n3 has not advanced since .* set `duration: (.*)`", note)
    assert scripted(project, LEAVE_N3_BEHIND, checks=checks, duration=duration).verdict.rule == RULE


def test_bound_needs_the_commit_index(project):
    watch = {"role": "role", "term": "term", "log": "log"}
    run = scripted(project, LEAVE_N3_BEHIND, watch=watch, checks=BOUNDED)
    watched_scripts.assert_unknown(run, "needs the key `commit` of `watch`")


def test_without_a_bound_a_note_advises_one_if_a_follower_ends_stuck(project):
    run = scripted(project, LEAVE_N3_BEHIND)
    (note,) = run.notes
    assert run.passed and instances(run) is None
    assert "n3 has not advanced" in note and "{raft-logs: {bound: 3s}}" in note
    late = "time.sleep(1.5)", f"log, commit = {ENTRIES}, 8"
    assert scripted(project, LEAVE_N3_BEHIND, *late).notes == []


@pytest.mark.slow
def test_report_of_many_seeds_notes_a_stuck_follower(project):
    script = START + LEAVE_N3_BEHIND
    scenario = watched_scripts.scenario(project, script, VARIABLES, ["raft-logs"], duration="2s")
    path = project.folder / "test.json"
    path.write_text(json.dumps(scenario))
    arguments = ["fuzz", str(path), "--workers", "1", "--seeds", "1..2"]
    output = CliRunner().invoke(main, [*arguments, "--out", str(project.folder / "out")]).output
    assert "a follower ends stuck in 2 runs; in seed 1, n3 has not" in " ".join(output.split())


def printed_commits(run, node):
    """Return when shaped_raft.py printed each of its commit indexes for the first time."""
    first_printed = {}
    for at_us, printer, seen, _ in run.observations:
        if printer == node and type(seen) is Output and seen.stream == "stdout":
            _, _, committed = json.loads(seen.text)
            first_printed.setdefault(committed, at_us)
    return first_printed


@pytest.mark.slow
def test_leader_that_ignores_refusals_is_violated_as_the_output_and_the_timeline_say(project):
    faults = [{"at": "0s", "for": "2s", "partition": {"isolate": "n3"}}]
    fields = {"faults": faults, "duration": "5s", "checks": [{"raft-logs": {"bound": "2s"}}]}
    run = run_scenario(shaped_raft(project, {"BUG": "deaf"}, **fields), 1)
    assert run.verdict.rule == RULE
    follower, leader = run.verdict.counterexample.nodes
    due_us = run.verdict.counterexample.time_us
    ahead = max(index for index, at_us in printed_commits(run, leader).items() if at_us <= due_us)
    assert follower == "n3" and list(printed_commits(run, "n3")) == [0]
    assert f"0 entries committed, against {ahead} at the leader {leader}" in run.verdict.why

    fields["checks"] = ["raft-logs"]
    unbounded = run_scenario(shaped_raft(project, {"BUG": "deaf"}, **fields), 1)
    final = max(printed_commits(unbounded, leader))
    assert f"n3 is up, but ends far behind, with 0 of {final} entries" in str(unbounded.timeline)
    assert f"0 entries committed, against {final} at the leader" in unbounded.notes[0]


# A follower gets at most two entries per heartbeat, so all of these catch up slowly. In the last
# two, each message also takes long to arrive and to be stored.
SLOW = {"link": "20ms..60ms", "disk": {"sync": "10ms"}}
CORRECT_RAFTS = {
    **{shape: (shape, {}) for shape in SHAPES},
    "slow": ("list-from-1", SLOW),
    "slow-snapshots": ("json-snapshots", SLOW),
}


# n1 compacts its whole list, crashes before it is read again, and restarts with an empty list.
HIDDEN_SNAPSHOT = ("list-snapshots", 42)


def correct_raft(project, name):
    if name == "guide":
        return watched_scripts.repaired_raft_log(project.folder, faults=None, nemesis="auto")
    shape, fields = CORRECT_RAFTS[name]
    checks = [{"raft-logs": {"bound": "3s"}}]
    return shaped_raft(project, SHAPES[shape], checks=checks, nemesis="auto", **fields)


def assert_catches_up(scenario, seeds):
    n_tested = 0
    for seed in seeds:
        run = run_scenario(scenario, seed, trace=False)
        assert run.verdict == "ok" or run.verdict.vacuous, (seed, run.verdict.why)
        n_tested += bool(dict(run.checks)["raft-logs"].counts.get(RULE))
    assert 2 * n_tested >= len(seeds)


@pytest.mark.slow
def test_correct_raft_catches_up_under_random_faults(project):
    assert_catches_up(correct_raft(project, "slow-snapshots"), range(1, 4))


@pytest.mark.slow
@pytest.mark.long
@pytest.mark.parametrize("name", [*CORRECT_RAFTS, "guide"])
def test_correct_raft_catches_up_in_200_seeds(project, name):
    seeds = [seed for seed in range(1, 201) if (name, seed) != HIDDEN_SNAPSHOT]
    assert_catches_up(correct_raft(project, name), seeds)


@pytest.mark.slow
def test_snapshot_of_a_whole_list_just_before_a_crash_is_no_violation(project):
    name, seed = HIDDEN_SNAPSHOT
    run = run_scenario(correct_raft(project, name), seed, trace=False)
    assert run.verdict == "unknown"
    assert "the list of n1 lost its first entries" in run.verdict.why
