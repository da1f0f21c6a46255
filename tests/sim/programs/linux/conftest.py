"""A temporary project whose programs run as traced commands."""

import subprocess
import sys
from textwrap import dedent

import pytest

from tests.sim.programs.command.conftest import Project, project  # noqa: F401
from tests.sim.programs.linux.support import why_no_containers

collect_ignore_glob = [] if sys.platform == "linux" else ["test_*.py"]


@pytest.fixture(autouse=True)
def _needs_containers():
    if reason := why_no_containers():
        pytest.skip(reason)


class TracedProject(Project):
    def python(self, source, parameters=(), **fields):
        """Run a script without the site module, which would triple the start-up time."""
        self.write({"main.py": "import os, sys, time\n" + dedent(source)})
        return self.run("python -S main.py", {"runtime": "ptrace", **dict(parameters)}, **fields)

    def shell(self, script, parameters=(), **fields):
        self.write({"main.sh": script})
        return self.run("sh main.sh", parameters, **fields)

    def compile(self, source, name="main"):
        """Build a C program, and return its command."""
        self.write({f"{name}.c": source})
        try:
            command = ["cc", "-w", "-pthread", "-o", name, f"{name}.c"]
            subprocess.run(command, cwd=self.folder, check=True)
        except FileNotFoundError:
            pytest.skip("there is no C compiler")
        return f"./{name}"


@pytest.fixture
def traced(project):  # noqa: F811
    return TracedProject(project.folder)
