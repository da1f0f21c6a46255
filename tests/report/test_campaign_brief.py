"""The short report of a campaign."""

import asyncio
import json
import warnings
from pathlib import Path

import click
import pytest

import splitbrain as sb
from splitbrain._runtime.remarks import Kind, Remark
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.report.campaign import report
from splitbrain.report.campaign_brief import (
    brief_report,
    first_failure_heading,
    first_failure_lines,
)
from splitbrain.search.campaign.tally import Tally

pytestmark = pytest.mark.moderate


STORED = sorted((Path(__file__).parents[1] / "compat").glob("*/stored/campaigns/*/summary.json"))


def text_of(summary):
    return " ".join(" ".join(brief_report(summary, Path("out"))).split())


@pytest.mark.parametrize("path", STORED, ids=lambda path: f"{path.parts[-5]}-{path.parts[-2]}")
def test_summaries_of_earlier_releases_are_reported(path):
    summary = json.loads(path.read_bytes())
    text = text_of(summary)
    assert text.startswith(summary["scenario"])
    assert all(failure["kind"] in text for failure in summary["failures"])


@pytest.mark.slow
def test_warnings_and_a_doubt_about_the_whole_campaign_are_shown():
    summary = dict(sb.campaign("one-way-partition", seeds=1).summary)
    summary["warnings"] = [{"message": "the clock was read", "count": 1, "seed": 1}]
    summary |= {"verdict": "unknown", "why": "no fault took effect in any run"}
    text = text_of(summary)
    assert "the clock was read" in text and summary["why"] in text
    assert "may have been missed" not in text


@pytest.mark.parametrize("path", STORED, ids=lambda path: f"{path.parts[-5]}-{path.parts[-2]}")
def test_the_verbose_report_has_every_line_of_the_default_one_in_order(path):
    summary = json.loads(path.read_bytes())
    verbose = report(summary, Path("out"), ["a note"])
    default = brief_report(summary, Path("out"), ["a note"])
    assert [line for line in default if line and line not in verbose] == []


def test_checked_row_counts_in_the_unit_of_its_rule():
    summary = dict(sb.campaign("two-phase-transfers", seeds=1).summary)
    summary["evaluated"] = {"atomic-commit": {"decisions": 1234}}
    assert "checked 1,234 decided transactions" in text_of(summary)
    summary["evaluated"] = {"always[bank:balanced]": {"always[bank:balanced]": 7}}
    assert "checked 7 instances of always[balanced]" in text_of(summary)


def test_coverage_gaps_are_listed_only_after_a_pass():
    passing = dict(sb.campaign("one-way-partition", seeds=1).summary)
    failing = dict(sb.campaign("raft-figure-8", mistake="commits-old-terms", seeds=1).summary)
    for summary in (passing, failing):
        summary["coverage"] = {**summary["coverage"], "faults_never_bit": ["disk:torn"]}
    assert "disk:torn" in text_of(passing) and "disk:torn" not in text_of(failing)
    assert "run raft-figure-8 --mistake commits-old-terms --seed 1" in text_of(failing)


def test_a_kind_of_fault_that_took_effect_is_not_called_untried():
    summary = dict(sb.campaign("one-way-partition", seeds=1).summary)
    lacking = {"clock-drift": ["max_drift"], "slow-disk": ["max_fsync"]}
    summary["auto_nemesis"] = {"not_tried": lacking}
    assert "not tried: drift and disk faults" in text_of(summary)
    summary["coverage"] = {**summary["coverage"], "faults": {"clock_drift": {"bit": 1}}}
    assert "not tried: disk faults" in text_of(summary)
    summary["auto_nemesis"] |= {"time_scale_us": 1000, "faults": []}
    summary["coverage"]["faults"]["clock_drift"] |= {"planned": 1, "touched": 1, "seeds_bit": 1}
    full = "\n".join(report(summary, Path("out")))
    assert "not tried: disk faults; add assumptions max_fsync (see docs/nemesis.md)" in full


