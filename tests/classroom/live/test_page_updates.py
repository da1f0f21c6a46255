"""Tests that a page which loads only a run's changes has the same data as after a full load."""

from __future__ import annotations

import base64
import gzip
import io
import random

import pytest

from splitbrain.classroom.live.playgrounds import PLAYGROUNDS
from splitbrain.report.run_timeline import states
from splitbrain.report.run_timeline.narration import narrate
from splitbrain.report.run_timeline.record import record_run, record_trace
from splitbrain.scenarios.checks.hints.guarantees import check_so_far
from splitbrain.sim.validation import FieldError
from splitbrain.views.viewer import growing_page
from splitbrain.views.viewer.event_columns import Columns
from splitbrain.views.viewer.growing_page import GrowingPage
from splitbrain.views.viewer.guarantees import guarantees_so_far
from splitbrain.views.viewer.page_data import page_data
from splitbrain.views.viewer.run_loading import Source
from tests.classroom.live.rooms import OPERATIONS, act, room_of, run_until

pytestmark = pytest.mark.moderate


class Page:
    """Holds the index and the trace, and patches them as ``app/data.js`` does."""

    def __init__(self):
        self.checksum, self.parts, self.received = "", {}, 0

    def load(self, data):
        self.received = 0
        for name in ("index", "trace"):
            added = gzip.decompress(base64.b64decode(data[name]))
            self.received += len(added)
            known, stream = self.parts.get(name), io.BytesIO(added)
            ranges = data["patch"][name] if "patch" in data else [(-1, len(added))]
            self.parts[name] = b"".join(
                stream.read(size) if at < 0 else known[at : at + size] for at, size in ranges
            )
        self.checksum = data.get("checksum", "")
        return self.parts

    def update(self, version):
        return self.load(version.to_json(self.checksum))


@pytest.fixture
def small_blocks(monkeypatch):
    monkeypatch.setattr(growing_page, "BLOCK_EVENTS", 4)
    monkeypatch.setattr(growing_page, "CHECKPOINT_EVENTS", 8)


def full_load(lines, end_us, narration, guarantees=None):
    trace = b"".join((*lines, b'{"end":{"t":%d}}\n' % end_us))
    source = Source(trace, narration=narration, guarantees=guarantees)
    return Page().update(page_data(source, quick=True))


def random_commands(name, room, rng):
    """Yield commands for a playground: actions, heals, and actions after a rewind."""
    playground, now = PLAYGROUNDS[name], 1
    while True:
        step_us = playground.lookahead_us // 4
        now = max(1, now + rng.randrange(-step_us, 2 * step_us))
        run_until(room, now + step_us)
        node = rng.choice(room.session.branch.scenario.nodes)
        faults = [{kind: node} for kind in ("crash", "recover", "pause", "resume")]
        faults += [{"partition": [[node]]}] * 2
        cuts = [one["index"] for one in room.data().page.about["faults"] if one["cut"]]
        faults += [{"heal": index} for index in cuts[-1:]] * 4
        action = rng.choice(faults + [OPERATIONS[name]] * 2 if name in OPERATIONS else faults)
        yield {"do": "act", "act": action, "us": now, "run": room.state()["run"]}
        if rng.random() < 0.1:
            parameter = rng.choice(playground.parameters)
            yield {"do": "set", "path": parameter.path, "value": rng.choice(parameter.values)}


@pytest.mark.usefixtures("small_blocks")
@pytest.mark.parametrize("name", PLAYGROUNDS)
def test_patched_data_equals_a_full_load_after_actions_heals_and_rewinds(name):
    room, rng = room_of(name), random.Random(name)
    eager, lagging, done = Page(), Page(), []
    commands = random_commands(name, room, rng)
    while len(done) < 10 or not any("heal" in one.get("act", ()) for one in done):
        try:
            room.do(command := next(commands))
        except FieldError:  # such as the recovery of a node that is up
            continue
        done.append(command)
        course = room.session.course
        narration = narrate(record_run(course.result(checked=False)), is_over=False)
        guarantees = guarantees_so_far(check_so_far(course.result(checked=False)))
        expected = full_load(course.recorder.lines(), course.until_us - 1, narration, guarantees)
        assert eager.update(room.data().page) == expected, done
        if len(done) % 4 == 0:
            assert lagging.update(room.data().page) == expected, done
    assert Page().update(room.data().page) == expected
    assert eager.received < sum(map(len, expected.values()))


