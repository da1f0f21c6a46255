"""Libraries that would bypass the host are refused by name, with the user's line and advice."""

from __future__ import annotations

import asyncio
import multiprocessing
import os
import signal
import sys
import threading
import time
from concurrent.futures import ProcessPoolExecutor
from importlib import import_module

import pytest

from splitbrain.scenarios.process.class_loading import import_object
from splitbrain.sim.programs.lifecycle import CannotRun
from splitbrain.sim.validation import FieldError
from tests.sim.programs.host.harness import simulate

pytestmark = pytest.mark.moderate


def refusal_of(call):
    with pytest.raises(CannotRun) as raised:
        simulate(call, blocking=True)
    return raised.value


@pytest.fixture
def install(tmp_path, monkeypatch):
    """Return a function that installs a module. It hides a real package of the same name."""
    root, packages = tmp_path / "site-packages", set()
    root.mkdir()
    monkeypatch.syspath_prepend(root)

    def loaded():
        return [name for name in sys.modules if name.partition(".")[0] in packages]

    def write(file, source=""):
        packages.add(file.partition("/")[0].removesuffix(".py"))
        for name in loaded():
            monkeypatch.delitem(sys.modules, name)
        (root / file).parent.mkdir(exist_ok=True)
        (root / file).write_text(source)

    yield write
    for name in loaded():
        del sys.modules[name]


@pytest.mark.slow
def test_refusal_names_the_library_its_line_and_the_users_line(install):
    install("screens/__init__.py", "import os\n\ndef clear():\n    os.system('clear')\n")
    install("menus.py", "import screens\n\ndef show():\n    screens.clear()\n")
    direct = refusal_of(lambda: import_module("screens").clear())
    assert "The call is in the library screens, at screens/__init__.py:4 (" in str(direct)
    assert direct.place.startswith(__file__)
    indirect = refusal_of(lambda: import_module("menus").show())
    assert "screens/__init__.py:4, which menus uses" in str(indirect)


@pytest.mark.slow
def test_refusal_does_not_blame_a_library_that_calls_the_users_code(install):
    install("callers.py", "def call(function):\n    function()\n")
    error = refusal_of(lambda: import_module("callers").call(lambda: os.system("clear")))
    assert "library" not in str(error)


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="needs fork and timer signals")
@pytest.mark.parametrize(
    ("call", "what"),
    [
        (lambda: multiprocessing.Process(target=print).start(), "multiprocessing.Process"),
        (lambda: multiprocessing.Queue().get(), "multiprocessing.Queue"),
        (lambda: multiprocessing.SimpleQueue().put(1), "multiprocessing.Queue"),
        (lambda: multiprocessing.Pool(2), "multiprocessing.Pool"),
        (lambda: multiprocessing.Manager(), "multiprocessing.Manager"),
        (lambda: multiprocessing.Value("i", 0), "shared memory"),
        (lambda: multiprocessing.Pipe(duplex=False)[0].recv(), "a one-way multiprocessing.Pipe"),
        (lambda: list(ProcessPoolExecutor(1).map(abs, [1])), "ProcessPoolExecutor.submit()"),
        (lambda: os.fork(), "forking (os.fork)"),
        (lambda: signal.alarm(100), "a timer signal"),
        (lambda: signal.setitimer(signal.ITIMER_REAL, 100), "a timer signal"),
        (lambda: signal.raise_signal(signal.SIGCHLD), "a signal"),
    ],
)
def test_processes_and_signals_are_refused_by_name(call, what):
    error = refusal_of(call)
    assert str(error).startswith(what) and error.place.startswith(__file__)


