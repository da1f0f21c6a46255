"""A trace has the same digest in memory, in a file, and when its lines are discarded."""

from __future__ import annotations

import gzip
import hashlib
import json
from pathlib import Path

from splitbrain.protocols.api import SECOND, Map
from splitbrain.sim.cluster.recorder import Recorder, SendEffect, Step
from splitbrain.sim.cluster.trace_encoding import VALUE_CONVERTERS
from tests.sim.cluster.state_values import Point
from tests.sim.talkers import talkers


def record(keep: bool) -> Recorder:
    recorder = Recorder({"seed": 1}, keep=keep)
    cluster = talkers()
    cluster.attach_recorder(recorder)
    cluster.start()
    cluster.run_until(SECOND)
    return recorder


def test_the_digest_covers_all_lines(tmp_path: Path) -> None:
    recorder = record(keep=True)
    lines = b"".join(recorder.lines())
    assert recorder.digest == hashlib.blake2b(lines, digest_size=16).hexdigest()
    assert recorder.digest == record(keep=False).digest
    recorder.write(tmp_path / "trace.jsonl.gz", SECOND)
    *before, end = gzip.decompress((tmp_path / "trace.jsonl.gz").read_bytes()).splitlines(True)
    assert b"".join(before) == lines
    assert json.loads(end)["end"]["digest"] == recorder.digest
    assert [path.name for path in tmp_path.iterdir()] == ["trace.jsonl.gz"]


def test_half_of_a_surrogate_pair_reads_back_as_its_escape() -> None:
    """UTF-8 has no such character; everything else in the line and its block stays as it is."""

    def lines(text: str) -> list[bytes]:
        recorder = Recorder()
        recorder.record_event(0, "n1", "fault", -1, text=text)
        for number in (1, 2):
            step = Step(number, 5, "n1", "timer", None, value=VALUE_CONVERTERS[Point](Point(0.1)))
            recorder.pending.append(step)
        step.effects = [SendEffect("n2", VALUE_CONVERTERS[Point](Point(text, Map({text: 2**70}))))]
        return list(recorder.lines())

    assert lines("a\ud800") == lines(r"a\ud800")


def test_long_lines_are_encoded_singly_with_the_same_bytes(monkeypatch) -> None:
    usual, sizes, store = record(keep=True), [], Recorder._store
    expected = list(usual.lines()), usual.digest
    monkeypatch.setattr("splitbrain.sim.cluster.recorder._MAX_BATCH_BYTES", 0)
    monkeypatch.setattr("splitbrain.sim.cluster.instrumented_step.BLOCK", 4)
    monkeypatch.setattr(Recorder, "_store", lambda r, b: sizes.append(len(b)) or store(r, b))
    singly = record(keep=True)
    assert set(sizes[1:]) == {1}
    assert (list(singly.lines()), singly.digest) == expected
