"""A simulated command prints what the real one does, and exits with the same status."""

import builtins
import gc
import os
import shlex
import subprocess
import sys
from types import FunctionType

import pytest

import splitbrain as sb

pytestmark = pytest.mark.moderate


FILES = {
    "data.txt": "from the folder",
    "sub/data.txt": "from sub",
    "helper.py": "import sys\ncount = 0\nprint('helper imported')",
    "lib/extra.py": "NAME = 'extra'",
    "space/part.py": "from . import other\nNAME = other.NAME",
    "space/other.py": "NAME = 'other'",
    "pack/__init__.py": "print('init', __name__)",
    "pack/tools.py": "NAME = __name__",
    "pack/__main__.py": """
        import os, sys
        from . import tools
        print(__name__, __package__, tools.NAME, os.path.relpath(sys.argv[0]), sys.argv[1:])
    """,
    "imports.py": """
        import importlib, importlib.util, os, sys
        import helper, space.part
        sys.path.insert(0, "lib")
        import extra
        helper.count += 1
        print(sys.argv, __name__, sys.path[1] == os.getcwd(), os.path.relpath(__file__))
        print(helper.count, extra.NAME, space.part.NAME, importlib.import_module("pack.tools").NAME)
        print(sys.modules["helper"] is helper, vars(sys.modules["__main__"]) is globals())
        print(importlib.reload(helper).count)
        spec = importlib.util.spec_from_file_location("plugin", "lib/extra.py")
        sys.modules["plugin"] = plugin = importlib.util.module_from_spec(spec)
        spec.loader.exec_module(plugin)
        try:
            import absent
        except ImportError as error:
            print(error, plugin.NAME)
    """,
    "sub/parent.py": """
        import os, sys
        sys.path.append(os.path.join(os.path.dirname(__file__), ".."))
        import helper
        print(open("data.txt").read())
        os.chdir("sub")
        print(open("data.txt").read())
    """,
    "streams.py": """
        import contextlib, io, os, sys
        print("a", end="")
        sys.stdout.write("b\\n")
        sys.stdout.flush()
        sys.stdout.buffer.write("é\\n".encode())
        with contextlib.redirect_stdout(io.StringIO()) as caught:
            print("caught")
        sys.stdout.reconfigure(line_buffering=True)
        print(repr(caught.getvalue()), input(), repr(sys.stdin.readline()), os.environ["GREETING"])
        os.write(1, b"raw\\n")
        sys.stdout = os.fdopen(sys.stdout.fileno(), "w", 1)
        print("unfinished", end="")
    """,
    "objects.py": """
        import abc, copy, dataclasses, enum, pickle, time, typing
        class Role(enum.Enum):
            A = 1
            def describe(self):
                return f"{super().__str__()} {LABEL}"
        Colour = enum.Enum("Colour", "RED BLUE")
        @dataclasses.dataclass(slots=True, order=True)
        class Entry:
            term: int
            role: Role = Role.A
        class Mixin:
            pass
        class Number(Mixin, int):
            pass
        class Base(abc.ABC):
            def __init__(self, x):
                self.x = x
        class Derived(Mixin, Base):
            pass
        class Pair(typing.NamedTuple):
            a: int
        LABEL = "label"
        time.sleep(0.03)
        values = [Entry(1), Colour.RED, Pair(2), Number(3)]
        print(pickle.loads(pickle.dumps(values)) == copy.deepcopy(values), values)
        print(Role.A.describe(), Derived(4).x, Entry(1) < Entry(2), Entry(1) == 1)
        try:
            Mixin(1)
        except TypeError:
            print("no arguments")
    """,
    "ending.py": """
        import atexit, concurrent.futures, sys, threading, time
        atexit.register(print, "last")
        atexit.register(print, "first")
        threading.Thread(target=time.sleep, args=(100,), daemon=True).start()
        threading.Timer(0.03, print, ("thread",)).start()
        concurrent.futures.ThreadPoolExecutor().submit(int)
        sys.exit(3)
    """,
    "abrupt.py": """
        import atexit, os, threading, time
        atexit.register(print, "never")
        threading.Thread(target=os._exit, args=(4,)).start()
        try:
            time.sleep(100)
        finally:
            print("never")
    """,
    "signals.py": """
        import os, signal, sys, time
        print(signal.signal(signal.SIGTERM, lambda *_: sys.exit("stopped")))
        print(callable(signal.getsignal(signal.SIGTERM)))
        os.kill(os.getpid(), signal.SIGTERM)
        time.sleep(100)
    """,
    "loop_signals.py": """
        import asyncio, os, signal
        async def main():
            loop, reloaded = asyncio.get_running_loop(), asyncio.Event()
            loop.add_signal_handler(signal.SIGHUP, reloaded.set)
            os.kill(os.getpid(), signal.SIGHUP)
            print(reloaded.is_set(), await reloaded.wait())
            print([loop.remove_signal_handler(signal.SIGHUP) for _ in range(2)])
        asyncio.run(main())
    """,
    "thread_signals.py": """
        import atexit, os, signal, threading, time
        def handle(number, frame):
            time.sleep(0.01)
            print(threading.current_thread().name)
            handled.set()
        def send():
            handled.clear()
            os.kill(os.getpid(), signal.SIGTERM)
        def send_after_main():
            threading.main_thread().join()
            time.sleep(0.05)
            signal_until_handled()
        def signal_until_handled():
            send()
            while not handled.wait(5):  # it may arrive just before the main thread blocks
                send()
        def hold():
            with lock:
                locked.set()
                time.sleep(0.05)
                signal_until_handled()
        handled, locked, lock = threading.Event(), threading.Event(), threading.Lock()
        signal.signal(signal.SIGTERM, handle)
        threading.Thread(target=hold).start()
        locked.wait()
        with lock:
            print("locked")
        signal.signal(signal.SIGHUP, lambda *_: 1 / 0)
        try:
            threading.Timer(0.05, os.kill, (os.getpid(), signal.SIGHUP)).start()
            time.sleep(20)
        except ZeroDivisionError:
            print("interrupted")
        threading.Thread(target=send_after_main).start()
        atexit.register(lambda: print(signal.signal(signal.SIGTERM, signal.SIG_DFL) is handle))
    """,
    "optimized.py": "assert False\nprint(__debug__)",
    "raising.py": "import sys\nsys.excepthook = lambda *a: print(a[1])\nraise KeyError(1)",
    "slow_import.py": "import time\ntime.sleep(0.03)\nVALUE = 1",
    "racing_imports.py": """
        import threading
        def use():
            import slow_import
            values.append(slow_import.VALUE)
        values, threads = [], [threading.Thread(target=use) for _ in range(2)]
        [thread.start() for thread in threads], [thread.join() for thread in threads]
        print(values)
    """,
    "with_loop.py": "import asyncio\nprint(asyncio.run(asyncio.sleep(0.01, 'slept')))",
}
ARGUMENTS = (
    *("imports.py 'a b' c", "-m pack x", "-u sub/parent.py", "streams.py", "objects.py"),
    *("ending.py", "abrupt.py", "signals.py", "-O optimized.py", "raising.py"),
    *("racing_imports.py", "with_loop.py", "loop_signals.py", "thread_signals.py"),
)


