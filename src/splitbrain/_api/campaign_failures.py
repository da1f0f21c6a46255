"""Opening a campaign's result or folder to repeat its failures."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, chdir, contextmanager, suppress
from dataclasses import dataclass, field
from itertools import chain
from pathlib import Path
from typing import Any

from splitbrain._api.campaigns import CampaignResult
from splitbrain._api.errors import ArgumentError, NoFailureError
from splitbrain._api.failing_runs import RunInputs, guarded_imports
from splitbrain._api.loading import load_with
from splitbrain._runtime.import_path import modules_beside
from splitbrain._version import __version__
from splitbrain.scenarios.loader import is_search
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.process.command_executables import warn_of_changed_executables
from splitbrain.scenarios.process.command_scenarios import with_relocated_directories
from splitbrain.scenarios.reading.errors import ScenarioError
from splitbrain.scenarios.reading.overrides import parse_assignment
from splitbrain.scenarios.runs.fitting_record import follows_pilot
from splitbrain.search.campaign.episode_seeds import scripts_of
from splitbrain.search.campaign.failure_files import (
    read_failures,
    scenario_of_seed,
    with_fix,
)
from splitbrain.search.campaign.original_search import OriginalSearch
from splitbrain.search.campaign.stored_failures import (
    StoredCampaign,
    read_campaign,
)


@dataclass(frozen=True, slots=True)
class CampaignFailures:
    """A campaign's scenario, and its failing seeds by kind, in the order in which to try them.

    ``needs`` has the drawn options that a stored campaign found each kind to need, and ``stored``
    the scenarios that it kept, by seed. ``version`` is that of the splitbrain that ran it.
    ``search`` is what a regression test repeats of it.
    """

    scenario: Scenario
    seeds: Mapping[str, list[int]]
    needs: Mapping[str, Any] = field(default_factory=dict)
    stored: Mapping[int, Mapping[str, Any]] = field(default_factory=dict)
    version: str = __version__
    search: OriginalSearch | None = None

    def inputs(self, seed: int) -> RunInputs:
        """Return what repeats a failing seed. Unless it is ``stored``, it is drawn again."""
        return RunInputs(scenario_of_seed(self.scenario, seed, self.stored.get(seed)), None, seed)

    def first(self, kind: str | None, seed: int | None) -> RunInputs:
        """Return the `inputs` of the lowest seed that `select` finds."""
        return self.inputs(min(map(min, self.select(kind, seed).values())))

    def select(self, kind: str | None, seed: int | None) -> dict[str, list[int]]:
        """Return the failures of ``kind`` and ``seed``, where given, or raise NoFailureError."""
        if kind is not None and kind not in self.seeds:
            raise NoFailureError(f"no failure of kind {kind!r}; found: {', '.join(self.seeds)}")
        chosen = {
            name: seeds if seed is None else [seed]
            for name, seeds in self.seeds.items()
            if kind in (None, name) and (seed is None or seed in seeds)
        }
        if not chosen:
            of_kind = "" if kind is None else f" with {kind!r}"
            raise NoFailureError(f"seed {seed} did not fail{of_kind} in this campaign")
        return chosen


@contextmanager
def campaign_failures(
    campaign: CampaignResult | str | Path,
    overrides: Mapping[str, Any],
    *,
    trust: bool,
    announce: Callable[[str], None] = lambda file: None,
) -> Iterator[CampaignFailures]:
    """Yield a campaign's failures, with its code importable.

    With ``trust``, the ``with`` block runs in the directory where a stored campaign was started.
    Otherwise the code of a campaign from another directory, or in its folder, is not imported.

    Raises:
        NoFailureError: If no seed failed.
    """
    if isinstance(campaign, CampaignResult):
        if not campaign.failing_seeds:
            raise NoFailureError(f"the campaign found no failure: {campaign.verdict.why}")
        scenario = load_with(campaign.scenario, overrides)
        scripts = with_fix(scripts_of(campaign.rows), campaign.scenario.raw, scenario.raw)
        search = OriginalSearch.of_rows(scenario, campaign.rows)
        yield CampaignFailures(scenario, search.failing, stored=scripts, search=search)
        return
    stored, folder = read_campaign(Path(campaign)), Path(campaign).absolute()
    if not stored.failures:
        raise NoFailureError(
            f"{campaign}: none of its {stored.seeds:,} seeds failed, so there is nothing to "
            "shrink; run the campaign with more seeds or more faults"
        )
    with guarded_imports(campaign, trust=trust, announce=announce), ExitStack() as stack:
        if trust and stored.home is not None:
            stack.enter_context(chdir(stored.home))
        scenario = _load(stored, overrides)
        warn_of_changed_executables(stored.identity, scenario.raw)
        files = read_failures(folder, chain(*stored.failures.values()))
        if stored.home == Path.cwd():
            files = {
                seed: with_relocated_directories(raw, stored.home) for seed, raw in files.items()
            }
        if overrides:
            files = with_fix(files, _load(stored, {}).raw, scenario.raw)
        seeds = {
            kind: sorted(of_kind, key=lambda seed: seed not in files)
            for kind, of_kind in stored.failures.items()
        }
        needs = {} if overrides else stored.needs
        searched = _with_origin(scenario, stored, overrides)
        search = OriginalSearch(searched, seeds, stored.seeds, stored.steps)
        version = str(stored.identity.get("version"))
        yield CampaignFailures(scenario, seeds, needs, files, version, search)


def _with_origin(
    scenario: Scenario, stored: StoredCampaign, overrides: Mapping[str, Any]
) -> Scenario:
    """Load a bundled search again by its name, if that still gives the campaign's ``scenario``."""
    with suppress(ScenarioError):
        if is_search(stored.scenario_file) and not follows_pilot(scenario.raw):
            changes = dict(map(parse_assignment, stored.assignments))
            named = load_with(stored.scenario_file, {**changes, **overrides})
            if named.raw == scenario.raw:
                return named
    return scenario


def _load(stored: StoredCampaign, overrides: Mapping[str, Any]) -> Scenario:
    at_home = stored.home == Path.cwd()
    if at_home and (beside := str(Path(stored.scenario_file).parent.resolve())) not in sys.path:
        sys.path.append(beside)
    raw = with_relocated_directories(stored.raw, Path.cwd()) if at_home else stored.raw
    try:
        with modules_beside(stored.scenario_file if at_home else None):
            return load_with(raw, overrides)
    except ScenarioError as error:
        if at_home or stored.home is None:
            raise
        raise ArgumentError(
            f"{error}\nthe campaign was started in {stored.home}: run this command there, or add "
            "--trust (in Python, trust=True) to allow running the code in that folder"
        ) from None
