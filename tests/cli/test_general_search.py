"""Every tool works on a failure of the general search, with nested arguments and two kinds."""

import gzip
import json
import re
import runpy
import shlex
from base64 import b64decode

import pytest

from tests.scenarios.searches import general_protocols as own

pytestmark = pytest.mark.slow

BROKEN = (f"buyer={own.__name__}:Buyer", f"office={own.__name__}:ForgetsSales")
REPAIRED = f"protocol={{buyer: {own.__name__}:Buyer, office: {own.__name__}:BoxOffice}}"


def test_failure_is_replayed_shrunk_explained_viewed_kept_and_fixed(splitbrain, folder):
    found = splitbrain("fuzz", *BROKEN, "--workers", 1, "--stop-after", 5, "--out", "campaign")
    assert found.exit_code == 1
    summary = json.loads((folder / "campaign/summary.json").read_text())

    again = splitbrain(*shlex.split(summary["failures"][0]["run"])[1:], "--json")
    assert again.exit_code == 1
    run = json.loads(again.stdout)["artifacts"]["folder"]
    assert "IDENTICAL" in splitbrain("replay", run).stdout
    explained = splitbrain("explain", run).stdout
    assert "No seat has two owners" in explained and "Seat(row=" in explained
    assert splitbrain("view", run, "--out", "page.html").exit_code == 0
    page = (folder / "page.html").read_text(encoding="utf-8")
    trace = re.search('data-part="trace">([^<]+)', page)[1]
    assert b'"Seat"' in gzip.decompress(b64decode(trace))

    assert "shrunk" in splitbrain("shrink", "campaign").output
    (minimal,) = (folder / "campaign/minimal").glob("*/minimal.yaml")
    assert minimal.read_text().count("invoke: Book") <= 3
    assert splitbrain("run", minimal).exit_code == 1
    assert splitbrain("run", minimal, "--set", REPAIRED).exit_code == 0
    kept = runpy.run_path(str(minimal.with_name("test_minimal.py")))
    (test,) = (value for name, value in kept.items() if name.startswith("test_"))
    with pytest.raises(AssertionError, match="sold_once"):
        test()

    assert splitbrain("fixed", "campaign", "--workers", 1).exit_code == 1
    assert splitbrain("fixed", "campaign", "--set", REPAIRED, "--workers", 1).exit_code == 0
