"""Keeps a program from changing the real process's settings, or reading its identity."""

from __future__ import annotations

import atexit
import faulthandler
import gc
import locale
import os
import platform
import signal
import socket
import sys
import warnings
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from splitbrain.sim.programs.host.host import Host
from splitbrain.sim.programs.host.patching import Patch
from splitbrain.sim.programs.host.running import outside_simulation
from splitbrain.sim.programs.python.patches.guards import make_passthrough_patch

_FIRST_PID = 1 << 23  # above any real one
_IGNORED = (
    (os, "putenv unsetenv"),  # os.environ itself is a variable of the host
    (gc, "enable freeze unfreeze set_debug set_threshold"),  # the run decides when to collect
    (faulthandler, "enable disable register unregister"),  # the watchdog's
    (faulthandler, "dump_traceback_later cancel_dump_traceback_later"),
    (sys, "setswitchinterval"),
    (signal, "siginterrupt"),
)


def patches() -> Iterator[Patch]:
    """Yield the patches."""
    for module, names in _IGNORED:
        for name in names.split():
            yield Patch(module, name, lambda host, /, *args, **kwargs: None)
    yield from (_COLLECT, _RECURSION_LIMIT, _LOCALE)
    # The handler would run when the simulator exits. That of weakref serves the whole process.
    yield Patch(
        atexit,
        "register",
        lambda host, function, /, *args, **kwargs: function,
        when=lambda host, function, /, *_, **__: getattr(function, "__module__", "") != "weakref",
    )
    yield from _signal_patches()
    yield from _identity_patches()


def diagnostic_patches() -> Iterator[Patch]:
    """Yield patches that keep Python's own diagnostics out of the trace, for one run.

    A warning is shown only once per process, and pytest replaces both functions for each test.
    """
    yield make_passthrough_patch(warnings, "_showwarnmsg")
    yield make_passthrough_patch(sys, "unraisablehook")


@contextmanager
def preserve_settings() -> Iterator[None]:
    """Restore the settings that programs may change for the rest of their run."""
    hook = sys.unraisablehook
    filters, entries = warnings.filters, list(warnings.filters)
    recursion_limit, locales = sys.getrecursionlimit(), locale.setlocale(locale.LC_ALL)
    try:
        yield
    finally:
        sys.unraisablehook = hook
        if filters != entries:
            filters[:] = entries  # type: ignore[index]
            vars(warnings)["_filters_mutated"]()
        sys.setrecursionlimit(recursion_limit)
        if locale.setlocale(locale.LC_ALL) != locales:
            locale.setlocale(locale.LC_ALL, locales)


def _collect(host: Host, generation: int = 2) -> int:
    _COLLECT.original_function(generation)
    return 0  # the real count includes the garbage of imports, which only the first run has


def _raise_recursion_limit(host: Host, limit: int) -> None:
    _RECURSION_LIMIT.original_function(max(limit, sys.getrecursionlimit()))  # we need frames too


def _set_locale(host: Host, category: int, locale: Any = None) -> Any:
    return _LOCALE.original_function(category, locale or None)  # "" would read the real variables


_COLLECT = Patch(gc, "collect", _collect)
_RECURSION_LIMIT = Patch(sys, "setrecursionlimit", _raise_recursion_limit)
_LOCALE = Patch(locale, "setlocale", _set_locale)


def _new_signal_handlers(host: Host) -> dict[int, Any]:
    return {signal.SIGINT: signal.default_int_handler}


def _signal_patches() -> Iterator[Patch]:
    """Give the host its own handlers. Nothing sends it signals, and Ctrl-C still ends the run."""

    def get_handler(host: Host, number: int) -> Any:
        return host.get_or_create_component(_new_signal_handlers).get(number, signal.SIG_DFL)

    def set_handler(host: Host, number: int, handler: Any) -> Any:
        if not (host.threads.current is None or host.threads.current.is_main):
            raise ValueError("signal only works in main thread of the main interpreter")
        previous = get_handler(host, number)
        host.get_or_create_component(_new_signal_handlers)[number] = handler
        return previous

    def set_alarm(host: Host, seconds: float, idle: object) -> object:
        if seconds:
            instead = "use threading.Timer, asyncio.timeout() or a socket's timeout"
            host.raise_not_simulated("a timer signal (signal.alarm, signal.setitimer)", instead)
        return idle

    def pause(host: Host) -> None:
        threads, before = host.threads, host.threads.interruptions
        threads.wait_until(lambda: threads.interruptions > before, (), what="waiting for a signal")

    yield Patch(signal, "pause", pause)
    yield Patch(signal, "signal", set_handler)
    yield Patch(signal, "getsignal", get_handler)
    yield Patch(signal, "alarm", lambda host, seconds: set_alarm(host, seconds, 0))
    yield Patch(signal, "setitimer", lambda h, _, seconds, *__: set_alarm(h, seconds, (0.0, 0.0)))
    yield Patch(signal, "set_wakeup_fd", lambda host, fd, **options: -1)
    yield Patch(signal, "pthread_sigmask", lambda host, how, mask: set())
    for name in ("sigwait", "sigwaitinfo"):
        yield Patch(
            signal, name, lambda h, *_: h.threads.wait_until(bool, (), what="waiting for a signal")
        )


def _identity_patches() -> Iterator[Patch]:
    def os_uname(host: Host) -> Any:
        with outside_simulation():
            system, _, *rest = os.uname()
        return os.uname_result((system, socket.gethostname(), *rest))

    def platform_uname(host: Host) -> Any:
        with outside_simulation():  # the result is cached for the whole process
            real = platform.uname()
        name = socket.gethostname()
        return platform.uname_result(real.system, name, real.release, real.version, real.machine)

    yield Patch(os, "getpid", lambda host: _FIRST_PID + host.number)
    yield Patch(os, "getppid", lambda host: _FIRST_PID - 1)
    yield Patch(os, "getlogin", lambda host: "user")
    yield Patch(os, "uname", os_uname)
    yield Patch(platform, "uname", platform_uname)
    # These two would start the programs `uname` and `file`. An empty string means unknown.
    yield Patch(vars(platform)["_Processor"], "from_subprocess", lambda host: "")
    yield Patch(platform, "_syscmd_file", lambda host, *args: "")