def test_a_pass_with_twins_says_that_no_message_was_forged():
    scenario = {
        "protocol": "pbft",
        "nodes": 4,
        "traffic": {"clients": 1, "think": "50ms"},
        "checks": ["replicated-log"],
        "duration": "300ms",
    }
    twin = {"at": "0s", "twin": "n4", "talks_to": ["n3"]}
    with_twin = sb.campaign({**scenario, "faults": [twin]}, seeds=1).summary
    without_twin = sb.campaign(scenario, seeds=1).summary
    line = "not tried: forged or invalid messages"
    assert line in text_of(with_twin)
    assert line in "\n".join(report(with_twin, Path("out")))
    assert line not in text_of(without_twin)


def test_a_pass_begins_with_its_verdict_and_leaves_idle_rules_to_the_full_report():
    summary = sb.campaign("one-way-partition", seeds=1).summary
    summary = {**summary, "evaluated": {"mine": {"used": 5, "idle-rule": 0}, "unused": {"a": 0}}}
    lines = [*brief_report(summary, Path("out"))]
    assert click.unstyle(lines[1]) == "HOLDS: mine, unused"
    assert "never evaluated: unused" in text_of(summary)
    full = "\n".join(report(summary, Path("out")))
    for detail in ("idle-rule", "abstract state"):
        assert detail in full and detail not in text_of(summary)


def test_the_rarest_faults_are_counted_together():
    summary = dict(sb.campaign("one-way-partition", seeds=1).summary)
    counts = {"crash": 9, "partition:split": 4, "partition:isolate": 4, "pause": 7, "hold": 2}
    faults = {kind: {"bit": n} for kind, n in {**counts, "link:loss": 1, "reset": 0}.items()}
    summary["coverage"] = {**summary["coverage"], "faults": faults}
    assert "under 9 crashes, 8 partitions, 7 pauses and 3 other faults" in text_of(summary)


def test_crash_that_waits_for_an_event_counts_as_a_crash():
    crashes = [{"at": "1s", "for": "1s", "crash": "n1"}]
    crashes.append({"at": "3s", "after": {"receives": "Heartbeat"}, "crash": "n2"})
    scenario = {"protocol": "heartbeat", "nodes": 3, "faults": crashes, "checks": "auto"}
    assert "under 2 crashes" in text_of(sb.campaign(scenario, seeds=1).summary)


def test_fewer_families_of_faults_are_named_if_the_line_would_wrap():
    summary = dict(sb.campaign("two-phase-transfers", seeds=1).summary)
    summary["evaluated"] = {"atomic-commit": {"decisions": 5000}}
    counts = {"partition": 400, "crash": 300, "link": 200, "pause": 100, "hold": 50}
    faults = {kind: {"bit": n} for kind, n in counts.items()}
    summary["coverage"] = {**summary["coverage"], "faults": faults}
    lines = [*brief_report(summary, Path("out"))]
    assert lines[2].endswith("transactions, under 400 partitions, 300 crashes and 350 other faults")


def test_crashes_are_named_even_if_other_faults_are_more_frequent():
    summary = dict(sb.campaign("one-way-partition", seeds=1).summary)
    counts = {"fire": 9, "partition": 8, "pause": 7, "crash": 6, "hold": 5}
    faults = {kind: {"bit": n} for kind, n in counts.items()}
    summary["coverage"] = {**summary["coverage"], "faults": faults}
    assert "9 early timeouts, 6 crashes and 20 other faults" in text_of(summary)


def test_faults_that_were_not_drawn_yet_are_left_to_the_full_report():
    summary = dict(sb.campaign("one-way-partition", seeds=1).summary)
    summary["coverage"] = {**summary["coverage"], "faults_never_drawn": ["partition:bridge"]}
    assert "partition:bridge" not in text_of(summary)
    full = click.unstyle("\n".join(report(summary, Path("out"))))
    assert "faults never drawn: partition:bridge" in full


SMALL = {
    "protocol": "heartbeat",
    "nodes": 3,
    "duration": "3s",
    "checks": [{"always": {"that": "builtins:bool"}}],
}
CRASH = {"at": "1s", "crash": "n1", "for": "1s"}


