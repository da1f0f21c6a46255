"""A library's objects in module globals belong to one incarnation, or the run says otherwise."""

import ctypes
import importlib
import os
import subprocess
import sys
import urllib.request
import warnings
from textwrap import dedent

import pytest

import splitbrain as sb
from tests.sim.programs.host.harness import simulate
from tests.sim.programs.python.globals.restarts import apps_after_restart
from tests.tiers import long_except

pytestmark = pytest.mark.moderate


LIBRARY = """
import datetime, functools, os, threading, time, weakref
MISSING = type("Missing", (), {"__module__": __name__})()
REGISTRY = []

class Store:
    __slots__ = ("items", "lock", "last", "clock", "__dict__", "__weakref__")
    def __init__(self):
        self.items, self.lock, self.last, self.clock = [], threading.RLock(), MISSING, time.time
        self.owner, self.now = weakref.ref(self), datetime.datetime.now
    def __getstate__(self):
        return None
    def add(self):
        assert self.last is MISSING and self.owner() is self and self.clock() == time.time()
        with self.lock:
            self.items.append(1)
        return len(self.items)

class Meter:
    def __init__(self):
        self.samples = []
        REGISTRY.append(self)

class Handle:
    def __init__(self):
        self.buffer = memoryview(bytearray(1))
    def __del__(self):
        self.buffer.release()

class Peer:
    def __init__(self, number):
        self.number = number

class Frozen(type):
    def __setattr__(cls, name, value):
        raise AttributeError(name)

class FrozenPeer(metaclass=Frozen):
    def __init__(self, number):
        self.number = number

class Proxy:
    __slots__ = ("__dict__",)
    __dict__ = property(lambda self: vars(self.target))
    def __init__(self, target):
        self.target = target

@functools.cache
def read_settings():
    return os.stat(__file__)

def make_counter():
    total = 0
    def count():
        nonlocal total
        total += 1
        return total
    return count

def counted(function):
    calls = []
    @functools.wraps(function)
    def wrapper():
        calls.append(1)
        return len(calls)
    return wrapper
"""
PROGRAM = """
import collections, concurrent.futures, io, itertools, queue, threading, types, unittest.mock
import contextvars, enum, functools, logging, typing
import installed_library as library
{setup}
def main(node):
    node.app = {use}
def holds(state):
    return True
"""


@pytest.fixture
def load(tmp_path, monkeypatch):
    def load(setup, use):
        (folder := tmp_path / "site-packages").mkdir()
        (folder / "installed_library.py").write_text(LIBRARY)
        (tmp_path / "stateful.py").write_text(PROGRAM.format(setup=dedent(setup), use=use))
        monkeypatch.syspath_prepend(folder)
        monkeypatch.syspath_prepend(tmp_path)
        return importlib.import_module("stateful")

    yield load
    for name in ("stateful", "installed_library"):
        sys.modules.pop(name, None)


FINALIZED = """
closed, LOG, OPEN = 0, [], []
class Connection:
    def __del__(self):
        global closed
        closed += 1
        LOG.append("closed")
def connect():
    OPEN.append(Connection())
    return closed, len(LOG)
"""


def test_finalizers_of_a_dead_incarnation_change_no_other_globals(load):
    module = load(FINALIZED, "connect()")
    assert set(apps_after_restart(module.main)) == {(0, 0)}
    assert (module.closed, module.LOG) == (0, [])


REASSIGNED = """
EARLIER, LATER, LOG = [], [], []
class Connection:
    def __del__(self):
        LOG.append("closed")
class Reconnecting:
    def __del__(self):
        global EARLIER
        EARLIER = [Connection()]
def connect():
    EARLIER.clear()
    LATER.append(Reconnecting())
    return len(LOG)
"""


def test_what_a_dead_incarnations_finalizer_assigns_is_finalized_in_it_too(load):
    module = load(REASSIGNED, "connect()")
    assert apps_after_restart(module.main) == [0, 0]
    assert module.LOG == []


REPLACED = """
import time
CURRENT, CLOSED_AT = None, []
class Connection:
    def __del__(self):
        CLOSED_AT.append(time.time())
def connect():
    global CURRENT
    CURRENT = Connection()
    time.sleep(0.1)
    CURRENT = None
    return CLOSED_AT == [time.time()]
"""


@pytest.mark.slow
def test_the_old_value_of_a_global_is_finalized_at_once_on_the_nodes_clock(load):
    assert apps_after_restart(load(REPLACED, "connect()").main) == [True, True]


