"""Patches for libraries that would bypass the host: in C, in processes or in their own scheduler.

Each is refused where a program first uses it, or is replaced by its simulated equivalent.
"""

from __future__ import annotations

import asyncio
import os
import sys
import threading
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from splitbrain.sim.programs import monkey_patching
from splitbrain.sim.programs.host.host import Host
from splitbrain.sim.programs.host.patching import Patch
from splitbrain.sim.programs.host.running import outside_simulation
from splitbrain.sim.programs.python.patches import capture
from splitbrain.sim.programs.python.patches.guards import make_refusal_patch

_SCHEDULER = "it has its own scheduler, so use asyncio or threads"
_POSTGRES = "its I/O is in C, so replace the database with a fake, whose data a crash erases"
_STORAGE = "its I/O is in C, so use ordinary files, or a fake, whose data a crash erases"
_CLIENT = "its I/O is in C, so use a client that is written in Python"
_POOL = "use concurrent.futures.ThreadPoolExecutor"
_MEMORY = "use threads and ordinary objects, or make each process a node"
# By module: the attributes to refuse (separated by spaces), the name in the error, and the advice.
_REFUSALS = {
    "trio": ("run lowlevel.start_guest_run", "trio", _SCHEDULER),
    "gevent": ("hub.Hub.__init__ sleep spawn joinall wait", "gevent", _SCHEDULER),
    "eventlet.hubs": ("get_hub", "eventlet", _SCHEDULER),
    "zmq": (
        # Refuse even to create a socket: its context's finalizer would wait for ever for it.
        "Socket.__init__ Socket.bind Socket.connect Socket.send Socket.recv Poller.poll",
        "zmq",
        "its I/O is in C, so use sockets, asyncio's streams or gRPC",
    ),
    "psycopg": (
        "connection.conninfo_attempts connection_async.conninfo_attempts_async "
        "waiting.wait_conn waiting.wait_conn_async waiting.wait waiting.wait_async",
        "psycopg",
        _POSTGRES,
    ),
    "psycopg2": ("_connect", "psycopg2", _POSTGRES),
    "lmdb": ("open Environment", "lmdb", _STORAGE),
    "plyvel": ("DB", "plyvel", _STORAGE),
    "rocksdict": ("Rdict", "rocksdict", _STORAGE),
    "dbm.gnu": ("open", "dbm.gnu", _STORAGE),
    "dbm.ndbm": ("open", "dbm.ndbm", _STORAGE),
    "confluent_kafka": ("Producer Consumer", "confluent_kafka", _CLIENT),
    "pycurl": ("Curl", "pycurl", _CLIENT),
    "MySQLdb.connections": ("Connection.__init__", "mysqlclient", _CLIENT),
    "pyodbc": ("connect", "pyodbc", _CLIENT),
    "multiprocessing.process": (
        "BaseProcess.start",
        "multiprocessing.Process",
        "use threading.Thread, or make each process a node",
    ),
    "multiprocessing.pool": (
        "Pool._setup_queues ThreadPool._setup_queues",
        "multiprocessing.Pool",
        _POOL,
    ),
    "multiprocessing.queues": (
        "Queue.put Queue.get JoinableQueue.put SimpleQueue.put SimpleQueue.get",
        "multiprocessing.Queue",
        "use queue.Queue between threads, and sockets between nodes",
    ),
    "multiprocessing.managers": ("BaseManager.__init__", "multiprocessing.Manager", _MEMORY),
    "multiprocessing.heap": ("BufferWrapper.__init__", "shared memory", _MEMORY),
    "multiprocessing.shared_memory": ("SharedMemory.__init__", "shared memory", _MEMORY),
    "concurrent.futures.process": (
        "ProcessPoolExecutor.submit",
        "ProcessPoolExecutor.submit()",
        _POOL,
    ),
}
PROMETHEUS_TABLES = ("_collector_to_names", "_names_to_collectors")
_LOCKS = ("Lock", "RLock", "Condition", "Event", "Semaphore", "BoundedSemaphore", "Barrier")


def _find(module: str, *path: str) -> Any:
    """Return an attribute of a module, or None if this version (or a test's stub) lacks it."""
    found: Any = sys.modules[module]
    for name in path:
        found = getattr(found, name, None)
    return found


def _refusal_patches(module: str, entries: str, what: str, instead: str) -> Iterator[Patch]:
    for entry in entries.split():
        *path, name = entry.split(".")
        if (owner := _find(module, *path)) is None:
            owner, name = sys.modules[module], entry  # which is then reported as missing
        yield make_refusal_patch(owner, name, what, instead)


