"""Validation of failure-detector timelines."""

import pytest

from splitbrain.sim.check.detector_episodes import extract_qos_samples
from splitbrain.sim.check.qos import summarise_pooled_qos
from tests.sim.check.monitored_pairs import S, T, pair


@pytest.mark.parametrize(
    ("more", "message"),
    [
        ({"start": 200}, "start_us 200 is after end_us 100"),
        ({"downs": ((5, 4),)}, "from ≤ to"),
        ({"downs": ((5, 9), (8, 12))}, "sorted and disjoint"),
        ({"monitor_downs": ((8, 12), (1, 2))}, "sorted and disjoint"),
        ({"crash_us": 50, "downs": ((40, 60),)}, "beyond the last crash at 50"),
        ({"event_ids": (1,)}, "1 event_ids, 0 transitions"),
    ],
)
def test_a_contradictory_record_is_refused(more, message):
    with pytest.raises(ValueError, match=f"n1 about n2: .*{message}"):
        pair(**more)


def test_transitions_must_be_in_time_order():
    with pytest.raises(ValueError, match="back in time, from 9 to 3"):
        pair((9, S), (3, T))


def test_permanent_crash_may_coincide_with_the_last_downtime():
    both = pair((60, S), downs=((10, 20), (50, 100)), crash_us=50)
    assert both.target_downtimes()[:1] == [(10, 20)]
    assert extract_qos_samples(both) == extract_qos_samples(
        pair((60, S), downs=((10, 20),), crash_us=50)
    )
    with pytest.raises(ValueError, match="'pair', 'target' or 'run'"):
        summarise_pooled_qos([both], by="node")
