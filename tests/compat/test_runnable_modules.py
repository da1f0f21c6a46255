"""Modules that a release documents for ``python -m`` still run.

The check needs a child process, because ``runpy`` cannot use pytest's module loader.
"""

from __future__ import annotations

import subprocess
import sys
from importlib.util import find_spec
from unittest.mock import patch

import pytest

from splitbrain.grpc_demo.local import LocalCluster
from tests.compat.support import HERE, RELEASES, missing, recorded
from tests.compat.tools.introspection import module_options, run_module

pytestmark = pytest.mark.moderate


def test_runnable_modules_are_found(release: str) -> None:
    for path, entries in recorded(release, "names").items():
        if entries["(module)"].get("run"):
            spec = find_spec(path)
            assert spec is not None, path
            assert spec.submodule_search_locations is None or find_spec(f"{path}.__main__"), path


@pytest.mark.slow
def test_modules_keep_their_options_and_examples_start() -> None:
    command = [sys.executable, "-m", "tests.compat.test_runnable_modules"]
    subprocess.run(command, cwd=HERE.parents[1], check=True)


def check_options(release: str) -> None:
    for module, options in recorded(release, "commands")["python -m"].items():
        lost = missing(options.items(), module_options(module).items())
        assert not lost, (module, lost)


class ClusterStarted(Exception):
    """Ends an example at the point where it would start a cluster."""


def check_examples(release: str) -> None:
    """Start each gRPC example. An alias that only re-exports names would do nothing."""
    examples = [path for path in recorded(release, "names") if ".examples." in path]
    assert examples
    with patch.object(LocalCluster, "__enter__", side_effect=ClusterStarted):
        for path in examples:
            with pytest.raises(ClusterStarted):
                run_module(path)


if __name__ == "__main__":
    for commit in RELEASES:
        check_options(commit)
        check_examples(commit)