@pytest.mark.usefixtures("small_blocks")
def test_trace_that_only_grows_is_narrated_as_a_whole_trace_is():
    room = room_of("raft")
    act(room, {"client": "c4", "put": ["x", 1]}, 400_000)
    act(room, {"partition": [["n4"]]}, 600_000)
    act(room, {"client": "c4", "put": ["x", 2]}, 610_000)
    run_until(room, 2_000_000)
    act(room, {"heal": 0}, 1_300_000)
    act(room, {"crash": "n1"}, 1_600_000)
    course, growing, page = room.session.course, GrowingPage(), Page()
    trace = list(course.recorder.lines())
    for count in range(1, len(trace), 13):
        lines, end_us = trace[: count + 1], course.time_of(count - 1)
        version = growing.update(lines, end_us)
        record = record_trace(lines, end_us, None, version.about["beginnings"])
        assert page.update(version) == full_load(lines, end_us, narrate(record, is_over=False))
    assert {"fault", "leader"} <= {line["kind"] for line in version.about["narration"]}


def test_transaction_that_times_out_is_narrated_from_all_its_events():
    room = room_of("two-phase-commit")
    act(room, {"partition": [["n3"]]}, 1000)
    act(room, {"node": "n1", "invoke": "Transact", "with": {"write": {"n2/x": 1, "n3/x": 1}}}, 2000)
    run_until(room, 5_000_000)
    record = record_run(room.session.course.result(checked=False))
    assert room.data().page.about["narration"] == narrate(record, is_over=False)


def test_narration_reads_no_field_that_a_growing_page_skips():
    assert states._Delta.__annotations__.keys() <= growing_page.FOLLOWED_FIELDS


def test_heal_of_an_early_partition_reads_and_sends_only_its_block_and_the_end(monkeypatch):
    room, page = room_of("raft"), Page()
    act(room, {"partition": [["n2"]]}, 1000)
    run_until(room, 30_000_000)
    before = page.update(room.data().page)["trace"].splitlines()
    scanned, add = [], Columns.add
    monkeypatch.setattr(Columns, "add", lambda *given: scanned.append(given[2]) or add(*given))
    act(room, {"heal": 0}, 29_900_000)
    after = page.update(room.data().page)["trace"].splitlines()
    assert after[1:100] != before[1:100]
    assert min(scanned) >= 3 * growing_page.CHECKPOINT_EVENTS
    assert page.received < sum(map(len, after)) / 8


def test_pages_with_the_same_version_share_an_answer_and_others_get_everything(monkeypatch):
    monkeypatch.setattr(growing_page, "MAX_VERSIONS", 2)
    room, checksums = room_of("raft"), []
    for us in (2_000_000, 3_000_000, 4_000_000):
        run_until(room, us)
        checksums.append(room.data().page.checksum)
    version = room.data().page
    assert "patch" in version.to_json(checksums[1])
    assert version.to_json(checksums[1]) is version.to_json(checksums[1])
    assert "patch" not in version.to_json()
    assert version.to_json(checksums[0]) is version.to_json("nonsense") is version.to_json()
    assert room.ask(f"/run?known={checksums[1]}", None)[1].keys() >= {"version", "patch"}


def test_run_that_is_too_long_for_a_page_is_sent_in_full(monkeypatch):
    room, page = room_of("raft"), Page()
    page.update(room.data().page)
    monkeypatch.setattr(growing_page, "MAX_PAGE_EVENTS", 10)
    run_until(room, 2_000_000)
    assert room.data().page.to_json(page.checksum).keys() == {"index", "trace"}


def test_update_reads_the_states_of_a_run_once(monkeypatch):
    room, calls = room_of("raft"), []
    run_until(room, 1_000_000)
    room.data()
    monkeypatch.setattr(
        "splitbrain.report.run_timeline.record.read_states",
        lambda *arguments: calls.append(1) or states.read_states(*arguments),
    )
    run_until(room, 2_000_000)
    room.data()
    assert len(calls) == 1
