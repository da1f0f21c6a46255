"""Every front end loads the same search, from the file of the scenario's release."""

import inspect
import shutil
import sys

import pytest

import splitbrain as sb
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.dissemination.rumor import RumorMongering
from splitbrain.scenarios.loader import find, load_scenario, scenario_of
from splitbrain.scenarios.process.class_under_test import under_test
from splitbrain.scenarios.releases import CURRENT, Release
from splitbrain.scenarios.runs.fitting_record import fitting_remarks
from splitbrain.scenarios.searches import files
from splitbrain.scenarios.searches.class_fitting import fitted_data
from splitbrain.testing.local_code import with_named_code

pytestmark = pytest.mark.moderate


class Patient(RumorMongering):
    period_us = 3 * sb.SECOND


@pytest.fixture
def frozen(tmp_path, monkeypatch):
    """Frozen copies of ``fuzz-rumor`` for 0.5 and 1.1, which differ in their title."""
    for release in ("0.5", "1.1"):
        (tmp_path / release).mkdir()
        lines = find("fuzz-rumor").read_text().splitlines()
        others = [line for line in lines if not line.startswith("title:")]
        (tmp_path / release / "fuzz-rumor.yaml").write_text(
            "\n".join([f"title: of {release}", *others])
        )
    monkeypatch.setattr(files, "FROZEN", tmp_path)


@pytest.mark.parametrize(("release", "title"), [("0.4", "of 0.5"), ("0.6", "of 1.1")])
@pytest.mark.slow
def test_release_loads_the_first_copy_that_is_not_older(frozen, release, title):
    assert sb.load("fuzz-gossip", release=release).title == title


@pytest.mark.slow
def test_release_of_a_loaded_search_keeps_its_overrides(frozen):
    loaded = sb.load(sb.load("fuzz-gossip", nodes=9), seeds=[4])
    earlier = sb.load(loaded, release="1.1")
    assert (earlier.title, len(earlier.nodes)) == ("of 1.1", 9)
    assert sb.load(loaded, release=str(CURRENT)).title == loaded.title != earlier.title


def test_search_that_a_release_lacked_is_read_from_its_current_file():
    current = files.PORTABLE / "store.yaml"
    assert files.file_in_release(current, Release(1, 1)) == current


@pytest.mark.slow
def test_copy_of_a_search_says_that_it_replaces_the_defaults_of_a_class(tmp_path):
    copy = shutil.copy(find("fuzz-gossip"), tmp_path)
    change = f"protocol={__name__}:Patient"
    (note,) = map(str, fitting_remarks(load_scenario(copy, [change])))
    assert note.startswith("this scenario replaces Patient's own period")
    (note,) = map(str, fitting_remarks(load_scenario("fuzz-gossip", [change])))
    assert note.startswith("every seed keeps Patient's own period")


@pytest.mark.slow
def test_copied_source_keeps_the_file_that_each_front_end_gave_it(tmp_path, monkeypatch):
    shutil.copy(inspect.getfile(RumorMongering), tmp_path / "copied_rumor.py")
    monkeypatch.syspath_prepend(tmp_path)
    changes = {"protocol": "copied_rumor:RumorMongering"}
    try:
        assert scenario_of("fuzz-gossip", changes).name == "fuzz-rumor"
        assert scenario_of("fuzz-gossip", changes, prefers_portable=True).name == "fuzz-gossip"
    finally:
        del sys.modules["copied_rumor"]


def test_option_is_not_drawn_for_a_subclass_that_has_taken_its_name():
    class Own(RaftServer):
        keep_alive: int = 3

    assert under_test(Own).taken_options == ["keep_alive"]
    raw = {"protocol": "raft", "draw": {"parameters.keep_alive": ["0s", "1s"], "nodes": [3, 5]}}
    drawn = fitted_data(raw, with_named_code({"protocol": Own}))["draw"]
    assert drawn == {"nodes": [3, 5]}
