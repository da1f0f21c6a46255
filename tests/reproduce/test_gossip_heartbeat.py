"""The reproduction of van Renesse, Minsky and Hayden's analysis."""

from functools import partial

import pytest

from splitbrain.protocols.detectors.gossip_analysis import rounds_to_fail
from splitbrain.protocols.detectors.gossip_heartbeat import GossipHeartbeat
from splitbrain.reproduce import gossip_heartbeat
from tests.reproduce.mismatches import wrong

pytestmark = pytest.mark.moderate


@pytest.mark.slow
def test_timeouts_and_detection_times_match_the_paper(tmp_path):
    rows = list(gossip_heartbeat.timeout_rows(sizes=(11,)))
    assert wrong(rows) == [] and sum("simulated" in row.name for row in rows) == 3
    pytest.importorskip("matplotlib")
    assert gossip_heartbeat.draw(tmp_path / "figure.svg", sizes=(11,)).stat().st_size


def test_an_analysis_that_forgets_the_failed_member_does_not_match_figure_1(monkeypatch):
    monkeypatch.setattr(gossip_heartbeat, "rounds_to_fail", partial(rounds_to_fail, failed=0))
    rows = list(gossip_heartbeat.timeout_rows(sizes=()))
    assert rows and not any(row.ok for row in rows)


@pytest.mark.slow
def test_simulated_mistakes_match_the_analysis():
    assert wrong(gossip_heartbeat.mistake_rows(runs=100, size=5)) == []


@pytest.mark.slow
def test_a_member_that_relays_nothing_does_not_match(monkeypatch):
    class Silent(GossipHeartbeat):
        def table_to_send(self):
            return super().table_to_send()[:1]

    monkeypatch.setattr(gossip_heartbeat, "GossipHeartbeat", Silent)
    assert not any(row.ok for row in gossip_heartbeat.mistake_rows(runs=20, size=5))