def bind_zmq_socket(zmq):
    with zmq.Context() as context, context.socket(zmq.PAIR) as socket:
        socket.bind("inproc://test")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("library", "call"),
    [
        ("trio", lambda trio: trio.run(trio.sleep, 0)),
        ("gevent", lambda gevent: gevent.get_hub()),
        ("gevent", lambda gevent: gevent.spawn(int).join()),
        ("eventlet", lambda eventlet: eventlet.sleep(0)),
        ("zmq", bind_zmq_socket),
        ("psycopg", lambda psycopg: psycopg.connect(host=os.devnull)),
        ("psycopg", lambda psycopg: asyncio.run(psycopg.AsyncConnection.connect(host=os.devnull))),
        ("psycopg2", lambda psycopg2: psycopg2.connect(host=os.devnull)),
        ("psutil", lambda psutil: psutil.Process()),
    ],
)
@pytest.mark.filterwarnings(r"ignore:\s*Eventlet is deprecated")
def test_libraries_that_bypass_the_host_are_refused_by_name(library, call):
    pytest.importorskip(library)
    error = refusal_of(lambda: call(import_module(library)))
    assert str(error).startswith(library) and error.place.startswith(__file__)


@pytest.fixture(params=["gevent", "eventlet"])
def monkey_patcher(request, install):
    """Install a stand-in for the library, and return the name of a module that calls it."""
    patch = "def {}():\n    raise AssertionError('the process was patched')\n"
    if request.param == "gevent":
        install("gevent/__init__.py")
        install("gevent/monkey.py", patch.format("patch_all"))
        install("green.py", "from gevent.monkey import patch_all\npatch_all()\n")
    else:
        install("eventlet/__init__.py", "from eventlet.patcher import monkey_patch\n")
        install("eventlet/patcher.py", patch.format("monkey_patch"))
        install("green.py", "import eventlet\neventlet.monkey_patch()\n")
    return "green"


def test_module_of_a_scenario_cannot_monkey_patch(monkey_patcher):
    for _ in range(2):  # the second time, the library is loaded already
        with pytest.raises(FieldError, match="is not simulated; remove the monkey-patching"):
            import_object(f"{monkey_patcher}:main")


def test_module_that_a_node_imports_cannot_monkey_patch(monkey_patcher):
    assert "remove the monkey-patching" in str(refusal_of(lambda: import_module(monkey_patcher)))


@pytest.mark.slow
def test_node_cannot_monkey_patch_but_other_code_can(install):
    install("gevent/__init__.py")
    install("gevent/monkey.py", "def patch_all():\n    return 'patched'\n")
    error = refusal_of(lambda: import_module("gevent.monkey").patch_all())
    assert str(error).startswith("gevent.monkey.patch_all() is not simulated")
    assert import_module("gevent.monkey").patch_all() == "patched"


@pytest.mark.slow
def test_multiprocessing_event_blocks_only_its_thread():
    def wait():
        event, start = multiprocessing.Event(), time.monotonic()
        threading.Timer(600, event.set).start()
        return event.wait(), round(time.monotonic() - start)

    assert simulate(wait, blocking=True) == (True, 600)


def test_two_way_pipe_connects_threads():
    def exchange():
        near, far = multiprocessing.Pipe()
        with near, far:
            threading.Timer(1, far.send, ["late"]).start()
            return near.recv()

    assert simulate(exchange, blocking=True) == "late"


def test_process_pool_still_runs_the_jobs_of_an_event_loop():
    async def compute():
        with ProcessPoolExecutor(2) as pool:
            return await asyncio.get_running_loop().run_in_executor(pool, abs, -1)

    assert simulate(compute) == 1


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_uvloop_is_replaced_by_the_simulated_loop():
    uvloop = pytest.importorskip("uvloop")

    def sleep_three_times():
        start = time.monotonic()
        uvloop.run(asyncio.sleep(100))
        uvloop.new_event_loop().run_until_complete(asyncio.sleep(100))
        uvloop.install()
        asyncio.run(asyncio.sleep(100))
        return round(time.monotonic() - start)

    assert simulate(sleep_three_times, blocking=True) == 300
    loop = uvloop.new_event_loop()
    assert isinstance(loop, uvloop.Loop)
    loop.close()
