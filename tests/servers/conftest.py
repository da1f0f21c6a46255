"""Finds the real servers that ``make servers`` has fetched."""

import os
import shutil
from importlib.util import find_spec
from pathlib import Path

import pytest

from tests.interpreters import ROOT
from tests.sim.programs.linux.support import why_no_containers

EXAMPLES = ROOT / "examples/servers"
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache")
FOLDER = CACHE / "splitbrain-servers/bin"
SERVERS = ("etcd", "etcd-3.4.16", "redis-server", "serf", "memcached", "mosquitto")


def why_no_servers():
    if missing := [name for name in SERVERS if not shutil.which(name, path=FOLDER)]:
        return f"needs {', '.join(missing)}; run `make servers`"
    if not all(map(find_spec, ("aiohttp", "redis"))):
        return "needs examples/programs/requirements.txt"
    return why_no_containers()


@pytest.fixture(autouse=True)
def _servers(monkeypatch, tmp_path):
    """Put the servers on PATH. Without them, skip, or fail if ``SPLITBRAIN_SERVERS=required``."""
    if reason := why_no_servers():
        is_required = os.environ.get("SPLITBRAIN_SERVERS") == "required"
        (pytest.fail if is_required else pytest.skip)(reason)
    monkeypatch.setenv("PATH", str(FOLDER), prepend=os.pathsep)
    monkeypatch.setenv("SPLITBRAIN_TRUST", "1")
    monkeypatch.chdir(tmp_path)
