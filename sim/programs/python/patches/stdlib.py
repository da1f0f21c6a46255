"""Patches that give a host its own time, randomness and network."""

from __future__ import annotations

import asyncio
import ctypes
import datetime
import gc
import os
import random
import socket
import tempfile
import time
import uuid
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from random import Random
from typing import Any

from splitbrain.sim.programs.host.host import Host, running
from splitbrain.sim.programs.host.net import polling, resolver, stack
from splitbrain.sim.programs.host.patching import Patch

_UUID_EPOCH = 0x01B21DD213814000  # 100 ns intervals from 1582 to 1970
_CPU_CLOCKS = (2, 3)  # CLOCK_PROCESS_CPUTIME_ID and CLOCK_THREAD_CPUTIME_ID on Linux
_seed = Random.seed  # the original, which a patch below replaces


def patches() -> Iterator[Patch]:
    """Yield the patches."""
    yield from _time_patches()
    yield from _random_patches()
    yield from _network_patches()
    yield Patch(vars(asyncio.tasks)["_GatheringFuture"], "set_exception", _track_gather_exception)


def _track_gather_exception(host: Host, future: Any, error: BaseException) -> None:
    """Watch the future of ``gather``, so that its exception is reported if nobody awaits it.

    The task that raised the exception is not reported, because ``gather`` has retrieved its result.
    """
    asyncio.Future.set_exception(future, error)
    host.loop.track_future_failure(future)


def _time_patches() -> Iterator[Patch]:
    def make_clock_patches(name: str, read_us: Callable[..., int]) -> Iterator[Patch]:
        yield Patch(time, name, lambda *args: read_us(*args) / 1e6, is_clock=True)
        yield Patch(time, f"{name}_ns", lambda *args: read_us(*args) * 1000, is_clock=True)

    def make_default_time_patch(name: str, position: int, now: Callable[[], object]) -> Patch:
        """Patch a function whose argument at ``position`` defaults to the current time."""
        return Patch(
            time,
            name,
            lambda host, *args: getattr(time, name)(*args[:position], now()),
            when=lambda host, *args: args[position:] in ((), (None,)),
            is_clock=True,
        )

    for name in ("monotonic", "perf_counter"):
        yield from make_clock_patches(name, lambda host: host.clock.monotonic_us())
    for name in ("process_time", "thread_time"):
        yield from make_clock_patches(name, lambda host: host.clock.cpu_us())
    yield from make_clock_patches("time", lambda host: host.clock.wall_us())
    yield from make_clock_patches("clock_gettime", _read_clock_us)
    for name in ("gmtime", "localtime", "ctime"):
        yield make_default_time_patch(name, 0, _unix_time)
    for name, position in (("asctime", 0), ("strftime", 1)):
        yield make_default_time_patch(name, position, lambda: time.localtime(_unix_time()))
    yield Patch(time, "sleep", lambda host, seconds: host.threads.sleep(seconds))


def _read_clock_us(host: Host, clock: int) -> int:
    if clock < 0 or clock in _CPU_CLOCKS:  # a negative id is the CPU clock of a thread or process
        return host.clock.cpu_us()
    return host.clock.wall_us() if clock == 0 else host.clock.monotonic_us()  # 0: CLOCK_REALTIME


def _unix_time() -> float:
    assert running.host is not None
    return running.host.clock.wall_us() / 1e6


def set_builtin_attribute(cls: type, name: str, value: object) -> None:
    """Set an attribute of an immutable type, or remove it if ``value`` is None."""
    attributes = gc.get_referents(vars(cls))[0]  # the dict behind the read-only proxy
    if value is None:
        attributes.pop(name, None)
    else:
        attributes[name] = value
    ctypes.pythonapi.PyType_Modified(ctypes.py_object(cls))


@contextmanager
def patch_datetime_clock() -> Iterator[None]:
    """Redirect ``datetime.now`` and its relatives, which read the clock in C.

    The methods are replaced in the immutable types themselves. A subclass would miss the modules
    that have imported ``datetime`` already, and would break exact type checks.
    """

    def now(host: Host, cls: Any, tz: Any = None) -> Any:
        return cls.fromtimestamp(_unix_time(), tz)

    clock = partial(Patch, is_clock=True)
    methods = (
        clock(datetime.datetime, "now", now),
        clock(
            datetime.datetime, "utcnow", lambda h, c: now(h, c, datetime.UTC).replace(tzinfo=None)
        ),
        clock(datetime.date, "today", lambda host, cls: cls.fromtimestamp(_unix_time())),
    )
    originals = [(one, vars(one.owner)[one.name]) for one in methods]
    for one, real in originals:
        set_builtin_attribute(one.owner, one.name, classmethod(one.make_replacement(real)))
    try:
        yield
    finally:
        for one, real in originals:
            set_builtin_attribute(one.owner, one.name, real)


def _new_global_rng(host: Host) -> Random:
    """Create the state of the ``random`` module, which the program may seed as it likes."""
    generator: Random = host.cluster.streams.new_child_stream(host.rng)
    return generator


def _random_patches() -> Iterator[Patch]:
    def make_random_function_patch(name: str) -> Patch:
        return Patch(
            random,
            name,
            lambda h, *a, **k: getattr(h.get_or_create_component(_new_global_rng), name)(*a, **k),
        )

    def seeded_urandom(host: Host, size: int, flags: int = 0) -> bytes:
        return int(host.rng.getrandbits(8 * size)).to_bytes(size, "little")

    def generate_temp_names(host: Host) -> Iterator[str]:
        while True:
            yield seeded_urandom(host, 4).hex()

    functions = filter(str.islower, vars(random)["__all__"])  # the other names are classes
    yield from map(make_random_function_patch, functions)
    # A program may have stored `random.choice` before the run. That is a method of the module's
    # hidden generator `_inst`, and gets its randomness from these two methods.
    for name in ("random", "getrandbits"):
        yield replace(make_random_function_patch(name), owner=vars(random)["_inst"])
    yield Patch(os, "urandom", seeded_urandom)
    yield Patch(os, "getrandom", seeded_urandom)
    yield Patch(
        Random,
        "seed",
        lambda host, generator, *args, **kwargs: _seed(generator, host.rng.getrandbits(64)),
        when=lambda host, generator, a=None, version=2: a is None,
    )
    yield Patch(tempfile, "_get_candidate_names", generate_temp_names)
    yield Patch(uuid, "getnode", lambda host: int.from_bytes(socket.inet_aton(host.net.ip)))
    yield Patch(uuid, "uuid1", _uuid1)


def _uuid1(host: Host, node: int | None = None, clock_seq: int | None = None) -> uuid.UUID:
    ticks = host.clock.wall_us() * 10 + _UUID_EPOCH
    # RFC 4122 stores the time as its low 32 bits, its middle 16 bits and then its high bits.
    stamp = (ticks & 0xFFFFFFFF) << 32 | (ticks >> 32 & 0xFFFF) << 16 | ticks >> 48
    sequence = (next(host.loop.numbers) if clock_seq is None else clock_seq) & 0x3FFF
    node = uuid.getnode() if node is None else node
    return uuid.UUID(int=stamp << 64 | sequence << 48 | node, version=1)


def _network_patches() -> Iterator[Patch]:
    yield from stack.patches()
    yield from resolver.patches()
    yield from polling.patches()
