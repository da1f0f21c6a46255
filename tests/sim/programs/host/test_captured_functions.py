"""Clocks and sources of randomness follow the node, wherever they were captured at import."""

import gc
import importlib
import sys
import time
from datetime import datetime
from functools import partial

import pytest

from tests.sim.programs.host.harness import simulate

pytestmark = pytest.mark.moderate


HEADER = """
import datetime, functools, os, random, time, uuid
FACTORIES = {
    "time": time.time, "monotonic": time.monotonic_ns, "now": datetime.datetime.now,
    "aware": functools.partial(datetime.datetime.now, datetime.UTC), "today": datetime.date.today,
    "uuid": uuid.uuid4, "random": random.random, "bytes": functools.partial(os.urandom, 4),
    "integer": functools.partial(random.randint, 0, 10**9), "local": time.localtime,
}
def define(base, field):
    fields = {name: field(factory) for name, factory in FACTORIES.items()}
    fields["__annotations__"] = dict.fromkeys(fields, object)
    return type(base)("Record", (base,), fields)
"""
RECORDS = {
    "pydantic": "define(pydantic.BaseModel, lambda f: pydantic.Field(default_factory=f))",
    "msgspec": "define(msgspec.Struct, lambda f: msgspec.field(default_factory=f))",
    "attrs": "attrs.define(define(object, attrs.Factory))",
    "dataclasses": "dataclasses.dataclass(define(object, lambda f: field(default_factory=f)))",
}


@pytest.mark.slow
@pytest.mark.parametrize("library", RECORDS)
def test_default_factories_of_an_installed_model_follow_the_node(library, tmp_path, monkeypatch):
    pytest.importorskip(library)
    (folder := tmp_path / "site-packages").mkdir()
    imports = f"import {library}; from dataclasses import field"
    (folder / "records.py").write_text(f"{imports}{HEADER}Record = {RECORDS[library]}")
    monkeypatch.syspath_prepend(folder)
    monkeypatch.setitem(sys.modules, "records", None)  # so that it is removed afterwards
    del sys.modules["records"]
    records = importlib.import_module("records")

    async def main():
        record = records.Record()
        assert record.time == time.time() == pytest.approx(record.now.timestamp(), abs=1e-5)
        assert record.monotonic == time.monotonic_ns()
        return [getattr(record, name) for name in records.FACTORIES]

    first = simulate(main)
    assert first == simulate(main)
    assert not {*first[5:9]} & {*simulate(main, seed=1)[5:9]}
    assert records.Record().time == pytest.approx(time.time(), abs=60)
    assert records.FACTORIES["now"].__self__ is datetime
    assert time.time.__self__ is time


def test_redirected_function_raises_and_survives_a_collection():
    hidden = partial(time.clock_gettime)

    async def main():
        gc.collect()
        with pytest.raises(TypeError):
            hidden()
        return hidden(time.CLOCK_REALTIME)

    assert int(simulate(main)) == 1_800_000_000