@pytest.mark.slow
@pytest.mark.parametrize("arguments", ARGUMENTS)
def test_command_behaves_like_a_real_process(project, arguments):
    project.write(FILES)
    before = sorted(project.folder.rglob("*")), dict(os.environ), sys.argv, builtins.__import__
    parameters = {"env": {"GREETING": "hello"}, "stdin": "one\ntwo\n", "unhandled": "log"}
    run = project.run(f"python {arguments}", parameters, nodes=2)
    after = sorted(project.folder.rglob("*")), dict(os.environ), sys.argv, builtins.__import__
    assert after == before
    assert {"helper", "pack", "space", "plugin"}.isdisjoint(sys.modules)
    real = subprocess.run(
        [sys.executable, "-SB", *shlex.split(arguments)],
        cwd=project.folder,
        env={**os.environ, "GREETING": "hello", "PYTHONUTF8": "1"},
        input="one\ntwo\n",
        capture_output=True,
        encoding="utf-8",
        timeout=60,
    )
    for node in ("n1", "n2"):
        assert project.output(run, node=node) == real.stdout.splitlines()
        assert project.output(run, "stderr", node) == real.stderr.splitlines()
        assert project.output(run, "simulator", node)[0].endswith(f"status {real.returncode}")


@pytest.mark.slow
def test_modules_are_fresh_although_the_driver_has_imported_them(project):
    project.write({"counter.py": "n = 0", "server.py": "import counter as c; c.n += 1; print(c.n)"})
    counter = __import__("counter")
    counter.n = 10
    run = project.run(parameters={"restart": "always"}, nodes=2)
    assert project.output(run, node="n2") == ["1"] * 3
    assert sys.modules["counter"] is counter and counter.n == 10


@pytest.mark.slow
def test_unclosed_file_is_flushed_at_exit_and_survives_a_restart(project):
    project.write({"server.py": "f = open('log', 'a+'); f.seek(0); print(f.read()); f.write('x')"})
    assert project.output(project.run(parameters={"restart": "always"})) == ["", "x", "xx"]


