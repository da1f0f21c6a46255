"""Generate ``pickles/`` of release 4b54edea. See ``../README.md``."""

from __future__ import annotations

import gzip
import json
import pickle
from pathlib import Path

import splitbrain as sb
from splitbrain.protocols.assumptions import Assumptions
from tests.compat.fuzz_events import OwnFile, digests

PICKLES = Path(__file__).resolve().parent / "pickles"

RAFT = {"protocol": "raft", "nodes": 3, "duration": "2s", "checks": ["replicated-log"]}
CALLS = [{"at": "1s", "client": "c1", "put": ["x", 1]}, {"at": "1.5s", "client": "c1", "get": "x"}]
REGIONS = {"regions": {"place": ["Dallas", "Frankfurt", "Dallas"]}}
SCENARIOS = {
    "calls": {"protocol": "raft", "checks": "auto", "traffic": {"clients": 1, "calls": CALLS}},
    "nemesis": {**RAFT, "nemesis": {"stop": "1s"}},
    "regions": {**RAFT, "topology": REGIONS},
}
FAILING = {**RAFT, "nemesis": "auto", "checks": [{"finally": {"that": "operator:not_"}}]}


def main() -> None:
    objects = {name: sb.load(data) for name, data in SCENARIOS.items()}
    events = {name: digests(OwnFile(data, (1,)), None) for name, data in SCENARIOS.items()}
    objects["campaign"] = sb.campaign(SCENARIOS["calls"], seeds=1, workers=1)
    objects["sweep"] = sb.sweep(SCENARIOS["calls"], {"nodes": [3]}, seeds=1, workers=1)
    # A scenario keeps its trial run once a seed has needed it, and a campaign its failures.
    objects["failures"] = sb.campaign(FAILING, seeds=1, workers=1)
    objects["fixed"] = sb.fixed(objects["failures"])
    objects["assumptions"] = Assumptions(crashes="none")
    objects["property"] = sb.always("some node exists", bool)
    PICKLES.mkdir(exist_ok=True)
    (PICKLES / "digests.json").write_text(json.dumps(events, indent=2) + "\n")
    for name, value in objects.items():
        (PICKLES / f"{name}.pickle.gz").write_bytes(gzip.compress(pickle.dumps(value), mtime=0))


if __name__ == "__main__":
    main()
