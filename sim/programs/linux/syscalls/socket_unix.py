"""Calls on Unix sockets, which the real kernel executes.

Only one thread runs at a time, so a call must not block in the kernel. We execute it in
non-blocking mode, and make the thread wait in virtual time before each retry. We also check its
address, so that it cannot reach a socket outside the node.
"""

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
    """Execute a call in non-blocking mode, and wait and retry for as long as it gives EAGAIN.

    Args:
        call: The call.
        root: The path under which we see the node's root directory.
        events: The poll events that it waits for.
        replacement: The number and arguments of a call to execute in place of the thread's own.
    """
    process, thread = call.process, call.thread
    copy = thread.descriptors[0]  # our duplicate of the socket, which shares its blocking mode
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


def transfer_all(call: Call, root: str, events: int, *real_call: int) -> Steps[int]:
    """Send or receive as many bytes as a blocking call would, and return their number.

    The first attempt is ``real_call``: the number of a system call, followed by its arguments. In
    non-blocking mode, it may transfer only a part of the data. A send, or a receive with
    ``MSG_WAITALL`` on a stream, then continues with ``sendto`` or ``recvfrom``, buffer by buffer.
    """
    call.done = yield from execute_when_ready(call, root, events, *real_call)
    if events == POLLIN:
        kind = get_socket_option(call.thread.descriptors[0], socket.SO_TYPE)
        wants_all = call.flags & WAITALL and not call.flags & PEEK
        if not wants_all or kind != INT.pack(socket.SOCK_STREAM):
            return call.done
    number = NUMBERS["sendto" if events == POLLOUT else "recvfrom"]
    descriptor = real_call[1]  # the first argument of every socket call
    count = call.done  # the bytes of the latest attempt; 0 means that no more will follow
    try:
        while count and (buffers_left := call.transfer.ranges(call.done, call.transfer.size)):
            buffer, size = buffers_left[0]
            next_call = number, descriptor, buffer, size, call.flags, 0, 0
            count = yield from execute_when_ready(call, root, events, *next_call)
            call.done += count
    except OSError as error:
        return call.result_after(error)
    return call.done


def _check_destination(call: Call, root: str) -> None:
    """Raise ENOENT unless the call's address is abstract, or in one of the node's own directories.

    An abstract name is private to the node's network namespace. A path is not: it may lead to a
    socket of the real machine, which even a read-only mount lets the program connect to.
    """
    process, thread = call.process, call.thread
    name = call.address[2:]  # skips the address family
    if name == PROXY_ADDRESS:  # the tracer's own listener
        raise os_error(errno.ECONNREFUSED)
    if not name or not name[0]:  # an abstract name starts with a NUL
        return
    # The path may contain symbolic links, so make the thread open it, and see where that leads.
    with process.memory.borrow(name + b"\0") as path:
        opened = process.tracer.execute(thread, NUMBERS["open"], path, os.O_PATH)
    if opened < 0:
        raise os_error(-opened)
    device = os.fstat(process.copy_descriptor(thread, opened)).st_dev
    os.close(thread.descriptors.pop())  # the copy that we have just made
    process.tracer.execute(thread, NUMBERS["close"], opened)
    if all(device != os.stat(root + folder).st_dev for folder in WRITABLE):
        raise os_error(errno.ENOENT)
