"""Browser test: a page that loads only a run's changes agrees with a page that is opened later."""

from __future__ import annotations

import pytest

from splitbrain.classroom.live.playgrounds import PLAYGROUNDS
from splitbrain.classroom.live.session import Session
from splitbrain.classroom.live.shared_session import Room
from tests.browser.conftest import until
from tests.browser.live_server import serving

pytestmark = pytest.mark.slow

EVERYTHING = """() => {
  const sb = splitbrain;
  const { live, unchanged, ...run } = sb.run;
  const columns = run.columns.map(([name]) => [...sb[name]]);
  const events = Array.from({ length: run.count }, (_, i) => i);
  const folded = events.filter((i) => i % 97 === 0).reverse()
    .map((i) => run.nodes.map((node) => [sb.state(node, i), sb.timers(node, i)]));
  return JSON.stringify({ run, columns, folded, lines: events.map(sb.raw) });
}"""
DOWNLOAD = """async () => {
  const file = await splitbrain.traceFile();
  return new Response(file.stream().pipeThrough(new DecompressionStream('gzip'))).text();
}"""
ACTIONS = [
    (14_000_000, {"partition": [["n4"]]}),
    (20_000_000, {"client": "c2", "put": ["x", 1]}),
    (21_000_000, {"heal": 0}),
    (5_000_000, {"crash": "n4"}),  # after a rewind
]


def test_page_that_loads_changes_has_the_data_and_states_of_a_full_load(browser):
    playground = PLAYGROUNDS["raft"]
    room = Room(Session(playground.scenario()), playground=playground)
    for server in serving(room):
        url, answers, kept = server.url(server.follower), [], []
        page, fresh = browser.new_page(), browser.new_page()
        page.on("response", answers.append)
        page.goto(url)
        for us, action in ACTIONS:
            room.session.run_to(us + 1)
            command = {"act": action, "us": us, "until": f"{max(us, 15_000_000) + 1_000_000}us"}
            state = room.do({"do": "act", "run": room.state()["run"], **command})
            until(page, f"window.splitbrain?.run?.end_us === {state['until_us'] - 1}")
            fresh.goto(url)
            until(fresh, "window.splitbrain?.run")
            assert page.evaluate(EVERYTHING) == fresh.evaluate(EVERYTHING), action
            kept.append(page.evaluate("splitbrain.run.unchanged"))
        loads = [answer.json() for answer in answers if "/run" in answer.url]
        assert loads and all("patch" in load for load in loads)
        assert kept[1] > kept[2] > kept[3] > 0  # a heal and a rewind each change earlier events
        assert page.evaluate(DOWNLOAD).encode() == b"".join(room.session.course.recorder.lines())
        page.close()
        fresh.close()
