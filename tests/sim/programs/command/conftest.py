"""A temporary project whose scripts run as nodes."""

import os
import sys
from importlib import invalidate_caches
from textwrap import dedent

import pytest

import splitbrain as sb
from splitbrain.scenarios.process.class_loading import clear_class_cache
from splitbrain.sim.programs.output import Output


class Project:
    def __init__(self, folder):
        self.folder = folder

    def write(self, files):
        for name, text in files.items():
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name).write_text(dedent(text).lstrip("\n"))
        invalidate_caches()

    def scenario(self, command="python server.py", parameters=(), **fields):
        parameters = {"command": command, "directory": str(self.folder), **dict(parameters)}
        common = {"name": "test", "title": "Test", "protocol": "command", "nodes": 1}
        return {**common, "duration": "3s", "parameters": parameters, **fields}

    def run(self, *args, **fields):
        return sb.run(self.scenario(*args, **fields))

    @staticmethod
    def output(run, stream="stdout", node="n1"):
        seen = (one for _, name, one, _ in run.observations if name == node)
        return [one.text for one in seen if isinstance(one, Output) and one.stream == stream]


@pytest.fixture
def project(tmp_path, monkeypatch):
    """Its folder is on sys.path, where loading a scenario file would put it."""
    folder = tmp_path.resolve() / "project"
    folder.mkdir()
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setenv("SPLITBRAIN_TRUST", "1")
    monkeypatch.setattr(sys, "path", [*sys.path, str(folder)])
    monkeypatch.setattr(sys, "dont_write_bytecode", True)
    yield Project(folder)
    inside = os.path.join(folder, "")  # a Path for each of thousands of modules would be slow
    for name, module in list(sys.modules.items()):
        if str(vars(module).get("__file__")).startswith(inside):
            del sys.modules[name]
    clear_class_cache()
