"""Record how long each test takes, and read those records.

``pytest --record NAME`` writes ``build/durations/NAME.jsonl``, one line per test that ran.
"""

from __future__ import annotations

import json
from collections import Counter, defaultdict
from collections.abc import Iterable
from dataclasses import asdict, dataclass, field
from pathlib import Path
from time import perf_counter

import pytest

FOLDER = Path(__file__).resolve().parent.parent / "build" / "durations"


@dataclass
class Duration:
    """The wall time of one test case."""

    id: str
    tier: str
    seconds: float = 0.0
    """Setup, call and teardown."""
    own_seconds: float = 0.0
    """Setup and call, without the shared fixtures."""
    shared: dict[str, float] = field(default_factory=dict)
    """Each shared fixture that the case uses, and the time for which it set that fixture up."""
    is_smoke: bool = False
    """Whether the case stays in ``make test`` whatever it costs."""


class DurationRecorder:
    """A pytest plugin. With xdist, the workers measure and the controller writes the file."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.setup_seconds: dict[str, float] = {}
        self.durations: dict[str, Duration] = {}
        self.skipped: set[str] = set()

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef):
        started = perf_counter()
        try:
            return (yield)
        finally:
            self.setup_seconds[fixturedef.argname] = perf_counter() - started

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item, call):
        report = yield
        if call.when == "setup":
            report.tier = item.tier
            report.is_smoke = item.get_closest_marker("smoke") is not None
            report.shared = {}
            for name, (*_, fixture) in item._fixtureinfo.name2fixturedefs.items():
                if fixture.scope != "function":
                    owner = fixture.baseid if fixture.scope == "session" else item.location[0]
                    report.shared[f"{owner}::{name}"] = self.setup_seconds.get(name, 0.0)
        self.setup_seconds.clear()
        return report

    def pytest_runtest_logreport(self, report) -> None:
        if hasattr(report, "shared"):
            self.durations[report.nodeid] = Duration(
                report.nodeid,
                report.tier,
                own_seconds=-sum(report.shared.values()),
                shared=report.shared,
                is_smoke=report.is_smoke,
            )
        if report.skipped:
            self.skipped.add(report.nodeid)
        if duration := self.durations.get(report.nodeid):
            duration.seconds += report.duration
            if report.when != "teardown":  # the last test of a module tears down what is shared
                duration.own_seconds += report.duration

    def pytest_sessionfinish(self, session) -> None:
        if not hasattr(session.config, "workerinput"):
            ran = (one for one in self.durations.values() if one.id not in self.skipped)
            self.path.parent.mkdir(parents=True, exist_ok=True)
            self.path.write_text("".join(f"{json.dumps(asdict(one))}\n" for one in ran))


def read_durations(folder: Path) -> list[Duration]:
    """Read the latest duration of each test from the records in ``folder``."""
    paths = sorted(folder.glob("*.jsonl"), key=lambda path: path.stat().st_mtime)
    found = (Duration(**json.loads(line)) for p in paths for line in p.read_text().splitlines())
    return list({one.id: one for one in found}.values())


def costs(durations: Iterable[Duration]) -> dict[str, float]:
    """Return each test's own time plus an equal share of each shared fixture that it uses.

    Whichever test runs first sets a fixture up, so its measured time depends on the order.
    """
    durations = list(durations)
    users = Counter(name for one in durations for name in one.shared)
    setup: dict[str, float] = defaultdict(float)
    for one in durations:
        for name, seconds in one.shared.items():
            setup[name] = max(setup[name], seconds)
    return {
        one.id: one.own_seconds + sum(setup[name] / users[name] for name in one.shared)
        for one in durations
    }