@pytest.mark.parametrize(
    ("settings", "says"),
    [
        ({}, "No seed had any faults"),
        ({"faults": [CRASH, CRASH | {"crash": "n2"}]}, "Every seed had the same 2 faults"),
        ({"faults": [CRASH], "draw": {"nodes": [3, 4]}}, "Every seed had the same fault,"),
        ({"draw": {"faults": [[CRASH], [CRASH | {"crash": "n2"}]]}}, "may have been missed"),
        ({"nemesis": {"kinds": ["crash"]}}, "may have been missed"),
    ],
)
def test_a_failure_rate_is_estimated_only_if_the_seeds_differ_in_faults(settings, says):
    text = text_of(sb.campaign(SMALL | settings, seeds=3).summary)
    assert says in text
    assert ("--set nemesis=auto" in text) != ("may have been missed" in text)


async def warns_twice():
    warnings.warn("the first complaint", stacklevel=1)
    warnings.warn("the second complaint", stacklevel=1)
    await asyncio.sleep(10)


def test_the_warnings_of_a_program_share_a_line_below_the_verdict():
    program = {"protocol": f"{__name__}:warns_twice"}
    with pytest.warns(UserWarning, match="complaint"):
        summary = dict(sb.campaign(SMALL | program, seeds=1).summary)
    summary["warnings"] += [{"message": "a doubt about all seeds", "count": 1, "seed": 1}]
    lines = [*brief_report(summary, Path("out"))]
    (line,) = (line for line in lines[2:] if "complaint" in line)
    assert "2 warnings" in line and "a doubt about all seeds" in text_of(summary)
    assert "the second complaint" in " ".join(report(summary, Path("out")))


def inconclusive_row(seed, rule, **flags):
    undecided = [{"check": "linearizable", "rule": rule}]
    return {"seed": seed, "verdict": "unknown", "why": rule, "undecided": undecided, **flags}


@pytest.mark.parametrize(
    ("rows", "deciding_seed"),
    [
        (
            [
                inconclusive_row(1, "completed-operations", vacuous=True),
                inconclusive_row(2, "completed-operations", vacuous=True),
                inconclusive_row(3, "linearizable"),
            ],
            3,
        ),
        (
            [
                inconclusive_row(1, "service-resumes", vacuous=True),
                inconclusive_row(2, "service-resumes"),
            ],
            2,
        ),
        (
            [
                inconclusive_row(1, "observed-state", vacuous=True, is_fault_free=True),
                *(inconclusive_row(seed, "observed-state", vacuous=True) for seed in range(2, 9)),
            ],
            2,
        ),
    ],
    ids=["a commoner reason is tolerated", "the same rule is tolerated", "too many are vacuous"],
)
def test_see_why_names_a_seed_that_decided_the_verdict(rows, deciding_seed):
    passes = [{"seed": seed, "verdict": "ok", "why": ""} for seed in range(10, 20)]
    summary = dict(sb.campaign(SMALL, seeds=1).summary) | Tally([*rows, *passes]).to_json()
    assert text_of(summary).endswith(f"--seed {deciding_seed}")
    assert f"seed {deciding_seed}:" in summary["why"]


def test_implicit_recovery_check_is_not_called_unevaluated():
    summary = dict(sb.campaign(SMALL, seeds=1).summary)
    summary["evaluated"] = {"mine": {"used": 5}, "recovers": {"service-resumes": 0}}
    assert "never evaluated" not in text_of(summary)


@pytest.mark.parametrize(
    ("draw", "is_tried"),
    [
        (None, False),
        ({"assumptions": [{"crashes": "stop"}]}, True),
        ({"assumptions.crashes": ["stop"]}, True),
    ],
)
def test_permanent_crash_is_not_called_untried_if_seeds_draw_it(draw, is_tried):
    scenario = {
        "protocol": "heartbeat",
        "nodes": 3,
        "nemesis": "auto",
        "draw": draw,
        "checks": [{"finally": {"that": f"{__name__}:has_nodes"}}],
        "time_scale": "1s",
        "duration": "5s",
    }
    text = text_of(sb.campaign(scenario, seeds=1, workers=1).summary)
    assert ("not tried: a node that stays down" not in text) == is_tried


