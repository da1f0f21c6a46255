"""Make targets, extras, entry points and the pytest plugin keep their names."""

from __future__ import annotations

import tomllib
from inspect import Signature
from pkgutil import resolve_name
from typing import Any

import pytest

from tests.compat.support import (
    HERE,
    every_surface,
    missing,
    recorded,
)
from tests.compat.tools.signatures import broken_calls

pytestmark = pytest.mark.moderate


ROOT = HERE.parents[1]


@every_surface
def test_make_targets_exist(release: str) -> None:
    lines = (ROOT / "Makefile").read_text(encoding="utf-8").splitlines()
    targets = [line.partition(":")[0] for line in lines]
    assert missing(recorded(release, "commands")["make"], targets) == []


@every_surface
def test_extras_and_entry_points_exist(release: str) -> None:
    commands = recorded(release, "commands")
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    assert missing(commands["extras"], project["optional-dependencies"]) == []
    groups = {"command": project["scripts"], "pytest11": project["entry-points"]["pytest11"]}
    for group, name in map(str.split, commands["entry points"]):
        assert resolve_name(groups[group][name])


def test_pytest_plugin_keeps_its_fixtures_options_and_marker(
    release: str, request: pytest.FixtureRequest, simulate: Any, explore: Any
) -> None:
    plugin = recorded(release, "commands")["pytest"]
    for name, fixture in (("simulate", simulate), ("explore", explore)):
        arguments = plugin["fixtures"][name]["arguments"]
        assert list(broken_calls(arguments, Signature.from_callable(fixture))) == []
    for option in plugin["options"]:
        request.config.getoption(option)  # raises ValueError for an unknown option
    markers = [line.partition("(")[0] for line in request.config.getini("markers")]
    assert missing(plugin["mark"], markers) == []
