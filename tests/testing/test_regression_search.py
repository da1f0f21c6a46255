"""A generated regression test searches again once its minimal scenario passes."""

from __future__ import annotations

import json
import runpy
from pathlib import Path

import pytest

import splitbrain as sb
from splitbrain.search.campaign.original_search import OriginalSearch
from splitbrain.testing import check_regression
from splitbrain.testing.regression_search import load_search

pytestmark = pytest.mark.moderate


@sb.operation
class Claim:
    pass


@sb.timer
class Begin:
    pass


@sb.message
class Claimed:
    pass


def one_owner(state):
    return sum(process.is_owner for process in state.values()) <= 1


@sb.contract(always=[one_owner])
@sb.process
class Races:
    """Claims a token unless it has heard of another claim, which may still be on its way."""

    me: sb.NodeId
    peers: tuple[sb.NodeId, ...]
    is_owner: bool = sb.durable(False)
    is_taken: bool = sb.durable(False)

    @sb.on_operation(Claim)
    def claim(self, ctx, id, op):
        ctx.reply(id, sb.ok())
        self.begin(ctx, Begin())

    @sb.on_timer(Begin)
    def begin(self, ctx, timer):
        self.is_owner = self.is_owner or not self.is_taken
        for peer in self.peers:
            ctx.send(peer, Claimed())

    @sb.on(Claimed)
    def receive_claimed(self, ctx, src, message):
        self.is_taken = True


class RacesLater(Races):
    def claim(self, ctx, id, op):
        ctx.reply(id, sb.ok())
        ctx.set_timer(Begin(), after=sb.SECOND)


class OnlyFirstClaims(Races):
    def begin(self, ctx, timer):
        self.is_owner = all(self.me < peer for peer in self.peers)


class Raises(Races):
    def receive_claimed(self, ctx, src, message):
        raise KeyError("another bug")


SEARCH = {
    "nodes": 2,
    "link": {"latency": "1ms..20ms"},
    "workload": [
        {"at": "10ms", "node": "n1", "invoke": "Claim"},
        {"at": "15ms", "node": "n2", "invoke": "Claim"},
    ],
    "checks": [{"always": {"that": f"{__name__}:one_owner"}}],
    "duration": "2s",
}
KIND = "always: one_owner"


def quiet_scenario(cls: type) -> str:
    """Return a scenario that ends before any message arrives, and in which only n1 claims."""
    first_claim = {"workload": SEARCH["workload"][:1], "duration": "10.5ms"}
    return json.dumps({**SEARCH, **first_claim, "protocol": f"{__name__}:{cls.__name__}"})


def run_test(source: str, cls: type, folder: Path) -> None:
    """Run a generated test against another class, which stands for an edit of the code."""
    assert source.count(":Races") == 1
    file = folder / "generated.py"
    file.write_text(source.replace(":Races", f":{cls.__name__}"))
    runpy.run_path(str(file))["test_minimal"]()


@pytest.fixture(scope="module", params=["result", "folder"])
def source(request, tmp_path_factory):
    out = tmp_path_factory.mktemp("search") / "campaign"
    found = sb.campaign({**SEARCH, "protocol": Races}, stop_after=2, out=out)
    return sb.shrink(found if request.param == "result" else out).test_source


@pytest.mark.filterwarnings("ignore:check .* is inconclusive")
def test_a_shift_in_timing_passes_the_minimal_scenario_but_not_the_search(source, tmp_path):
    with pytest.raises(AssertionError, match=rf"passes, but seed \d+ of the search fails: {KIND}"):
        run_test(source, RacesLater, tmp_path)
    run_test(source.replace("SEARCH_SEEDS = ", "SEARCH_SEEDS = []  # "), RacesLater, tmp_path)


def test_a_fixed_class_passes(source, tmp_path):
    run_test(source, OnlyFirstClaims, tmp_path)


def test_another_kind_of_failure_only_warns():
    options = {"search": json.dumps(SEARCH), "search_seeds": [1, 2], "release": sb.__version__}
    with pytest.warns(UserWarning, match="2 of the search's 2 seeds .*another bug"):
        check_regression(quiet_scenario(Raises), 1, kind="always: other", **options)
    with pytest.raises(sb.RunError, match="of the search fails"):
        check_regression(quiet_scenario(Raises), 1, kind="error: KeyError", **options)


def test_a_seed_of_a_search_keeps_that_search_and_a_single_schedule_has_none():
    drawn = {**SEARCH, "protocol": Races, "draw": {"link.latency": ["10ms", "20ms"]}}
    assert "link.latency" in sb.shrink(drawn, seed=1, runs=1).test_source.partition("SEARCH = ")[2]
    plain = {**SEARCH, "protocol": Races, "link": {"latency": "10ms"}}
    assert "SEARCH" not in sb.shrink(plain, runs=1).test_source


@pytest.mark.slow
def test_a_bundled_search_is_stored_by_name_and_follows_the_minimal_scenario(tmp_path):
    bug = "decides-before-all-votes"
    sb.campaign("fuzz-2pc", stop_after=1, mistake=bug, link__loss="1%", out=tmp_path / "found")
    file = sb.shrink(tmp_path / "found", runs=1).save_test(tmp_path / "generated.py")
    test = runpy.run_path(str(file))
    assert "base: fuzz-2pc" in test["SEARCH"] and "draw" not in test["SEARCH"]
    search = load_search(test["SEARCH"], test["SCENARIO"], None, sb.__version__)
    assert search.raw == sb.load("fuzz-2pc", mistake=bug, link__loss="1%").raw
    fixed = test["SCENARIO"].replace(f"mistake: {bug}\n", "")
    assert load_search(test["SEARCH"], fixed, None, sb.__version__).mistake is None


def test_a_rarer_failure_gets_more_seeds_until_the_budget_ends():
    scenario = sb.load({**SEARCH, "protocol": Races})

    def shorten(last_seed: int):
        return OriginalSearch(scenario, {KIND: [last_seed]}, last_seed, 0).shorten(KIND, last_seed)

    # One failure in m seeds needs 19 (m - 1/2) seeds for a confidence of 95 %.
    assert (shorten(1).n_seeds, shorten(4).n_seeds) == (30, 67)
    assert not shorten(4).is_cut_short
    rare = shorten(5000)
    assert rare.is_cut_short and rare.seconds == 15 and rare.known_seeds == (5000,)
