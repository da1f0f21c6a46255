"""The scorer of ``python -m benchmarks explanations``."""

from dataclasses import replace

import msgspec
import pytest

import splitbrain as sb
from benchmarks import explanations
from benchmarks.explanations import HIT, NO_FIELD, NO_STEP, UNLABELLED, decisive_steps, score

pytestmark = pytest.mark.moderate


def test_a_run_scores_only_if_a_decisive_step_is_shown_with_its_field():
    run = sb.run("two-phase-partition", 1, mistake="aborts-in-doubt")
    label, found = explanations.labels("tuning")["aborts-in-doubt"], sb.explain(run)
    decisive = {*decisive_steps(run, label)}
    assert score(found, decisive, label) == HIT

    assert score(found, decisive, replace(label, shows=[*label.shows, "absent="])) == NO_FIELD
    others = tuple(step for step in found.steps if step.event not in decisive)
    assert score(msgspec.structs.replace(found, steps=others), decisive, label) == NO_STEP
    never = replace(label, when="out.Decided and out.Decided.commit")
    assert score(found, {*decisive_steps(run, never)}, never) == UNLABELLED
