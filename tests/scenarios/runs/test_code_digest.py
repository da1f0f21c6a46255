"""Tests for which user modules the code digest covers."""

from __future__ import annotations

from pathlib import Path

import pytest

from splitbrain.scenarios.runs.code_digest import modules_named, user_module_sources
from splitbrain.search.campaign.campaign import CampaignError, plan_campaign
from splitbrain.search.campaign.campaign_directory import Folder
from tests.scenarios.runs.conftest import FILES, as_in_a_new_process


def test_user_modules_include_transitive_local_imports(latch: Path) -> None:
    named = modules_named(plan_campaign(latch).scenario.raw)
    assert named == ("latch:Latch", "latch_rules:is_open")
    assert list(user_module_sources(*named)) == [
        "latch.py", "latch_parts/__init__.py", "latch_parts/more.py", "latch_parts/names.py",
        "latch_rules.py",
    ]  # fmt: skip
    assert (
        user_module_sources("raft")
        == user_module_sources("splitbrain.protocols.consensus.ben_or:BenOr")
        == {}
    )


@pytest.mark.moderate
@pytest.mark.parametrize("edited", ["latch_rules.py", "latch_parts/more.py"])
def test_campaign_does_not_resume_after_a_user_module_changes(latch: Path, edited: str) -> None:
    out = latch.parent / "out"
    with Folder(out, plan_campaign(latch)):
        pass
    Folder(out, plan_campaign(latch), resume=True)
    (latch.parent / edited).write_text(FILES[edited] + "# edited\n")
    as_in_a_new_process()
    with pytest.raises(CampaignError, match="code differ"):
        Folder(out, plan_campaign(latch), resume=True)
