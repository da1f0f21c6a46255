"""The metric bandwidth in runs and sweeps. Its figures have an oracle in tests/oracles."""

import pytest

import splitbrain as sb
from splitbrain.report.run_brief import brief_report

SMALL = {"protocol": "heartbeat", "nodes": 3, "duration": "5s", "metrics": ["bandwidth"]}


def test_measuring_changes_no_event_and_needs_no_trace():
    measured, plain = sb.run(SMALL), sb.run(SMALL, metrics=[])
    assert [*measured.cluster.recorder.events()] == [*plain.cluster.recorder.events()]
    assert plain.cluster.network.on_send is None
    assert sb.run(SMALL, trace=False).metrics == measured.metrics


def test_the_report_gives_the_units():
    # Two heartbeats per second, each with 42 bytes of headers and 20 of payload.
    line = "a node sends 124 bytes/s in 2.0 messages/s on average, and the busiest 124 bytes/s"
    assert line in brief_report(sb.run(SMALL))


@pytest.mark.slow
def test_one_sweep_compares_detectors_that_have_different_names():
    vary = {"nodes": [4, 12], "protocol": ["heartbeat", "gossip-heartbeat", "swim"]}
    paths = ["bandwidth.bytes_per_node_s", "qos.t_d"]
    found = sb.sweep("detector-bandwidth", vary, seeds=[1], metrics=paths, workers=1)
    points = found.summary["points"]
    sent, t_d = ([point["metrics"][path]["mean"] for point in points] for path in paths)
    heartbeat, gossip, swim = (large / small for small, large in zip(sent, sent[3:], strict=False))
    assert heartbeat > gossip > 1.5 > swim
    assert t_d[3] < t_d[5] < t_d[4]
