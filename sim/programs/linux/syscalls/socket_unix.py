"""Unix sockets. They are real, so their calls must neither block nor leave the node."""

from __future__ import annotations

import errno
import os
import socket
from select import POLLIN, POLLOUT

from splitbrain.sim.programs.host.running import os_error
from splitbrain.sim.programs.linux.syscalls.descriptors import PROXY_ADDRESS
from splitbrain.sim.programs.linux.syscalls.socket_calls import (
    PEEK,
    WAITALL,
    Call,
    Steps,
    timeout_option,
)
from splitbrain.sim.programs.linux.tracer.abi import INT
from splitbrain.sim.programs.linux.tracer.bindings import get_socket_option
from splitbrain.sim.programs.linux.tracer.call_names import NUMBERS
from splitbrain.sim.programs.linux.tracer.namespaces import WRITABLE

_RETRY_NS = 1_000_000


def execute_when_ready(call: Call, root: str, events: int, *replacement: int) -> Steps[int]:
    """Execute a call on a real socket without blocking, again and again while it would block.

    Args:
        call: The call.
        root: The path under which we see the node's root directory.
        events: The poll events that it waits for.
        replacement: The number and arguments of a call to execute in place of the thread's own.
    """
    process, thread = call.process, call.thread
    copy = thread.descriptors[0]
    while True:
        _check_destination(call, root)
        was_blocking = os.get_blocking(copy)
        os.set_blocking(copy, False)
        result = process.tracer.execute(thread, *replacement)
        os.set_blocking(copy, was_blocking)
        if result >= 0:
            return result
        if result != -errno.EAGAIN:
            raise os_error(-result)
        timeout_ns = call.begin_wait(get_socket_option(copy, timeout_option(events)))
        if call.address:  # poll does not tell when a named receiver has room again
            process.sleep(thread, min(timeout_ns, _RETRY_NS))
        else:
            process.wait_for(thread, copy, events, timeout_ns)
        yield


def transfer_all(call: Call, root: str, events: int, *first: int) -> Steps[int]:
    """Execute a call that sends or receives, given by its number and arguments in ``first``.

    It runs without blocking, so it may transfer only a part. A send, or a receive with
    ``MSG_WAITALL`` on a stream, then continues with further calls, as a blocking one would.
    """
    call.done = yield from execute_when_ready(call, root, events, *first)
    if events == POLLIN:
        kind = get_socket_option(call.thread.descriptors[0], socket.SO_TYPE)
        if call.flags & (WAITALL | PEEK) != WAITALL or kind != INT.pack(socket.SOCK_STREAM):
            return call.done
    number, count = NUMBERS["sendto" if events == POLLOUT else "recvfrom"], call.done
    try:
        while count and (rest := call.transfer.ranges(call.done, call.transfer.size)):
            descriptor, (address, size) = first[1], rest[0]
            more = number, descriptor, address, size, call.flags, 0, 0
            count = yield from execute_when_ready(call, root, events, *more)
            call.done += count
    except OSError as error:
        return call.result_after(error)
    return call.done


def _check_destination(call: Call, root: str) -> None:
    """Raise ENOENT unless the call's address is abstract, or in one of the node's own directories.

    The network namespace confines abstract names. It does not confine paths, and neither does a
    read-only mount. The kernel resolves the path here, because it may contain symbolic links.
    """
    name, process, thread = call.address[2:], call.process, call.thread
    if name == PROXY_ADDRESS:
        raise os_error(errno.ECONNREFUSED)
    if not name or not name[0]:  # an abstract name starts with a NUL
        return
    with process.memory.borrow(name + b"\0") as path:
        number = process.tracer.execute(thread, NUMBERS["open"], path, os.O_PATH)
    if number < 0:
        raise os_error(-number)
    device = os.fstat(process.copy_descriptor(thread, number)).st_dev
    os.close(thread.descriptors.pop())
    process.tracer.execute(thread, NUMBERS["close"], number)
    if all(device != os.stat(root + folder).st_dev for folder in WRITABLE):
        raise os_error(errno.ENOENT)
