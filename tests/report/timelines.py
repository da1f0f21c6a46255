"""Scenarios for the tests of the timeline, and the texts of a run's timeline."""

import warnings

import splitbrain as sb
from tests.report.generated_runs import assert_stored_like_live


def run_of(scenario, **changes):
    with warnings.catch_warnings(action="ignore"):  # some settings are bad on purpose
        run = sb.run(scenario, **changes)
    if run.digest is not None:
        assert_stored_like_live(run)
    return run


def texts(run, *kinds):
    return [one.text for one in run.timeline.entries if not kinds or one.kind in kinds]


RAFT = {"protocol": "raft", "nodes": 3, "checks": [], "duration": "3s"}
WRITES = {"clients": 1, "think": "30ms", "mix": {"put": "100%"}}


def transact(at, **amounts):
    added = {f"{node}/{at}": amount for node, amount in amounts.items()}
    return {"at": at, "node": "n1", "invoke": "Transact", "with": {"add": added}}


COMMIT = {"protocol": "2pc", "nodes": 3, "link": "20ms", "checks": [], "duration": "5s"}
COMMIT["workload"] = [transact("1s", n2=1, n3=1)]
