"""Reading ping output and CSV files."""

from __future__ import annotations

from pathlib import Path
from random import Random

import pytest

from splitbrain.sim.recordings.read import read_recording
from splitbrain.sim.recordings.recording import LOST, Recording, RecordingError
from splitbrain.tuning.replay import Heartbeats
from tests.sim.recordings.sample_recordings import FORMATS, HEADER, REPLY, render


def read(folder: Path, text: str, encoding: str = "utf-8") -> Recording:
    (folder / "log").write_text(text, encoding, newline="\r\n")
    return read_recording(folder / "log", loss_us=1_000_000)


@pytest.mark.moderate
@pytest.mark.parametrize("form", FORMATS)
@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "cp850"])
def test_every_format_gives_the_same_silences(form: str, encoding: str, tmp_path: Path) -> None:
    rtts = [20, *Random(encoding).choices([LOST, 20, 21, 900], [2, 9, 3, 1], k=200), 20]
    recording = read(tmp_path, render(form, rtts), encoding)
    assert (recording.probes, recording.lost) == (202, rtts.count(LOST))
    arrivals = Heartbeats(recording, recording.interval_us, round_trip=False).arrivals_us
    expected = [at * 1_000_000 + (ms - 20) * 500 for at, ms in enumerate(rtts) if ms != LOST]
    assert [at - arrivals[0] for at in arrivals] == expected


@pytest.mark.parametrize(
    ("sequences", "lengths", "lost"),
    [
        ([1, 2, 2, 3], [3], 0),
        ([1, 3, 4, 2], [4], 0),
        ([65_534, 0, 65_535, 1], [4], 0),
        ([65_530, 4], [11], 9),
        ([1, 2, 3, 1, 2], [3, 2], 0),
        ([40_000, 40_001, 1, 2], [2, 2], 0),
        ([1, 40_000], [40_000], 39_998),
    ],
)
def test_irregular_sequence_numbers(
    sequences: list[int], lengths: list[int], lost: int, tmp_path: Path
) -> None:
    found = read(tmp_path, "\n".join(REPLY.format(seq=seq, ms=5) for seq in sequences))
    assert ([len(one.rtt_us) for one in found.segments], found.lost) == (lengths, lost)


@pytest.mark.parametrize("prefix", ["", "2024-03-01 10:00:00 "])
@pytest.mark.parametrize(
    ("answered", "silence_s"), [(range(1, 11), 100), (range(51, 61), 102), (range(0), 120)]
)
def test_outage_at_the_edge_of_a_run_is_a_silence(
    prefix: str, answered: range, silence_s: int, tmp_path: Path
) -> None:
    lines = []
    for run in (range(1, 61), answered):
        lines += [HEADER, *(REPLY.format(seq=seq, ms=0) for seq in run)]
        lines += [f"60 packets transmitted, {len(run)} received, time 118000ms"]
    found = read(tmp_path, "".join(f"{prefix}{line}\n" for line in lines))
    assert (found.probes, found.interval_us) == (120, 2_000_000)
    rtts = found.segments[1].rtt_us
    assert [seq for seq, rtt in enumerate(rtts, 1) if rtt != LOST] == list(answered)
    assert max(Heartbeats(found, 2_000_000, round_trip=False).silences_us) == silence_s * 1_000_000


def test_trimmed_runs_are_reported(tmp_path: Path) -> None:
    run = render("linux", [5, 5]) + "900 packets transmitted, 800 received, time 899000ms\n"
    found = read(tmp_path, run + run)
    assert found.lost == 0
    assert "runs whose replies do not add up to ping's summary: 2" in found.notes


def test_windows_timeout_lasts_five_probes(tmp_path: Path) -> None:
    (tmp_path / "log").write_text(render("windows", [5, LOST, 5]))
    assert read_recording(tmp_path / "log").lost == 5


@pytest.mark.moderate
@pytest.mark.parametrize("form", FORMATS)
def test_damaged_file_loads_or_names_a_line(form: str, tmp_path: Path) -> None:
    rng, errors = Random(form), []
    for _ in range(30):
        text = list(render(form, [5, 6, LOST, 7, 8]))
        for _ in range(3):
            text[rng.randrange(len(text))] = rng.choice('\0\n",;-x ')
        try:
            assert read(tmp_path, "".join(text)).probes >= 2
        except RecordingError as error:
            errors.append(str(error))
    assert all(error.partition("log:")[2][0].isdigit() for error in errors)
