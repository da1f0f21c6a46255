"""The workers of a real ``splitbrain campaign`` process, which forks them if that is safe."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform != "linux", reason="only it forks")]

SCRIPT = "{protocol: command, nodes: 1, duration: 1s, parameters: {command: python idle.py}}"
OWN_MODULE = """
from splitbrain.protocols.dissemination.anti_entropy import AntiEntropy

class Own(AntiEntropy): pass
"""
OWN_PROTOCOL = "{protocol: 'own:Own', nodes: 2, duration: 1s}"


def start(folder: Path, scenario: str, *words: str, **variables: str) -> subprocess.Popen[str]:
    (folder / "idle.py").write_text("import time\ntime.sleep(5)\n")
    (folder / "own.py").write_text(OWN_MODULE)
    (folder / "s.yaml").write_text(scenario)
    inherited = {k: v for k, v in os.environ.items() if k != "PYTHONHASHSEED"}
    command = ["splitbrain", "fuzz", "s.yaml", "--trust", "--workers", "2", "-o", "out", *words]
    return subprocess.Popen(
        [sys.executable, "-W", "default::DeprecationWarning", "-m", *command],
        cwd=folder, env=inherited | variables, text=True, start_new_session=True,
        stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
    )  # fmt: skip


@pytest.mark.parametrize(("scenario", "imports"), [(SCRIPT, 1), (OWN_PROTOCOL, 3)])
def test_the_simulator_is_imported_once_unless_the_command_has_loaded_user_code(
    tmp_path: Path, scenario: str, imports: int
) -> None:
    with start(tmp_path, scenario, "--num-seeds", "2", PYTHONPROFILEIMPORTTIME="1") as command:
        _, errors = command.communicate()
    assert len((tmp_path / "out/seeds.jsonl").read_bytes().splitlines()) == 2
    # A spawned worker that gets no seed may never import the simulator, but it does import this.
    assert errors.count(" splitbrain.sim.campaign.pools\n") == imports
    assert "Warning:" not in errors


READS_A_FILE = """
from pathlib import Path

from splitbrain.protocols.dissemination.rumor import RumorMongering

Path(__file__).with_name("settings.txt").read_text()

class Own(RumorMongering): pass
"""


def test_workers_are_forked_before_a_class_is_loaded_and_import_it_from_its_folder(
    tmp_path: Path,
) -> None:
    (tmp_path / "own.py").write_text(READS_A_FILE)
    (tmp_path / "settings.txt").write_text("")
    words = ["fuzz", "own:Own", "--num-seeds", "1", "--workers", "2", "--out", "out"]
    done = subprocess.run(
        [sys.executable, "-P", "-X", "importtime", "-m", "splitbrain", *words],
        cwd=tmp_path, capture_output=True, text=True, check=False,
    )  # fmt: skip
    assert "HOLDS" in done.stdout
    assert done.stderr.count(" splitbrain.sim.campaign.pools\n") == 1
    assert "settings.txt" in (tmp_path / "out/inputs.json").read_text()


def test_worker_of_a_program_that_passes_does_not_load_the_explainer(tmp_path: Path) -> None:
    with start(tmp_path, SCRIPT, "--num-seeds", "4", PYTHONPROFILEIMPORTTIME="1") as command:
        _, imports = command.communicate()
    assert "splitbrain.search.campaign.seed_job" in imports
    assert "splitbrain.report.explanation.explainer" not in imports


@pytest.mark.timeout(120)  # a campaign that does not survive may hang
@pytest.mark.parametrize("scenario", [SCRIPT, OWN_PROTOCOL], ids=["forked", "spawned"])
def test_a_campaign_survives_a_killed_worker_and_ctrl_c(tmp_path: Path, scenario: str) -> None:
    rows = tmp_path / "out/seeds.jsonl"

    def await_more_rows(count: int) -> None:
        before = rows.read_bytes().count(b"\n") if rows.exists() else 0
        while not rows.exists() or rows.read_bytes().count(b"\n") < before + count:
            assert command.poll() is None
            time.sleep(0.02)

    with start(tmp_path, scenario, "--num-seeds", "1000000", "--chunk", "1") as command:
        try:
            await_more_rows(1)
            report = next(tmp_path.glob("out/.splitbrain-workers-*/*"))  # named after its worker
            os.kill(int(report.name), signal.SIGKILL)
            await_more_rows(20)
            os.killpg(command.pid, signal.SIGINT)
            _, errors = command.communicate()
        finally:
            command.kill()
    assert command.returncode == 130
    assert "add --resume --out out to continue" in errors
    assert "Traceback" not in errors and "Warning:" not in errors
    assert b"worker died" not in rows.read_bytes()