@pytest.mark.slow
def test_a_library_object_may_have_a_subclass_of_dict_as_its_attributes(load):
    setup = "STATE = library.Meter(); STATE.__dict__ = collections.OrderedDict(samples=[])"
    module = load(setup, "STATE.samples.append(1) or len(STATE.samples)")
    assert apps_after_restart(module.main) == [1, 1]


WAITING = """
STATE = library.Meter()
STATE.jobs, STATE.done, STATE.slots = queue.Queue(), threading.Event(), threading.Semaphore(0)
STATE.simple, STATE.changed = queue.SimpleQueue(), threading.Condition()
def work():
    STATE.samples.append(STATE.jobs.get())
    STATE.simple.put(1), STATE.slots.release(), STATE.done.set()
    with STATE.changed:
        STATE.changed.notify()
WORKER = threading.Thread(target=work)
def run():
    assert not STATE.done.is_set()
    with STATE.changed:
        WORKER.start(), STATE.jobs.put(1), STATE.simple.get(), STATE.slots.acquire()
        STATE.done.wait(), STATE.changed.wait()
    return len(STATE.samples)
"""
FACTORY = """
def create_app():
    app, seen = library.Meter(), []
    app.handler = lambda: seen.append(1) or len(seen)
    return app
APP = create_app()
"""
CASES = {
    "slots": ("STORE = library.Store()", "STORE.add()"),
    "bound": ("add = library.Store().add", "add()"),
    "nested": ("ALL = {'a': (library.Store(),)}", "ALL['a'][0].add()"),
    "registry": ("M = library.Meter()", "M.samples.append(1) or len(library.REGISTRY[0].samples)"),
    "proxy": (
        "P = library.Proxy(library.Peer([]))",
        "P.target.number.append(1) or len(P.target.number)",
    ),
    "closure": ("count = library.make_counter()", "count()"),
    "decorator": ("@library.counted\ndef count(): pass", "count()"),
    "factory": (FACTORY, "APP.handler()"),
    "function attribute": (
        "def count():\n    count.calls += 1\n    return count.calls\ncount.calls = 0",
        "count()",
    ),
    "waiting": (WAITING, "run()"),
    "cycle": ("TURNS = itertools.cycle([1, 2, 3, 4])", "next(TURNS)"),
    "built-in method": ("draw = itertools.count(1).__next__", "draw()"),
    "buffer": ("TEXT = io.StringIO()", "TEXT.write('x') and TEXT.tell()"),
    "local": ("L = threading.local(); L.seen = []", "L.seen.append(1) or len(L.seen)"),
    "mapping proxy": ("P = types.MappingProxyType({1: []})", "P[1].append(1) or len(P[1])"),
    "view": ("D = {}; P = types.MappingProxyType(D)", "D.setdefault(len(D), 1) and len(P)"),
    "logger adapter": (
        "LOG = logging.LoggerAdapter(logging.getLogger('x'), {})",
        "LOG.extra.setdefault(len(LOG.extra), 1) and len(LOG.extra)",
    ),
    "pool": (
        "POOL = concurrent.futures.ThreadPoolExecutor(1); POOL.submit(int).result()",
        "[POOL.submit(int, 1).result(), POOL.shutdown()][0]",
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("case", CASES)
def test_each_incarnation_starts_with_the_state_at_import(case, load):
    assert apps_after_restart(load(*CASES[case]).main) == [1, 1]


FLASK = """
from flask import Flask, current_app, request
app = Flask(__name__); app.config["SEEN"] = []
@app.get("/")
def visit():
    current_app.config["SEEN"].append(request.path)
    return str(len(app.config["SEEN"]))
"""
FASTAPI = """
from fastapi import FastAPI, Request
from fastapi.testclient import TestClient
app = FastAPI(); app.state.seen = []
@app.get("/")
def visit(request: Request):
    request.app.state.seen.append(1)
    return len(app.state.seen)
"""
PUBLISHED = {
    "flask": (FLASK, "int(app.test_client().get('/').text)"),
    "fastapi": (FASTAPI, "TestClient(app).get('/').json()"),
    "prometheus_client": (
        "from prometheus_client import *; "
        "R = CollectorRegistry(); C = Counter('c', '', registry=R)",
        "C.inc() or R.get_sample_value('c_total')",
    ),
    "requests": (
        "import requests; S = requests.Session()",
        "S.cookies.set(str(len(S.cookies)), '') and len(S.cookies)",
    ),
    "msgspec": (
        "import msgspec\nclass Log(msgspec.Struct):\n    items: list = []\nLOG = Log()",
        "LOG.items.append(1) or len(LOG.items)",
    ),
    "google.protobuf": (
        "from google.protobuf.struct_pb2 import ListValue; V = ListValue()",
        "V.append(0) or len(V)",
    ),
}


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:.*starlette.testclient")
@pytest.mark.parametrize("package", PUBLISHED)
def test_objects_of_published_libraries_are_per_incarnation(package, load):
    pytest.importorskip(package)
    assert apps_after_restart(load(*PUBLISHED[package]).main) == [1, 1]


@pytest.mark.slow
def test_invariant_sees_the_nodes_own_copy(load):
    module = load("STORE = library.Store()", "STORE.add() and STORE")
    first, second = apps_after_restart(module.main)
    assert (first.items, second.items, module.STORE.items) == ([1], [1], [])


@pytest.mark.slow
def test_mocks_and_listed_objects_stay_shared(load):
    setup = "SPY = unittest.mock.Mock(); STORE = library.Store(); ALIAS = [STORE]"
    module = load(setup, "SPY(ALIAS[0].add())")
    apps_after_restart(module.main, share=("stateful.STORE",))
    assert module.SPY.call_count == len(module.STORE.items) == 3


def run_program(module, **parameters):
    checks = [{"finally": {"that": module.holds}}]
    scenario = {"protocol": module.main, "nodes": 2, "duration": "1s", "checks": checks}
    return sb.run({**scenario, "parameters": parameters})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("setup", "use", "verdict"),
    [
        ("SHARED = (n for n in range(9))", "next(SHARED)", "unknown"),
        ("SHARED = (n for n in range(9))", "bool(SHARED)", "ok"),
        ("SHARED = library.Handle()", "SHARED.buffer.__setitem__(0, 1) or 1", "unknown"),
        ("SHARED = library.Handle()", "SHARED.buffer[0]", "ok"),
    ],
)
def test_uncopyable_global_warns_and_cannot_pass_once_it_changes(setup, use, verdict, load):
    module = load(setup, use)
    for _ in range(2):  # the second run may find the object as it leaves it
        with pytest.warns(UserWarning, match="a copy of stateful.SHARED"):
            run = run_program(module)
        result, (warning,) = run.verdict, run.to_json()["warnings"]
        assert "stateful.SHARED" in warning["message"]
        assert result.verdict == verdict
        assert ("stateful.SHARED" in result.why and "`share`" in result.why) == (verdict != "ok")
    with warnings.catch_warnings(action="error"):
        assert run_program(module, share=["stateful.SHARED"]).passed


ENUM = """
class SHARED(enum.Enum):
    A = []
    def visit(self):
        self.visited = True
    @functools.cached_property
    def title(self):
        return self.name.title()
"""
VARIABLE = "SHARED = contextvars.ContextVar('v', default=[])"
STRING = "class Name(str): pass\nSHARED = Name('x'); SHARED.seen = []"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("setup", "use"),
    [
        (ENUM, "SHARED.A.value.append(1)"),
        (ENUM, "SHARED.A.visit()"),
        (ENUM + "ALIAS = SHARED.A", "ALIAS.value.append(1)"),
        (ENUM + "SHARED.seen = []", "SHARED.seen.append(1)"),
        (VARIABLE, "SHARED.get().append(1)"),
        (STRING, "SHARED.seen.append(1)"),
    ],
)
def test_constant_whose_contents_change_cannot_pass(setup, use, load):
    module = load(setup, f"{use} or 1")
    with pytest.warns(UserWarning, match="a copy of stateful.SHARED"):
        result = run_program(module).verdict
    assert result.verdict == "unknown" and "stateful.SHARED" in result.why
    assert run_program(module, share=["stateful.SHARED"]).passed


