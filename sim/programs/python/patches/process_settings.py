"""Keeps a program from changing the real process's settings, or reading its identity.

``warnings.filterwarnings``, ``sys.setrecursionlimit`` and ``locale.setlocale`` apply to all nodes
until the run ends. ``gc.enable``, ``gc.set_threshold``, ``faulthandler.enable``,
``sys.setswitchinterval`` and ``time.tzset`` have no effect, and ``atexit.register`` has one only in
a command.
"""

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
from splitbrain.sim.programs.host.patching import Patch, make_passthrough_patch
from splitbrain.sim.programs.host.running import outside_simulation

_FIRST_PID = 1 << 23  # above any real one
_IGNORED = (  # the functions that do nothing in a host
    (os, "putenv unsetenv"),  # each host has its own os.environ; the real one must not change
    (os, "register_at_fork"),  # the hook would outlast the run, and be called when the tracer forks
    (gc, "enable freeze unfreeze set_debug set_threshold"),  # the run decides when to collect
    (faulthandler, "enable disable register unregister"),  # our watchdog uses this module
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
    # Drop a program's exit handlers, which would run when the simulator exits. Keep the handler of
    # weakref.finalize, which is registered once for the whole real process.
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

    A warning is shown only once per process, so it would make the first run's trace differ. The
    patches must be built anew for each run, because pytest replaces both functions for each test.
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
    # Never lower the limit, because it also applies to the simulator's own frames.
    _RECURSION_LIMIT.original_function(max(limit, sys.getrecursionlimit()))


def _set_locale(host: Host, category: int, locale: Any = None) -> Any:
    # The locale "" would be taken from the real environment variables. None changes nothing.
    return _LOCALE.original_function(category, locale or None)


_COLLECT = Patch(gc, "collect", _collect)
_RECURSION_LIMIT = Patch(sys, "setrecursionlimit", _raise_recursion_limit)
_LOCALE = Patch(locale, "setlocale", _set_locale)


def _new_signal_handlers(host: Host) -> dict[int, Any]:
    return {signal.SIGINT: signal.default_int_handler}


def _signal_patches() -> Iterator[Patch]:
    """Give the host its own handlers. Real signals never reach them, so Ctrl-C ends the run."""

    def get_handler(host: Host, number: int) -> Any:
        return host.get_or_create_component(_new_signal_handlers).get(number, signal.SIG_DFL)

    def set_handler(host: Host, number: int, handler: Any) -> Any:
        if not (host.threads.current is None or host.threads.current.is_main):
            raise ValueError("signal only works in main thread of the main interpreter")
        previous = get_handler(host, number)
        host.get_or_create_component(_new_signal_handlers)[number] = handler
        return previous

    def set_alarm(host: Host, seconds: float, idle: object) -> object:
        """Allow only cancelling. ``idle`` is what the real function returns if no timer was set."""
        if seconds:
            instead = "use threading.Timer, asyncio.timeout() or a socket's timeout"
            host.raise_not_simulated("a timer signal (signal.alarm, signal.setitimer)", instead)
        return idle

    def pause(host: Host) -> None:
        """Block the thread until the node has handled a signal.

        No signal arrives from outside, so this blocks forever unless the node signals itself.
        """
        threads = host.threads
        before = threads.interruptions  # the number of signal handlers that have been called
        threads.wait_until(lambda: threads.interruptions > before, (), what="waiting for a signal")

    def wait_for_ever(host: Host, *signals: object) -> None:
        host.threads.wait_until(lambda: False, (), what="waiting for a signal")

    yield Patch(signal, "pause", pause)
    yield Patch(signal, "signal", set_handler)
    yield Patch(signal, "getsignal", get_handler)
    yield Patch(signal, "alarm", lambda host, seconds: set_alarm(host, seconds, 0))
    yield Patch(signal, "setitimer", lambda h, _, seconds, *__: set_alarm(h, seconds, (0.0, 0.0)))
    yield Patch(signal, "set_wakeup_fd", lambda host, fd, **options: -1)
    yield Patch(signal, "pthread_sigmask", lambda host, how, mask: set())
    for name in ("sigwait", "sigwaitinfo"):
        yield Patch(signal, name, wait_for_ever)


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
