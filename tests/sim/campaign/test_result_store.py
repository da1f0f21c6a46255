"""Result rows are flushed immediately, read in key order, and skipped if truncated."""

from __future__ import annotations

from pathlib import Path

from splitbrain.sim.campaign.result_store import Rows, decode_row, encode_row


def test_rows_are_in_the_file_as_soon_as_they_are_added(tmp_path: Path) -> None:
    rows = Rows(tmp_path / "new" / "rows.jsonl", "seed")
    assert rows.read() == {}
    with rows:
        line = rows.append_row({"seed": 7, "text": "é"})
        assert (
            (tmp_path / "new" / "rows.jsonl").read_bytes()
            == line
            == b'{"seed":7,"text":"\xc3\xa9"}\n'
        )
        rows.append_row({"seed": 3})
        assert list(rows.read()) == [3, 7]


def test_truncated_and_invalid_lines_are_skipped(tmp_path: Path) -> None:
    path = tmp_path / "rows.jsonl"
    path.write_bytes(b'{"seed":2}\n\n[1]\n{"other":1}\nnonsense\n{"seed":1,"x":2}\n{"seed":9')
    assert {key: decode_row(line) for key, line in Rows(path, "seed").read().items()} == {
        1: {"seed": 1, "x": 2},
        2: {"seed": 2},
    }


def test_last_row_wins_for_a_duplicate_key(tmp_path: Path) -> None:
    rows = Rows(tmp_path / "rows.jsonl", "seed")
    with rows:
        rows.append_row({"seed": 1, "try": 1})
        rows.append_row({"seed": 1, "try": 2})
    assert [decode_row(line)["try"] for line in rows.read().values()] == [2]


def test_writing_replaces_all_lines(tmp_path: Path) -> None:
    rows = Rows(tmp_path / "rows.jsonl", "seed")
    rows.write(encode_row({"seed": seed}) for seed in (1, 2))
    rows.write([encode_row({"seed": 3})])
    assert list(rows.read()) == [3]
    assert [path.name for path in tmp_path.iterdir()] == ["rows.jsonl"]