def has_nodes(state):
    return len(state.processes) > 0


@pytest.mark.parametrize(
    ("handled", "shown"), [("Mine.Ping", "Admin"), ("Other.Admin", "Mine.Admin")]
)
def test_event_that_never_occurred_names_its_receiver_only_among_several(handled, shown):
    summary = dict(sb.campaign("one-way-partition", seeds=1).summary)
    gaps = {"handled": {handled: 1}, "never_handled": ["Mine.Admin"]}
    gaps["own_never_handled"] = ["Mine.Admin"]
    summary["coverage"] = summary["coverage"] | gaps
    assert f"messages, timers and calls that never occurred: {shown} " in text_of(summary)


@sb.message
class Unsent:
    pass


class Listens(RaftServer):
    @sb.on(Unsent)
    def receive_unsent(self, ctx, src, message):
        pass


def test_only_the_users_own_events_are_said_to_have_never_occurred():
    scenario = sb.load(SMALL | {"duration": "500ms"}, protocol=Listens, traffic="none")
    summary = sb.campaign(scenario, seeds=1).summary
    assert "never occurred: Unsent " in text_of(summary) and "Admin" not in text_of(summary)
    assert "Listens.Admin" in " ".join(report(summary, Path("out")))


def test_the_checks_of_a_pass_take_one_line():
    summary = dict(sb.campaign(SMALL, seeds=1).summary)
    summary["evaluated"] = {f"a-check-with-a-rather-long-name-{n}": {"used": 1} for n in range(5)}
    _, verdict, activity, *_ = brief_report(summary, Path("out"))
    assert verdict.endswith("name-1 and 3 more") and activity.startswith("  checked")


@pytest.mark.parametrize(("count", "explained_seeds"), [(3, ["seed 7"]), (2, [])])
def test_after_an_early_report_only_a_more_frequent_kind_is_explained(count, explained_seeds):
    summary = dict(sb.campaign(SMALL, seeds=1).summary, verdict="violated")
    summary["failures"] = [
        {"kind": "late", "count": count, "seeds": [7, 8], "why": "too late", "run": "run 7"},
        {"kind": "lost", "count": 2, "seeds": [1, 2], "why": "lost", "run": "run 1"},
    ]
    lines = brief_report(summary, Path("out"), explained="lost")
    headings = [line.partition(":")[0] for line in lines if line.startswith("seed ")]
    assert headings == explained_seeds


def test_a_failure_gets_one_remedy_and_only_for_the_story_that_is_told():
    def relaxation(path):
        return Remark("that is by design", Kind.RELAXATION, remedy={path: "none"}).to_json()

    option = {"option": "snapshots", "evidence": "strong", "off": ["snapshots=null"]}
    rare = {"kind": "late", "count": 1, "seeds": [7], "why": "late", "run": "run 7"}
    common = {"kind": "lost", "count": 2, "seeds": [1, 2], "why": "it is lost", "run": "run 1"}
    common["needs"] = {"class": "Mine", "options": [option]}
    summary = dict(sb.campaign(SMALL, seeds=1).summary, verdict="violated")

    summary["failures"] = [common, rare | {"relaxation": relaxation("rare")}]
    assert text_of(summary).count("--set") == 1 and "--set snapshots=null" in text_of(summary)
    assert "--set rare=none" in " ".join(report(summary, Path("out")))

    common["relaxation"] = relaxation("common")
    story, _, rest = text_of(summary).partition("VIOLATED")
    assert "it is lost" in story and "--set" not in story
    assert rest.count("--set") == 1 and "if that is by design: --set common=none" in rest

    seeded = sb.load(SMALL, mistake="never-trusts-again")
    assert "by design" not in " ".join(brief_report(summary, Path("out"), scenario=seeded))


def test_the_first_failure_does_not_repeat_its_heading():
    (failure,) = sb.campaign("mistake-never-trusts-again", seeds=1).summary["failures"]
    lines = [*first_failure_heading(failure), *first_failure_lines(failure)]
    text = " ".join(" ".join(lines).split())
    assert text.count(failure["explanation"]["happened"]) == 1
    assert text.count(failure["explanation"]["property"]) == 1
