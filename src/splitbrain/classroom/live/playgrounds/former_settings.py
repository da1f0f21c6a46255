"""The playgrounds' settings in earlier releases, with which their stored folders resume.

Suppose that a teacher ran ``serve heartbeat --out week3`` with release 0.7, and runs it again
today. The folder's scenario has the check ``eventually-perfect``, but today's playground has
``timely-detection``. A folder resumes only with the scenario that it was stored with, so this one
would be refused. `with_stored_settings` recognizes the stored check as a former default, and puts
it in place of today's. The class then resumes with its branches and verdicts as they were.

When you change a setting in a playground's file, add its old value to `_FORMER_VALUES`.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from splitbrain.scenarios.loader import read_raw
from splitbrain.scenarios.reading.setting_paths import values_at, with_values

_SUFFIX = "-playground"  # of a playground's scenario name
_PHI = "parameters.detectors.phi"

# By playground and dotted path, the values that a setting has had, with that of 0.7 last.
# None means that it was absent.
_FORMER_VALUES: Mapping[str, Mapping[str, tuple[Any, ...]]] = {
    "gossip": {"checks": ([{"delivered-to-all": {"bound": "30s"}}],)},
    "gossip-heartbeat": {
        "checks": (
            [{"eventually-perfect": {"bound": "30s"}}],
            [{"timely-detection": {"bound": "60s", "trust": "10s", "max_mistake": "30s"}}],
        )
    },
    "heartbeat": {"checks": ([{"eventually-perfect": {"bound": "10s"}}],)},
    "phi-accrual": {
        "checks": (
            [{"eventually-perfect": {"bound": "10s"}}],
            [{"eventually-perfect": {"bound": "30s"}}],
        ),
        f"{_PHI}.min_std": ("500ms",),
        f"{_PHI}.suspected_gap": ("skip",),
        f"{_PHI}.max_interval": (None,),
    },
}

# By playground, the paths that lead into the check that it had in 0.7.
_INTO_EVENTUALLY_PERFECT = re.compile(r"checks\.((0\.)?eventually-perfect(\..+)?|0\.bound)")
_PATHS_OF_0_7 = {
    "heartbeat": _INTO_EVENTUALLY_PERFECT,
    "phi-accrual": _INTO_EVENTUALLY_PERFECT,
    "gossip-heartbeat": re.compile(r"checks\..+"),
}


def checks_addressed_by(name: str, paths: Iterable[str]) -> dict[str, Any]:
    """Return the override that brings back a playground's check of 0.7, if a path leads into it.

    Otherwise a command such as ``serve heartbeat --set checks.eventually-perfect.bound=5s`` would
    fail, and its folder could not be resumed.
    """
    if name not in _PATHS_OF_0_7 or not any(map(_PATHS_OF_0_7[name].fullmatch, paths)):
        return {}
    return {"checks": _FORMER_VALUES[name]["checks"][-1]}


def has_former_checks(raw: Mapping[str, Any]) -> bool:
    """Return whether a playground has an earlier release's checks, which can blame correct code."""
    return raw.get("checks") in _former_values(raw).get("checks", ())


def with_stored_settings(raw: Mapping[str, Any], stored: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return a playground's scenario with the former defaults that the ``stored`` one has.

    A setting that the user has changed in ``raw`` is left alone.
    """
    former = _former_values(raw)
    if not former:
        return raw
    defaults = read_raw(Path(__file__).with_name(f"{raw['name'].removesuffix(_SUFFIX)}.yaml"))
    default_values = values_at(defaults, former)
    user_values = values_at(raw, former)
    stored_values = values_at(stored, former)
    paths = [
        path
        for path, values in former.items()
        if user_values.get(path) == default_values[path] and stored_values.get(path) in values
    ]
    restored = {path: stored_values[path] for path in paths if path in stored_values}
    absent = [path for path in paths if path not in stored_values]
    return with_values(raw, restored, without=absent)


def _former_values(raw: Mapping[str, Any]) -> Mapping[str, tuple[Any, ...]]:
    by_scenario = {name + _SUFFIX: values for name, values in _FORMER_VALUES.items()}
    return by_scenario.get(raw.get("name", ""), {})
