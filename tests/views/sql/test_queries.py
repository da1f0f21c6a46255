"""The SQL export agrees with the trace, and the manual's example queries work."""

from __future__ import annotations

import re
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from splitbrain.scenarios.loader import load_scenario
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.validation import FieldError
from splitbrain.views.sql.export import write
from splitbrain.views.sql.query import ask
from splitbrain.views.sql.value_encoding import cell
from splitbrain.views.trace_lines import TraceLines
from splitbrain.views.viewer.initial_state import StateReplayer, build_initial_states
from splitbrain.views.viewer.run_loading import Source, source_of

pytestmark = pytest.mark.moderate


QUESTIONS = re.findall(
    r"^-- (.+\?)\n([^;]+);$",
    (Path(__file__).parents[3] / "examples" / "queries.sql").read_text(encoding="utf-8"),
    re.MULTILINE,
)
FAULTS = "[{at: 2s, for: 2s, partition: {minority: leader}}, {at: 3s, for: 1s, crash: n3}]"
SHORT = {"duration": "7s", "traffic.until": "6s", "faults": FAULTS}


@pytest.fixture(scope="module")
def source() -> Source:
    changes = [f"{path}={value}" for path, value in SHORT.items()]
    scenario = load_scenario("raft-split-brain", changes=changes)
    return source_of(run_scenario(scenario, 1))


@pytest.fixture(scope="module")
def tables(source: Source, tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("tables") / "run.sqlite"
    write(source, path)
    return path


def rows(tables: Path, question: str) -> list[tuple[object, ...]]:
    return [row for answer in ask(tables, question) for row in answer.rows]


def test_there_are_twenty_five_example_queries() -> None:
    assert len(QUESTIONS) == 25


NOTHING = ("What was still in flight at the end?", "Which checks were violated, and when?")


@pytest.mark.slow
@pytest.mark.parametrize(("asked", "question"), QUESTIONS, ids=[asked for asked, _ in QUESTIONS])
def test_example_query_returns_rows(tables: Path, asked: str, question: str) -> None:
    assert rows(tables, question) or asked in NOTHING or "never had" in asked


@pytest.mark.parametrize("share", (0.1, 0.45, 0.8))
def test_states_table_matches_the_trace(source: Source, tables: Path, share: float) -> None:
    lines = iter(TraceLines.of(source.trace))
    past, until = (
        StateReplayer(build_initial_states(source.header())),
        int(source_events(tables) * share),
    )
    next(lines)
    for _, line in zip(range(until), lines, strict=False):
        past.add(line)
    at = rows(tables, f"SELECT at_s FROM events WHERE event = {until - 1}")[0][0]
    later = rows(tables, f"SELECT at_s FROM events WHERE event = {until}")[0][0]
    now = f"from_s <= {at} AND until_s > {at}"
    assert at != later
    reported = dict(
        ((node, field), value)
        for node, field, value in rows(
            tables, f"SELECT node, field, value FROM states WHERE key IS NULL AND {now}"
        )
    )
    counted = dict(
        rows(tables, f"SELECT node, count(*) FROM states WHERE field = 'log' AND {now} GROUP BY 1")
    )
    for name in source.header()["nodes"]:
        if not past.nodes[name]["up"]:
            assert name == "n3" and (name, "role") not in reported
            continue
        fields = past.nodes[name]["fields"]
        for field in ("role", "current_term", "commit_index", "voted_for"):
            assert reported[name, field] == cell(fields[field]), (name, field)
        assert counted.get(name, 0) == len(fields["log"]["entries"])


def source_events(tables: Path) -> int:
    (count,) = rows(tables, "SELECT count(*) FROM events")[0]
    assert isinstance(count, int)
    return count


def test_messages_table_records_each_outcome(source: Source, tables: Path) -> None:
    assert source.result is not None
    counted = source.result["messages"]
    fates = dict(rows(tables, "SELECT fate, count(*) FROM messages GROUP BY fate"))
    assert fates["arrived"] == counted["delivered"]
    assert sum(map(int, fates.values())) == counted["sent"]  # type: ignore[call-overload]
    assert not rows(tables, "SELECT * FROM messages WHERE sent_s IS NULL OR ended_s < sent_s")


def test_replayed_copy_has_the_time_at_which_its_original_was_sent(tmp_path: Path) -> None:
    faults = "faults=[{at: 0s, for: 1s, message: all, does: replay, times: all}]"
    scenario = load_scenario(
        "raft-split-brain", changes=["duration=2s", "traffic.until=1s", faults]
    )
    write(source_of(run_scenario(scenario, 1)), tmp_path / "run.sqlite")
    assert rows(tmp_path / "run.sqlite", "SELECT * FROM messages WHERE ended_s > sent_s + 0.1")
    assert not rows(tmp_path / "run.sqlite", "SELECT * FROM messages WHERE sent_s IS NULL")


@pytest.mark.parametrize(
    ("question", "hint"),
    (
        ("SELECT nod FROM states", "did you mean 'node'?"),
        ("SELECT * FROM state", "did you mean 'states'?"),
        ("DELETE FROM states", "read-only"),
        ("ATTACH 'other.sqlite' AS other", "read-only"),
        ("SELECT 1; SELECT 2", "one statement"),
        ("", "SELECT count(*)"),
        ("which node led?", "--schema"),
    ),
)
def test_invalid_query_gives_a_hint(tables: Path, question: str, hint: str) -> None:
    with pytest.raises(FieldError, match=re.escape(hint)):
        rows(tables, question)


def test_database_has_the_application_id(tables: Path) -> None:
    with closing(sqlite3.connect(tables)) as database:
        assert database.execute("PRAGMA application_id").fetchone() == (0x53504C54,)
        assert database.execute("PRAGMA integrity_check").fetchone() == ("ok",)
