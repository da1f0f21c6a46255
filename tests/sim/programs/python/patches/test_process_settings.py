"""What a program does to its process neither reaches the real one nor changes later runs."""

from __future__ import annotations

import atexit
import faulthandler
import gc
import locale
import os
import platform
import signal
import sys
import threading
import time
import warnings
from contextlib import redirect_stdout

import click
import pytest

from splitbrain._runtime.stdout_alias import STDOUT_TO_STDERR
from splitbrain.protocols.api import SECOND
from splitbrain.sim.programs.output import Output
from tests.sim.programs.host.harness import cluster_of, simulate

pytestmark = [
    pytest.mark.moderate,
    pytest.mark.skipif(sys.platform == "win32", reason="uses POSIX calls"),
]


def output_of(function):
    observations = []
    with cluster_of(n1=function) as cluster:
        cluster.observers.append(lambda now, node, seen: observations.append(seen))
        cluster.run_until(SECOND)
    return [(one.stream, one.text) for one in observations if isinstance(one, Output)]


def settings():
    return (
        (sys.excepthook, sys.unraisablehook, threading.excepthook, list(warnings.filters)),
        (sys.getrecursionlimit(), sys.getswitchinterval(), gc.get_threshold(), gc.isenabled()),
        (signal.getsignal(signal.SIGTERM), signal.pthread_sigmask(signal.SIG_BLOCK, ())),
        (faulthandler.is_enabled(), locale.setlocale(locale.LC_ALL), time.tzname),
        atexit._ncallbacks(),
    )


def test_settings_do_not_outlive_the_run():
    def configure():
        sys.excepthook = sys.unraisablehook = threading.excepthook = print
        warnings.filterwarnings("ignore", "from a node")
        sys.setrecursionlimit(54321)
        sys.setswitchinterval(1)
        gc.set_threshold(1)
        gc.enable()
        signal.signal(signal.SIGTERM, print)
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
        (faulthandler.disable if faulthandler.is_enabled() else faulthandler.enable)()
        locale.setlocale(locale.LC_ALL, "C")
        os.environ["TZ"] = "XYZ-5"
        time.tzset()
        atexit.register(print, "from a node")
        return gc.isenabled(), gc.collect(), sys.getrecursionlimit()

    simulate(int, blocking=True)  # its imports may change settings
    before = settings()
    assert simulate(configure, blocking=True) == (False, 0, 54321)
    assert settings() == before


def test_other_nodes_do_not_see_a_nodes_exception_hooks():
    seen = {}

    def main(node):
        if node.name == "n1":
            sys.excepthook = threading.excepthook = repr
        time.sleep(0.5)
        seen[node.name] = sys.excepthook, threading.excepthook

    with cluster_of(n1=main, n2=main) as cluster:
        cluster.run_until(SECOND)
    assert seen == {"n1": (repr, repr), "n2": (sys.excepthook, threading.excepthook)}


def test_each_host_has_its_own_signal_handlers():
    def install():
        first, second = (signal.signal(signal.SIGTERM, one) for one in (str, repr))
        return first, second, signal.getsignal(signal.SIGTERM), signal.alarm(0)

    for _ in range(2):
        assert simulate(install, blocking=True) == (signal.SIG_DFL, str, repr, 0)


def test_pause_blocks_only_its_thread():
    def main():
        threading.Timer(0.5, print, ["timer"]).start()
        signal.pause()
        print("woken")

    assert output_of(main) == [("stdout", "timer")]


def test_platform_describes_the_node_without_a_subprocess(monkeypatch):
    monkeypatch.setattr(platform, "_uname_cache", None)
    monkeypatch.setattr(platform, "_platform_cache", {})

    def identify():
        assert platform.platform() and platform.architecture()[0] and not platform.processor()
        return platform.node(), os.uname().nodename, os.getlogin()

    assert simulate(identify, blocking=True) == ("n1", "n1", "user")
    assert platform.node() == os.uname().nodename


@pytest.mark.parametrize("is_worker", [False, True])
def test_direct_writes_reach_the_trace_and_not_the_terminal(capsys, is_worker):
    captured = sys.stderr

    def main():
        sys.stdout.write("one ")
        print("line", file=sys.stdout)
        captured.write("\x1b[31mred\x1b[0m")
        captured.flush()
        click.echo("echo")

    with redirect_stdout(STDOUT_TO_STDERR if is_worker else sys.stdout):
        assert output_of(main) == [("stdout", "one line"), ("stderr", "red"), ("stdout", "echo")]
    assert capsys.readouterr() == ("", "")


def test_warning_stays_out_of_the_trace_because_only_the_first_run_would_show_it(capsys):
    def main():
        warnings.warn("once", stacklevel=1)

    with warnings.catch_warnings():
        warnings.simplefilter("default")
        warnings.showwarning = lambda message, *rest: sys.stderr.write(str(message))
        assert output_of(main) == []
    assert capsys.readouterr().err == "once"


def test_loguru_logs_to_the_trace_whatever_its_configuration(capfd):
    logger = pytest.importorskip("loguru").logger

    def main():
        logger.remove(0)
        logger.add(sys.stdout)
        logger.debug("hidden")
        logger.info("term {}", 3)

    for _ in range(2):
        assert output_of(main) == [("log", f"INFO {__name__}: term 3")]
    assert capfd.readouterr() == ("", "")
