"""The settings of a node."""

from __future__ import annotations

import os
import sys
import sysconfig
from pathlib import Path
from typing import Any

import pytest

from splitbrain.grpc_demo.config import NodeConfig, build_process, parse
from splitbrain.protocols.api import process

pytestmark = pytest.mark.moderate


def test_invalid_arguments_report_the_expected_format(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    base = ["--id", "n1", "--dir", str(tmp_path / "n1")]
    for more, why in (
        (["--listen", "0.0.0.0:0"], "without TLS a node listens on loopback only"),
        (["--listen", "127.0.0.1:0", "--peers", "n2"], "expected id=host:port"),
        (["--listen", "127.0.0.1:0", "--process", "os:path"], "not declared with @process"),
        (["--listen", "127.0.0.1:0", "--parameters", '{"nope": 1}'], "unknown parameter 'nope'"),
        (["--listen", "127.0.0.1:0", "--parameters", "["], "not valid JSON"),
    ):
        with pytest.raises(SystemExit) as ended:
            parse([*base, *more])
        assert ended.value.code == 2
        assert why in capsys.readouterr().err


@pytest.mark.parametrize(
    ("more", "why"),
    [
        ({"metrics": "0.0.0.0:1"}, "expected a loopback address"),
        ({"token_listen": "127.0.0.1:0"}, "in the clear"),
        ({"rate": -1.0}, "calls per second"),
    ],
)
def test_wrong_settings_are_refused(more: Any, why: str, tmp_path: Path) -> None:
    with pytest.raises(ValueError, match=why):
        NodeConfig("n1", tmp_path, "127.0.0.1:0", {}, **more)


@process
class Named:
    """Reads its parameters itself, with the hook ``scenario_parameters``."""

    name: str

    @staticmethod
    def scenario_parameters(raw: Any) -> dict[str, Any]:
        return {"name": raw["called"].upper()}


class Heir(Named):
    """A subclass that inherits the ``scenario_parameters`` hook."""


@pytest.mark.parametrize("cls", [Named, process(Heir)])
def test_a_process_may_read_its_parameters_itself(cls: type, tmp_path: Path) -> None:
    """Regression: the hook was looked up only on the module, not on the class."""
    name = f"{cls.__module__}:{cls.__name__}"
    parameters = {"called": "ada"}
    config = NodeConfig("n1", tmp_path, "127.0.0.1:0", {}, name, parameters=parameters)
    assert build_process(config).name == "ADA"


def test_import_directory_does_not_shadow_the_standard_library(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Regression: a `random.py` next to a protocol crashed every node."""
    installed = sysconfig.get_path("purelib")
    monkeypatch.setattr(sys, "path", ["/python", installed])
    folders = os.pathsep.join(["/python", "/mine", "/other"])
    parse(["--id=n1", "--dir=n1", "--listen=127.0.0.1:0", f"--import-from={folders}"])
    assert sys.path == ["/python", "/mine", "/other", installed]
