"""Nothing in a playground overlaps or is cut off, at any size and at any moment of a story."""

from __future__ import annotations

from contextlib import contextmanager
from itertools import product
from pathlib import Path

import pytest

from splitbrain.classroom.live.playgrounds import PLAYGROUNDS
from splitbrain.classroom.live.session import Session
from splitbrain.classroom.live.shared_session import Room
from tests.browser.conftest import resize, until
from tests.browser.live_server import serving

pytestmark = pytest.mark.slow

CHECK = Path(__file__).with_name("picture_layout.js").read_text(encoding="utf-8")
SIZES = {"projector": (1920, 1080), "laptop": (1366, 768), "phone": (390, 844)}
STORY_S = 48  # like all times of a story, in seconds of playback
RESIZABLE = [name for name in PLAYGROUNDS if name != "detectors"]
CASES = ["detectors-2", *(f"{name}-{nodes}" for name, nodes in product(RESIZABLE, (3, 5, 9)))]
LONG_VALUE = "a value that fits in no cell of the log, and in no label of a message"


def story(name, nodes):
    """Return (time, action) pairs: the protocol's own work under two partitions and a crash."""
    minority, last = nodes[: len(nodes) // 2], nodes[-1]
    faults = [
        (10, {"partition": [minority]}),
        (22, {"heal": "all"}),
        (28, {"crash": last}),
        (36, {"partition": {"bridge": "n2"} if len(nodes) > 2 else [minority]}),
        (44, {"heal": "all"}),
    ]
    transact = {"invoke": "Transact", "node": "n1"}
    add = {f"{node}/x": 1 for node in nodes[1:]}
    work = {
        "raft": [
            (1, {"fire": "n1", "type": "ElectionTimeout"}),
            (4, {"client": "c1", "put": ["x", 1]}),
            (6, {"client": "c1", "put": ["configuration", LONG_VALUE]}),
            (11, {"client": "c1", "put": ["x", 12]}),
            (32, {"fire": nodes[:-1], "type": "ElectionTimeout"}),
        ],
        "two-phase-commit": [
            (1, {**transact, "with": {"add": {**add, "n2/x": -1}}}),
            (7, {**transact, "with": {"add": add}}),
            (29, {**transact, "with": {"add": add}}),
        ],
        "detectors": [
            (2, {"network": "jitter", "to": "4s"}),
            (24, {"network": "loss", "to": "5%"}),
        ],
        "gossip": [
            (at, {"invoke": "Publish", "node": node, "with": {"rumor": rumor}})
            for at, node, rumor in ((1, "n1", "A"), (11, "n1", "B"), (24, "n2", "C"))
        ],
    }
    return sorted(faults + work.get(name, []), key=lambda step: step[0])


@contextmanager
def after_story(browser, case):
    """Yield the teacher's page after the whole story, and the story's length in µs."""
    name, _, count = case.rpartition("-")
    playground, nodes = PLAYGROUNDS[name], [f"n{at + 1}" for at in range(int(count))]
    second_us = round(playground.speed * 1e6)
    changes = {"nodes": len(nodes), "duration": f"{STORY_S * second_us}us"}
    if name == "two-phase-commit":
        changes["parameters.shards"] = nodes[1:]
    session = Session(playground.scenario(changes))
    for at, action in story(name, nodes):
        session.act(action, at_us=at * second_us)
    for server in serving(Room(session, playground=playground, stop_us=STORY_S * second_us)):
        page = browser.new_page(reduced_motion="reduce")
        page.goto(server.url(server.teacher))
        page.locator(".stage[aria-busy=false]").wait_for()
        until(page, "splitbrain.run.digest")
        page.evaluate(f"() => {{ {CHECK} }}")
        yield page, STORY_S * second_us
        page.close()


def inspect(page, end_us, moments):
    """Return what the check finds at each size, at moments that are in step with no timer."""
    found = {}
    for offset, (size, window) in enumerate(SIZES.items()):
        resize(page, *window)
        parts = sorted((0.6180339887 * (offset * moments + at)) % 1 for at in range(moments))
        times = [round(part * end_us) for part in parts]
        frames = page.evaluate("(times) => times.map(inspectPicture)", times)
        found.update({(size, us): frame for us, frame in zip(times, frames, strict=True)})
    return found


def assert_legible(frames):
    assert {at: frame["defects"] for at, frame in frames.items() if frame["defects"]} == {}
    # Hiding the text would avoid every overlap, too.
    replies, answers = (sum(one[key] for one in frames.values()) for key in ("replies", "answers"))
    assert answers >= 0.75 * replies and not any(one["unmarked"] for one in frames.values())
    labelled = [frame["labels"] > 0 for frame in frames.values() if frame["messages"]]
    assert sum(labelled) >= 0.8 * len(labelled) > 0


def test_nothing_overlaps_or_is_cut_off_among_nine_raft_servers(browser):
    with after_story(browser, "raft-9") as (page, end_us):
        assert_legible(inspect(page, end_us, moments=3))


@pytest.mark.long
@pytest.mark.parametrize("case", CASES)
def test_nothing_overlaps_or_is_cut_off_in_any_playground(browser, case):
    with after_story(browser, case) as (page, end_us):
        assert_legible(inspect(page, end_us, moments=24))


def test_log_shows_a_long_command_on_a_click_and_a_crashed_nodes_committed_entries(browser):
    with after_story(browser, "raft-3") as (page, end_us):
        page.evaluate("(us) => inspectPicture(us)", end_us * 30 // STORY_S)
        row = page.locator(".state [data-key=n3]")
        assert "crashed" in row.inner_text()
        assert row.locator(".cell.solid b").all_inner_texts() == ["no-op", "x=1", "put", "no-op"]
        row.get_by_text("put").click()
        assert LONG_VALUE in page.locator(".menu .fields").inner_text()
