"""WASI preview 1 with virtual clocks, seeded randomness and no file system.

Each public method is the WASI function of that name. It returns an errno, or None for success.
Programs may create files to log into, but the contents are discarded.
"""

from __future__ import annotations

import os
from collections.abc import Callable
from random import Random
from struct import calcsize, iter_unpack, pack

from splitbrain.sim.programs.program import (
    CLOCK_TICK_NS,
    Instance,
    Misbehaviour,
    Unsupported,
    polling_delay_ns,
    random_bytes,
    reproducible_env_vars,
)

_AGAIN, _BADF, _NOENT, _SPIPE = 6, 8, 44, 70  # errno
_STDIN, _ROOT, _FIRST_FILE = 0, 3, 4  # descriptors
_UNKNOWN, _DIRECTORY, _REGULAR_FILE = 0, 3, 4  # file types
_NONBLOCK = 4  # a flag of a descriptor
_CREATE = 1  # a flag of path_open
_ABSOLUTE = 1  # a flag of a clock subscription
_REALTIME = 0  # a clock id
_CLOCK, _READ = 0, 1  # event types
_MAX_YIELDS = 2_000
_SUBSCRIPTION = "<QB7xI4xQ8xH6x"  # tag, event type, clock id or descriptor, timeout, flags
_EVENT = "QHB5xQH6x"  # tag, errno, event type, bytes available, flags
_FDSTAT = "BxH4xqq"  # file type, flags, rights, inherited rights
_FILESTAT = "16xB47x"  # file type; all other fields are 0


