"""Objects and functions that a module bound at import do not reach the real disk or network."""

import importlib
import select
import socket
import sys
import time
from contextlib import ExitStack, nullcontext
from types import ModuleType

import pytest

from splitbrain.sim.programs.host import patching
from splitbrain.sim.programs.lifecycle import CannotRun
from tests.sim.programs.host.harness import simulate

pytestmark = pytest.mark.slow


SOURCE = """
import csv, functools, gzip, logging, os, socket, sqlite3, tempfile, time
from contextlib import ExitStack, closing
stack, TARGET = ExitStack(), {target!r}
own = lambda resource: stack.enter_context(closing(resource))
BOUND = {bound}
async def main():
    {use}
"""


@pytest.fixture
def load(tmp_path, monkeypatch):
    def load(**parts):
        (tmp_path / "early_bound.py").write_text(SOURCE.format(**parts))
        monkeypatch.syspath_prepend(tmp_path)
        module = importlib.import_module("early_bound")
        stack.callback(sys.modules.pop, "early_bound")
        stack.push(module.stack)
        return module

    with ExitStack() as stack:
        yield load


@pytest.mark.parametrize(
    ("bound", "use", "refused"),
    [
        ("own(logging.FileHandler(TARGET))", "BOUND.handle(logging.makeLogRecord({}))", False),
        (
            "logging.Logger('x'); BOUND.addHandler(own(logging.FileHandler(TARGET)))",
            "BOUND.error('x')",
            False,
        ),
        ("open", "BOUND(TARGET, 'wb', 0).write(b'x')", False),
        ("os.remove", "BOUND(TARGET)", False),
        ("functools.partial(open, TARGET, 'wb', 0)", "BOUND().write(b'x')", False),
        ("own(open(TARGET, 'wb', 0)).write", "BOUND(b'x')", True),
        ("own(open(TARGET, 'wb', 0)).fileno()", "os.write(BOUND, b'x')", True),
        ("own(open(TARGET, 'wb', 0)).fileno()", "open(BOUND, 'wb', 0).write(b'x')", True),
        ("own(open(TARGET, 'w'))", "with BOUND: pass", True),
        ("csv.DictWriter(own(open(TARGET, 'w', 1)), ['x'])", "BOUND.writeheader()", True),
        ("own(gzip.open(TARGET, 'wb'))", "BOUND.flush()", True),
        ("own(tempfile.NamedTemporaryFile(dir=os.path.dirname(TARGET)))", "BOUND.flush()", True),
        ("own(sqlite3.connect(TARGET))", "BOUND.execute('create table t(x)')", True),
    ],
)
def test_real_file_stays_empty(bound, use, refused, load, tmp_path):
    target = tmp_path / "target"
    target.touch()
    module = load(target=str(target), bound=bound, use=use)
    with pytest.raises(CannotRun) if refused else nullcontext():
        simulate(module.main)
    assert target.read_bytes() == b""


UDP = "own(socket.socket(type=socket.SOCK_DGRAM))"


@pytest.mark.parametrize(
    ("bound", "use", "refused"),
    [
        ("socket.socket", "BOUND(type=socket.SOCK_DGRAM).sendto(b'x', TARGET)", False),
        (f"{UDP}.sendto", "BOUND(b'x', TARGET)", True),
        (f"{UDP}; BOUND.connect(TARGET)", "BOUND.send(b'x')", True),
        (f"{UDP}; BOUND.connect(TARGET); send = BOUND.send", "send(b'x')", True),
        (f"{UDP}; BOUND.connect(TARGET)", "BOUND.makefile('wb', 0).write(b'x')", True),
    ],
)
def test_real_server_receives_nothing(bound, use, refused, load):
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind(("127.0.0.1", 0))
        module = load(target=server.getsockname(), bound=bound, use=use)
        with pytest.raises(CannotRun) if refused else nullcontext():
            simulate(module.main)
        assert not select.select([server], [], [], 0)[0]


def test_global_rebound_between_runs_is_redirected(load):
    module = load(target="", bound="float", use="return BOUND()")
    assert simulate(module.main) == 0
    module.BOUND = time.time
    assert simulate(module.main) == simulate(module.main) > 0


def test_reloaded_module_is_searched_again(load):
    module = load(target="", bound="lambda now=time.time: now()", use="return BOUND()")
    first = simulate(module.main)
    assert simulate(importlib.reload(module).main) == first


def test_module_at_the_address_of_its_predecessor_is_searched(monkeypatch):
    async def main():
        return sys.modules["short_lived"].clock()

    monkeypatch.setattr(patching, "id", lambda x: 0 if isinstance(x, ModuleType) else id(x), False)
    times = []
    for _ in range(2):
        module = ModuleType("short_lived")
        module.clock = time.time
        monkeypatch.setitem(sys.modules, "short_lived", module)
        times.append(simulate(main))
    assert times[0] == times[1]