@pytest.mark.slow
@pytest.mark.parametrize(
    ("setup", "use"),
    [
        (ENUM, "SHARED([]).title"),
        ("class F(enum.IntFlag):\n    A = 1\n    B = 2", "int(~F.A | F.A)"),
        ("T = types.MappingProxyType({1: [2]})", "T[1]"),
        (VARIABLE, "SHARED.set([1]) and SHARED.get()"),
        (STRING, "len(SHARED.seen)"),
    ],
)
@pytest.mark.filterwarnings("error")
def test_unchanged_constant_passes_without_a_warning(setup, use, load):
    assert run_program(load(setup, use)).passed


@pytest.mark.slow
def test_runtime_protocol_still_matches_an_unhashable_object(load):
    setup = "@typing.runtime_checkable\nclass Items(typing.Protocol):\n    def items(self): ..."
    module = load(setup, "isinstance({}, Items)")
    assert apps_after_restart(module.main) == [True, True]


@pytest.mark.slow
@pytest.mark.parametrize(("listed", "calls"), [("vendored.py", 3), ("other.py", 0)])
def test_module_in_a_record_file_is_an_installed_package(listed, calls, load, tmp_path):
    (tmp_path / "vendored.py").write_text("CALLS = []")
    (tmp_path / "vendored-1.0.dist-info").mkdir()
    (tmp_path / "vendored-1.0.dist-info" / "RECORD").write_text(f"{listed},,\n")
    module = load("import vendored", "vendored.CALLS.append(1) or 1")
    try:
        apps_after_restart(module.main)
        assert len(module.vendored.CALLS) == calls
    finally:
        del sys.modules["vendored"]