class Wasi:
    """The system interface of one instance.

    Args:
        instance: The owner of the command line and the streams.
        seed: The seed of ``random_get``.
        view: Returns a bounds-checked range of linear memory, given its address and size.
        suspend: Ends the step with a deadline, and returns in the next step.
    """

    def __init__(
        self,
        instance: Instance,
        seed: int,
        view: Callable[[int, int], memoryview],
        suspend: Callable[[int | None], None],
    ) -> None:
        self._instance, self._view, self._suspend = instance, view, suspend
        self._entropy = Random(seed)
        name, *arguments = instance.program.argv
        self._arguments = [os.fsencode(one) for one in (os.path.basename(name), *arguments)]
        self._environment = [os.fsencode("=".join(one)) for one in reproducible_env_vars().items()]
        self._stdin_flags = self._empty_polls = self._yields = 0
        self._next_file = _FIRST_FILE
        self.now_ns = self.wall_offset_ns = 0

    def _pack_into_memory(self, address: int, layout: str, *values: object) -> None:
        data = pack("<" + layout, *values)
        self._view(address, len(data))[:] = data

    def _iovec_buffers(self, vectors: int, count: int) -> list[memoryview]:
        return [self._view(*one) for one in iter_unpack("<II", self._view(vectors, 8 * count))]

    def _wait_for_input_or_deadline(self, deadline_ns: int | None) -> None:
        self._empty_polls = 0
        self._suspend(deadline_ns)

    # -- time and randomness --------------------------------------------------------------

    def clock_time_get(self, clock: int, precision: int, out: int) -> None:
        self.now_ns += CLOCK_TICK_NS
        offset_ns = self.wall_offset_ns if clock == _REALTIME else 0
        self._pack_into_memory(out, "q", self.now_ns + offset_ns)

    def clock_res_get(self, clock: int, out: int) -> None:
        self._pack_into_memory(out, "Q", CLOCK_TICK_NS)

    def random_get(self, out: int, size: int) -> None:
        buffer = self._view(out, size)
        buffer[:] = random_bytes(self._entropy, len(buffer))

    def sched_yield(self) -> None:
        self._yields += 1
        if self._yields > _MAX_YIELDS:  # such a loop never polls stdin, so the node would be deaf
            raise Unsupported("yields without ever waiting, as Go does after signal.Notify")

    def _back_off_after_empty_poll(self) -> None:
        self._empty_polls += 1
        if delay_ns := polling_delay_ns(self._empty_polls):
            self._suspend(self.now_ns + delay_ns)

    def poll_oneoff(self, subscriptions: int, events: int, count: int, out: int) -> None:
        """Wait until at least one subscription is ready, and store an event for each that is."""
        stdin = self._instance.stdin
        self._yields = 0
        wanted = []  # each with the time at which it is due, or None if it waits for stdin
        array = self._view(subscriptions, calcsize(_SUBSCRIPTION) * count)
        for tag, kind, source, time_ns, flags in iter_unpack(_SUBSCRIPTION, array):
            if (kind, source) == (_READ, _STDIN):
                due = None
            elif kind != _CLOCK:
                due = 0  # all other reads and writes are ready at once
            elif flags & _ABSOLUTE:
                due = time_ns - self.wall_offset_ns if source == _REALTIME else time_ns
            else:
                due = self.now_ns + time_ns
            wanted.append((tag, kind, due))
        deadline_ns = min((due for _, _, due in wanted if due is not None), default=None)
        if deadline_ns is not None and deadline_ns <= self.now_ns:
            self._back_off_after_empty_poll()

        def is_ready(due: int | None) -> bool:
            return bool(stdin) if due is None else due <= self.now_ns

        while not (ready := [(tag, kind) for tag, kind, due in wanted if is_ready(due)]):
            self._wait_for_input_or_deadline(deadline_ns)
        for index, (tag, kind) in enumerate(ready):
            self._pack_into_memory(events + 32 * index, _EVENT, tag, 0, kind, len(stdin), 0)
        self._pack_into_memory(out, "I", len(ready))

    # -- files ----------------------------------------------------------------------------

    def fd_read(self, descriptor: int, vectors: int, count: int, out: int) -> int | None:
        if descriptor != _STDIN:
            raise Unsupported("reads a file")
        stdin, self._yields = self._instance.stdin, 0
        while not stdin:
            if self._stdin_flags & _NONBLOCK:
                self._back_off_after_empty_poll()
                return _AGAIN
            self._wait_for_input_or_deadline(None)
        before, self._empty_polls = len(stdin), 0
        for buffer in self._iovec_buffers(vectors, count):
            size = min(len(buffer), len(stdin))
            buffer[:size] = stdin[:size]
            del stdin[:size]
        self._pack_into_memory(out, "I", before - len(stdin))
        return None

    def fd_write(self, descriptor: int, vectors: int, count: int, out: int) -> None:
        buffers = self._iovec_buffers(vectors, count)
        if descriptor in (1, 2):
            stream = self._instance.stdout if descriptor == 1 else self._instance.stderr
            for buffer in buffers:
                stream.add(bytes(buffer))
        self._pack_into_memory(out, "I", sum(map(len, buffers)))

    def fd_fdstat_get(self, descriptor: int, out: int) -> None:
        flags = self._stdin_flags if descriptor == _STDIN else 0
        self._pack_into_memory(out, _FDSTAT, _file_type(descriptor), flags, -1, -1)

    def fd_fdstat_set_flags(self, descriptor: int, flags: int) -> None:
        if descriptor == _STDIN:
            self._stdin_flags = flags & _NONBLOCK

    def fd_filestat_get(self, descriptor: int, out: int) -> None:
        self._pack_into_memory(out, _FILESTAT, _file_type(descriptor))

    def fd_prestat_get(self, descriptor: int, out: int) -> int | None:
        if descriptor != _ROOT:
            return _BADF
        self._pack_into_memory(out, "II", 0, len("/"))
        return None

    def fd_prestat_dir_name(self, descriptor: int, out: int, size: int) -> None:
        self._pack_into_memory(out, "c", b"/")

    def path_open(self, *arguments: int) -> int | None:
        _, _, _, _, flags, _, _, _, out = arguments
        if not flags & _CREATE:
            return _NOENT
        self._pack_into_memory(out, "I", self._next_file)
        self._next_file += 1
        return None

    def path_filestat_get(self, *_: int) -> int:
        return _NOENT

    def fd_seek(self, *_: int) -> int:
        return _SPIPE

    def fd_close(self, *_: int) -> None:
        pass

    path_create_directory = fd_close

    # -- the process ----------------------------------------------------------------------

    def _store_string_count_and_size(self, strings: list[bytes], count: int, size: int) -> None:
        self._pack_into_memory(count, "I", len(strings))
        self._pack_into_memory(size, "I", sum(len(one) + 1 for one in strings))

    def _store_strings(self, strings: list[bytes], pointers: int, text: int) -> None:
        for index, one in enumerate(strings):
            self._pack_into_memory(pointers + 4 * index, "i", text)
            self._pack_into_memory(text, f"{len(one)}sx", one)
            text += len(one) + 1

    def args_sizes_get(self, count: int, size: int) -> None:
        self._store_string_count_and_size(self._arguments, count, size)

    def args_get(self, pointers: int, text: int) -> None:
        self._store_strings(self._arguments, pointers, text)

    def environ_sizes_get(self, count: int, size: int) -> None:
        self._store_string_count_and_size(self._environment, count, size)

    def environ_get(self, pointers: int, text: int) -> None:
        self._store_strings(self._environment, pointers, text)

    def proc_exit(self, code: int) -> None:
        raise Misbehaviour.from_exit_code(code & 255)


def _file_type(descriptor: int) -> int:
    return {_STDIN: _UNKNOWN, _ROOT: _DIRECTORY}.get(descriptor, _REGULAR_FILE)