@pytest.mark.slow
def test_executable_script_and_pythonpath(project):
    project.write({"bin/serve": "#!/usr/bin/env python3\nimport a", "src/a.py": "print(__name__)"})
    assert project.output(project.run("./bin/serve", {"env": {"PYTHONPATH": "src"}})) == ["a"]


@pytest.mark.slow
def test_installed_program_is_imported_afresh(project):
    main = "import tool; tool.n += 1; print(tool.n)"
    project.write({"site-packages/tool/__init__.py": "n = 0", "site-packages/tool/cli.py": main})
    sys.path.append(str(project.folder / "site-packages"))
    assert project.output(project.run("python -m tool.cli", {"restart": "always"})) == ["1"] * 3


@pytest.mark.slow
def test_log_records_reach_the_trace(project):
    project.write({"server.py": "import logging; logging.basicConfig(); logging.warning('hi')"})
    assert project.output(project.run(), "log") == ["WARNING root: hi"]


def test_prometheus_counter_belongs_to_the_incarnation(project):
    prometheus = pytest.importorskip("prometheus_client")
    script = """
        from prometheus_client import REGISTRY, Counter
        Counter("boots", "Boots").inc()
        print(REGISTRY.get_sample_value("boots_total"))
    """
    project.write({"server.py": script})
    run = project.run(parameters={"restart": "always"}, nodes=2)
    assert project.output(run, node="n2") == ["1.0"] * 3
    assert prometheus.REGISTRY.get_sample_value("boots_total") is None


@pytest.mark.slow
def test_generated_protobuf_module_is_imported_at_every_boot(project):
    descriptors = pytest.importorskip("google.protobuf.descriptor_pb2")
    file = descriptors.FileDescriptorProto(name="command_vote.proto", package="command_vote")
    file.message_type.add(name="Vote").field.add(name="term", number=1, type=5, label=1)
    generated = f"""
        from google.protobuf import descriptor_pool
        from google.protobuf.internal import builder
        DESCRIPTOR = descriptor_pool.Default().AddSerializedFile({file.SerializeToString()!r})
        builder.BuildMessageAndEnumDescriptors(DESCRIPTOR, globals())
        builder.BuildTopDescriptorsAndMessages(DESCRIPTOR, "vote_pb2", globals())
    """
    script = """
        import pickle
        from vote_pb2 import Vote
        print(pickle.loads(pickle.dumps(Vote(term=7))).term)
    """
    project.write({"vote_pb2.py": generated, "server.py": script})
    assert project.output(project.run(parameters={"restart": "always"}, nodes=2)) == ["7"] * 3


def fetch(node, server: str):
    import time
    from urllib.request import urlopen

    time.sleep(0.5)
    for _ in range(2):
        with urlopen(f"http://{server}:8000/") as response:
            print(response.read().decode().strip('"'))


WEB_APPS = {
    "flask": "from flask import Flask as App",
    "fastapi": "from fastapi import FastAPI as App",
}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("library", "command"),
    [
        ("flask", "flask run --host 0.0.0.0 --port 8000"),
        ("flask", "python app.py"),
        ("fastapi", "uvicorn app:app --host 0.0.0.0"),
    ],
)
@pytest.mark.filterwarnings("ignore:Werkzeug.s .* is not modelled")
def test_web_server_loses_its_state_in_a_crash(project, library, command):
    pytest.importorskip(library)
    routes = """
app, hits = App(**({} if "FastAPI" in App.__name__ else {"import_name": __name__})), []
@app.get("/")
def count():
    hits.append(1)
    return str(len(hits))
if __name__ == "__main__":
    app.run("0.0.0.0", 8000, debug=True)
"""
    project.write({"app.py": WEB_APPS[library] + routes})
    scenario = project.scenario(
        command,
        protocol={"server": sb.Command, "client": fetch},
        nodes={"server": 1, "client": 1},
        faults=[{"at": "1s", "until": "1.1s", "crash": ["n1", "n2"]}],
    )
    run = sb.run(scenario)
    assert project.output(run, node="n2") == ["1", "2"] * 2
    assert sb.run(scenario).digest == run.digest
    gc.collect()
    files = [one.__code__.co_filename for one in gc.get_objects() if type(one) is FunctionType]
    assert str(project.folder / "app.py") not in files  # no cache keeps an endpoint


@pytest.mark.slow
def test_garbage_of_a_command_does_not_print_to_the_terminal(project, capsys):
    source = """
def noisy(say=print):
    try:
        yield
    finally:
        say("finalized")
cycle = [noisy()]
next(cycle[0])
cycle.append(cycle)
import time
time.sleep(99)
"""
    project.write({"server.py": source})
    sb.run(project.scenario("python server.py"))
    assert capsys.readouterr().out == ""