@pytest.mark.slow
@pytest.mark.parametrize("name", ["Peer", "FrozenPeer"])
def test_sets_of_a_librarys_objects_iterate_in_creation_order(load, name):
    setup = f"from installed_library import {name} as Peer; PEERS = {{Peer(0)}}"
    module = load(setup, "[peer.number for peer in {Peer(n) for n in range(50)}]")
    assert apps_after_restart(module.main) == [list(range(50))] * 2


def test_developers_proxies_are_hidden_from_nodes(monkeypatch):
    monkeypatch.setenv("http_proxy", "http://localhost:3128")
    monkeypatch.setenv("APP_MODE", "test")

    async def main():
        return urllib.request.getproxies().get("http"), os.getenv("APP_MODE")

    assert simulate(main) == (None, "test")


@pytest.mark.slow
def test_httpx_client_created_at_import_ignores_the_developers_proxy(load, monkeypatch):
    pytest.importorskip("httpx")
    monkeypatch.setenv("HTTP_PROXY", "http://localhost:3128")
    setup = """
    import asyncio, httpx
    CLIENT = httpx.AsyncClient(verify=False)
    async def answer(reader, writer):
        await reader.read(4096)
        writer.write(b"HTTP/1.1 204 No Content\\r\\n\\r\\n")
        writer.close()
    async def ask():
        await asyncio.start_server(answer, port=80)
        return (await CLIENT.get("http://localhost/")).status_code
    """
    assert apps_after_restart(load(setup, "asyncio.run(ask())").main) == [204, 204]


@pytest.mark.slow
def test_file_that_a_library_reads_only_once_does_not_change_the_run(load):
    setup = "import random"
    module = load(setup, "library.read_settings() and random.random()")
    first = apps_after_restart(module.main, crash="power")
    assert apps_after_restart(module.main, crash="power") == first


@pytest.mark.slow
@pytest.mark.parametrize(
    "command", long_except(["campaign"], ["run --check-determinism", "shrink --seed 1", "campaign"])
)
def test_commands_show_the_warning_once(command, load, tmp_path):
    load("SHARED = (n for n in range(9))\ndef fails(state): return False", "bool(SHARED)")
    (tmp_path / "s.yaml").write_text(
        "{name: s, title: t, protocol: 'stateful:main', nodes: 2, duration: 1s, seeds: [1],"
        " checks: [{finally: {that: 'stateful:fails'}}]}"
    )
    options = ["--num-seeds", "3", "--workers", "1"] if command == "campaign" else []
    done = subprocess.run(
        [sys.executable, "-m", "splitbrain", *command.split(), "s.yaml", *options],
        cwd=tmp_path,
        env=os.environ | {"PYTHONPATH": os.pathsep.join(sys.path)},
        capture_output=True,
        text=True,
    )
    assert (done.stdout + done.stderr).count("a copy of stateful.SHARED") == 1


@pytest.mark.skipif(sys.platform == "win32", reason="each DLL may have its own C library")
def test_each_run_gets_the_same_numbers_from_the_c_library():
    rand = ctypes.CDLL(None).rand

    async def main():
        return rand(), rand()

    assert simulate(main) == simulate(main)