def _monkey_patch_refusals(module: str) -> Iterator[Patch]:
    """Refuse monkey-patching. That is refused at import time too, since it cannot be undone."""
    for name in monkey_patching.PATCHERS[module]:
        what = f"{module}.{name}()"
        yield make_refusal_patch(sys.modules[module], name, what, monkey_patching.ADVICE)


def _multiprocessing_patches() -> Iterator[Patch]:
    """Substitute the locks of ``threading``. A real semaphore would block the whole simulation."""

    def create(name: str, host: Host, /, *args: Any, **kwargs: Any) -> Any:
        return getattr(threading, name)(*args, **kwargs)

    def create_in_context(name: str, host: Host, context: Any, /, *args: Any, **kwargs: Any) -> Any:
        return create(name, host, *args, **kwargs)

    module = sys.modules["multiprocessing"]
    for name in _LOCKS:
        yield Patch(module, name, partial(create, name))
        yield Patch(module.context.BaseContext, name, partial(create_in_context, name))


def _pipe_patches() -> Iterator[Patch]:
    """Refuse a one-way ``Pipe``, which is a real pipe. Other connections are simulated sockets."""
    what, instead = "a one-way multiprocessing.Pipe", "use a two-way pipe or queue.Queue"
    for name in ("send", "recv", "recv_bytes"):
        patch = make_refusal_patch(
            _find("multiprocessing.connection", "Connection"), name, what, instead
        )
        patch.when = lambda host, end, *_, **__: end.fileno() not in host.net.sockets
        yield patch


def _psutil_patches() -> Iterator[Patch]:
    """Refuse ``psutil.Process()`` for the node itself, which is no real process."""
    what = "psutil.Process() for a node"
    instead = "a node is no real process, so turn off process monitoring or use a fake"
    for patch in _refusal_patches("psutil", "Process.__init__", what, instead):
        patch.when = lambda host, process, pid=None: pid in (None, os.getpid(), os.getppid())
        yield patch


def _database_file_patches(module: str, entry: str, keyword: str) -> Iterator[Patch]:
    """Refuse an embedded database unless it is in memory.

    ``entry`` names the function that opens a database, and ``keyword`` its argument for the path.
    """

    def is_file(host: Host, /, *args: Any, **kwargs: Any) -> bool:
        path = args[0] if args else kwargs.get(keyword)
        return bool(path) and not str(path).startswith(":")  # as in ":memory:"

    for patch in _refusal_patches(module, entry, f"a database file of {module}", _STORAGE):
        patch.when = is_file
        yield patch


def _uvloop_patches() -> Iterator[Patch]:
    """Substitute asyncio's loop. uvloop's event loop policy needs no patch: hosts ignore it."""

    def run(host: Host, main: Any, *, loop_factory: object = None, **options: Any) -> Any:
        return asyncio.run(main, **options)

    uvloop = sys.modules["uvloop"]
    yield Patch(uvloop, "run", run)
    yield Patch(uvloop.Loop, "__new__", lambda host, cls: asyncio.SelectorEventLoop())


def _prometheus_patches() -> Iterator[Patch]:
    """Give each boot of a command an empty registry of metrics."""
    for name in PROMETHEUS_TABLES:  # raises if one has moved; the interpreter replaces them
        getattr(sys.modules["prometheus_client"].REGISTRY, name)
    return iter(())


def _socketserver_patches() -> Iterator[Patch]:
    """Name a request handler's exception in the report. The server still prints it and goes on."""

    def handle_error(host: Host, /, *args: Any, **kwargs: Any) -> None:
        if (error := sys.exception()) is not None:
            with outside_simulation():  # the exception's own `__str__` must not be preempted
                host.record_dead_thread("a request handler", error)
        patch.original_function(*args, **kwargs)

    patch = Patch(_find("socketserver", "BaseServer"), "handle_error", handle_error)
    yield patch


LIBRARY_PATCHES: list[tuple[str, Callable[[], Iterator[Patch]]]] = [
    *((module, partial(_refusal_patches, module, *row)) for module, row in _REFUSALS.items()),
    *((module, partial(_monkey_patch_refusals, module)) for module in monkey_patching.PATCHERS),
    ("multiprocessing", _multiprocessing_patches),
    ("multiprocessing.connection", _pipe_patches),
    ("apsw", partial(_database_file_patches, "apsw", "Connection", "filename")),
    ("duckdb", partial(_database_file_patches, "duckdb", "connect", "database")),
    ("psutil", _psutil_patches),
    ("prometheus_client", _prometheus_patches),
    ("socketserver", _socketserver_patches),
    ("uvloop", _uvloop_patches),
    ("loguru._handler", capture.loguru_patches),
]
"""Pairs of a module and a function whose patches apply once that module is imported."""
