"""Each incarnation has its own module state."""

import asyncio
import itertools
import os
import sys
import time
from dataclasses import dataclass, field
from datetime import datetime
from functools import cache
from types import ModuleType
from typing import ClassVar

import pytest

import splitbrain as sb
from tests.sim.programs.python.globals.restarts import apps_after_restart

pytestmark = pytest.mark.moderate


ITEMS: list[int] = []
ALIAS = {"items": ITEMS}
IDS = itertools.count(1)
total = 0


class Registry:
    members: ClassVar[list[int]] = []
    count = 0

    @classmethod
    def singleton(cls):
        if not hasattr(cls, "instance"):
            cls.instance = []
        return cls.instance


SETTINGS = Registry()


class Proxy:
    only = None

    def __new__(cls):
        if cls.only is None:
            cls.only = super().__new__(cls)
            vars(cls.only)["values"] = {"items": []}
        return cls.only

    def __getattr__(self, name):
        return self.values[name]


PROXY = Proxy()


@cache
def cached():
    return []


def default(items=[]):  # noqa: B006
    return items


@dataclass
class Entry:
    at: float = field(default_factory=time.time)
    day: datetime = field(default_factory=datetime.now)


async def touch_everything(node):
    global total
    total += 1
    SETTINGS.count += 1
    Registry.count += 1
    os.environ["VISITS"] = os.environ.get("VISITS", "") + "x"
    lists = ALIAS["items"], Registry.members, Registry.singleton(), cached(), default()
    for one in (*lists, PROXY.items):
        one.append(1)
    await asyncio.sleep(0.1)
    sizes = map(len, (*lists, ITEMS, Proxy().items, os.environ["VISITS"]))
    node.app = [total, SETTINGS.count, Registry.count, next(IDS), *sizes]


def test_nodes_and_incarnations_share_no_module_state():
    assert apps_after_restart(touch_everything) == [[1] * 12] * 2
    assert (total, ITEMS, hasattr(Registry, "instance"), os.getenv("VISITS")) == (
        0,
        [],
        False,
        None,
    )


def test_classes_stay_identical_and_captured_clocks_are_virtual():
    async def main(node):
        node.app = Entry()

    entry = apps_after_restart(main)[0]
    assert type(entry) is Entry
    assert int(entry.at) == int(entry.day.timestamp()) == 1_800_000_001


@pytest.mark.slow
@pytest.mark.parametrize(
    ("folder", "parameters", "boots"),
    [
        ("project", {}, 1),
        ("project", {"share": ("boot_log.BOOTS",)}, 3),
        ("site-packages", {}, 3),
        ("site-packages", {"isolate": ("boot_log",)}, 1),
    ],
)
def test_module_imported_by_a_running_node(folder, parameters, boots, tmp_path, monkeypatch):
    (tmp_path / folder).mkdir()
    (tmp_path / folder / "boot_log.py").write_text("BOOTS = []")
    monkeypatch.syspath_prepend(tmp_path / folder)

    async def main(node):
        import boot_log  # type: ignore[import-not-found]

        boot_log.BOOTS.append(node.name)
        node.app = len(boot_log.BOOTS)

    try:
        assert apps_after_restart(main, **parameters)[0] == boots
    finally:
        del sys.modules["boot_log"]


LIBRARY = """
import time, types
SETTINGS = types.SimpleNamespace(clock=time.time)
class Lease:
    clock = time.time
    static_clock = staticmethod(time.time)
    def read(self, first=time.time, *, second=time.time):
        assert self.static_clock == time.time
        return [self.clock(), self.static_clock(), first(), second()]
"""


@pytest.mark.slow
@pytest.mark.parametrize("isolate", [(), ("leases",)])
def test_clocks_that_a_library_captured_at_import_are_virtual(isolate, monkeypatch):
    library = ModuleType("leases")
    exec(LIBRARY, vars(library))
    monkeypatch.setitem(sys.modules, "leases", library)

    async def main(node):
        node.app = library.Lease().read() + ([library.SETTINGS.clock()] if isolate else [])

    for _ in range(2):
        assert set(map(int, apps_after_restart(main, isolate=isolate)[0])) == {1_800_000_001}
    assert library.Lease.read.__defaults__ == (time.time,)


@pytest.mark.slow
def test_file_opened_at_import_is_refused(tmp_path, monkeypatch):
    async def main():
        print("entry", file=globals()["JOURNAL"])

    with (tmp_path / "journal").open("w") as file:
        monkeypatch.setitem(globals(), "JOURNAL", file)
        with pytest.raises(sb.RunError, match="JOURNAL, which was opened at import"):
            apps_after_restart(main)
    assert (tmp_path / "journal").read_text() == ""
