"""A report is about the code that ran, and says why some of it did not."""

import sys

import pytest

import splitbrain as sb
from splitbrain.protocols.consensus.raft.options import RaftOptions
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat
from splitbrain.report.explanation import explain

pytestmark = pytest.mark.moderate

RESTART = {"nodes": 3, "faults": [{"at": "3s", "for": "2s", "crash": "n3"}], "checks": "auto"}
DEAF = """
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat


class Deaf(PushHeartbeat):
    def receive_heartbeat(self, ctx, src, m):
        if m.generation == 1:
            super().receive_heartbeat(ctx, src, m)
"""


@pytest.fixture
def deaf(tmp_path, monkeypatch, request):
    """Return a file with a broken class, and its loaded scenario."""
    module = f"deaf_{request.node.name}"
    file = tmp_path / f"{module}.py"
    file.write_text(DEAF)
    monkeypatch.syspath_prepend(tmp_path)
    yield file, sb.load({"protocol": f"{module}:Deaf", **RESTART})
    del sys.modules[module]


def test_departure_quotes_the_line_that_ran_although_it_has_been_fixed(deaf):
    file, scenario = deaf
    file.write_text("# fixed\n" + DEAF.replace("== 1", ">= 1"))
    assert explain(sb.run(scenario)).departure.statement == "if m.generation == 1:"


def test_campaign_says_that_a_file_has_changed_only_if_it_has(deaf):
    file, scenario = deaf
    assert "has changed" not in str(sb.campaign(scenario, 1).summary.get("notes"))
    file.write_text(DEAF.replace("== 1", ">= 1"))
    assert f"{file.name} has changed" in str(sb.campaign(scenario, 1).summary["notes"])


class Configured(PushHeartbeat):
    def __init__(self, **parameters):
        super().__init__(**parameters, interval_us=1)


class Validated(PushHeartbeat):
    def __post_init__(self):
        raise ValueError("needs a quorum size")


class ValidatedAtStart(PushHeartbeat):
    def __post_init__(self):
        assert self.peers

    def on_start(self, ctx):
        self.__post_init__()
        super().on_start(ctx)


@sb.process
class FromScratch:
    def __init__(self):
        self.count = 0

    def on_start(self, ctx):
        pass


def notes_on(cls, **scenario):
    return " ".join(sb.run({"protocol": f"{__name__}:{cls.__name__}", **scenario}).notes)


@pytest.mark.parametrize(("cls", "name"), [(Configured, "__init__"), (Validated, "__post_init__")])
def test_constructor_of_a_subclass_is_named_as_never_run(cls, name):
    notes = notes_on(cls, **RESTART)
    assert f"{cls.__name__}.{name}" in notes and "on_start" in notes


def test_constructor_of_a_class_written_from_scratch_is_named_too():
    assert "FromScratch.__init__" in notes_on(FromScratch, nodes=1, duration="1s")


def test_constructor_that_the_class_calls_itself_is_not_named():
    assert "never ran" not in notes_on(ValidatedAtStart, **RESTART)


class KeepsWholeLog(RaftServer):
    options = RaftOptions(trailing=5000, window=512)

    def send_snapshot(self, ctx, peer):
        assert peer != self.me
        super().send_snapshot(ctx, peer)


class HasDeadLine(RaftServer):
    """Its unreached line has nothing to do with its defaults."""

    options = RaftOptions(trailing=5000, window=512)

    def append_entry(self, ctx, command):
        if command == "never":
            return
        super().append_entry(ctx, command)


@pytest.mark.slow
def test_default_that_rules_code_out_is_named_with_its_override():
    notes = " ".join(sb.campaign(KeepsWholeLog, 8).summary["notes"])
    assert "own trailing kept KeepsWholeLog.send_snapshot" in notes
    assert "--set parameters.trailing=" in notes and "parameters.window" not in notes


@pytest.mark.slow
def test_no_default_is_blamed_for_code_that_does_not_run_without_it_either():
    notes = " ".join(sb.campaign(HasDeadLine, 4).summary["notes"])
    assert "never ran" in notes and "from running" not in notes
