"""Runs a traced command on a simulated host, which gives it steps, clocks, network and disk."""

from __future__ import annotations

from asyncio import TimerHandle
from collections.abc import Callable
from functools import partial

from splitbrain._runtime.error_attribution import RunError
from splitbrain.sim.programs.command.console import Console
from splitbrain.sim.programs.command.keys import Launch
from splitbrain.sim.programs.command.supervisor import Supervisor
from splitbrain.sim.programs.host.clock import EPOCH_US
from splitbrain.sim.programs.host.host import Host
from splitbrain.sim.programs.host.running import outside_simulation, running
from splitbrain.sim.programs.lifecycle import CannotRun
from splitbrain.sim.programs.linux.files import NodeStorage
from splitbrain.sim.programs.linux.syscalls.container import Container
from splitbrain.sim.programs.linux.tracer.executable import Executable
from splitbrain.sim.programs.linux.tracer.instructions import exposes_rdrand
from splitbrain.sim.programs.program import Unsupported
from splitbrain.sim.programs.refusals import Refusals


class Incarnation:
    """A traced command from its boot to its crash or exit.

    The program runs when it starts, gets input, reaches a deadline or is asked to stop, and when
    one of its simulated descriptors changes. Each such *step* of the program lasts until all its
    threads wait. One step of the node may contain several.
    """

    _container: Container

    def __init__(self, host: Host, launch: Launch, executable: Executable) -> None:
        self._host, self._launch, self._executable = host, launch, executable
        self._supervisor = Supervisor.of_host(host, launch)
        self._console = host.get_or_create_component(Console)
        self._timer: TimerHandle | None = None
        self._wake_ns: int | None = None  # the program's deadline for which `_timer` is set
        self._has_pending_step = self._has_started = False
        host.machine.on_terminate = partial(self._call_outside_host, self._terminate)

    async def run(self) -> None:
        """Run the command. The host's crash closes this coroutine, and so kills the processes."""
        host, world = self._host, self._host.machine.world
        self._supervisor.stay_down_until_start(host)
        self._supervisor.record_boot()
        hosts = {name: ip for name in world.program_node_ids() if (ip := world.ip_of(name))}
        hosts |= {name: hosts[node] for name, node in world.hostnames.items()}
        hostname = world.hostname_of(host.name)
        seed = host.rng.getrandbits(64)
        with outside_simulation():
            self._container = Container(
                self._executable, hostname, hosts, seed, self._on_line, host.process.preemption
            )
        self._supervisor.describe_failed_opens = self._container.failed_opens.describe
        self._supervisor.follow_missed_files(self._container.missed_files)
        try:
            host.loop.call_soon(self._call_outside_host, self._start)
            await host.loop.create_future()  # never completes; callbacks drive the program
        finally:
            with outside_simulation():
                self._container.close()

    def _start(self) -> None:
        host, container = self._host, self._container
        container.descriptors.on_change = self.request_step
        refusals = host.machine.node.cluster.get_or_create_shared_state(Refusals)
        container.on_refusal = refusals.record
        if exposes_rdrand():
            refusals.record_real_randomness()
        storage = host.machine.get_or_create_component(NodeStorage)
        container.start(storage.boot(host, self._launch, container.hosts), host.net)
        for delay_us, text in self._launch.stdin:
            if text:
                host.loop.call_later(delay_us / 1e6, self._write_stdin, text)
        self._console.attach(self._write_stdin_soon)
        self._has_started = True
        self._step()

    def _terminate(self) -> None:
        self._supervisor.record_stop_request(self._host)
        if not self._has_started:
            self._host.crash_mid_step(exited=True)
        self._container.terminate()
        self._step()

    def _write_stdin(self, text: str) -> None:
        self._container.streams.stdin += text.removesuffix("\n").encode() + b"\n"
        self._call_outside_host(self._step)

    def _write_stdin_soon(self, text: str) -> None:
        self._host.loop.call_soon(self._write_stdin, text)

    def _on_line(self, stream: str, line: str) -> None:
        if (text := self._console.filter_line(line)) is not None:
            self._host.write_trace_line(stream, text)
            self._supervisor.record_line(text)

    def request_step(self) -> None:
        """Schedule a step of the program, because one of its simulated descriptors has changed."""
        # While a thread is running, the container itself passes changes on to the program.
        if not self._has_pending_step and self._container.tracer.running is None:
            self._has_pending_step = True
            self._host.loop.call_soon(self._call_outside_host, self._step_if_changed)

    def _step_if_changed(self) -> None:
        if self._container.descriptors.signal_changes():  # most TCP acks wake no thread
            self._step()
        self._has_pending_step = False

    def _on_deadline(self) -> None:
        self._wake_ns = None
        self._step()

    def _step(self) -> None:
        """Run the program until all its threads wait, and set a timer for its next deadline."""
        host, container = self._host, self._container
        now_us = host.clock.now_us
        unix_us = EPOCH_US + host.machine.node.local_time()
        container.missed_files.begin_step()
        wake_ns = container.run_until_idle(now_us * 1000, (unix_us - now_us) * 1000)
        if container.exit_status is not None:
            self._supervisor.exit(host, container.exit_status)
        if wake_ns != self._wake_ns:
            if self._timer is not None:
                self._timer.cancel()
            self._wake_ns = wake_ns
            if wake_ns is not None:
                step = partial(self._call_outside_host, self._on_deadline)
                # The loop rounds down to whole µs. Add one, so that the timer is never early.
                self._timer = host.loop.call_at(wake_ns / 1e9 + 1e-6, step)

    def _call_outside_host(self, action: Callable[[], None]) -> None:
        """Call tracer code with the host's patches suspended, because it needs the real ``os``.

        If the tracer refuses the program or fails, the run ends without a verdict.
        """
        host = self._host
        if host.ctx is None:  # the host has crashed, and must have no more effects
            return
        running.host = None
        try:
            action()
        except RunError as error:
            host.fail_run(error)
        except Unsupported as reason:
            program, thread = self._container.describe_culprit()
            notes = "".join(getattr(reason, "__notes__", ()))  # those of a `setup` command
            self._refuse(f"{program} {reason}", None, thread + notes)
        except Exception as error:
            self._refuse(f"the tracer has failed, which is a bug in splitbrain: {error!r}", error)
        finally:
            running.host = host

    def _refuse(self, what: str, cause: Exception | None, details: str = "") -> None:
        self._container.streams.flush_output()
        error = self._host.machine.node.build_run_error(CannotRun, what, None, "")
        error.args = (f"{error}{details}{self._supervisor.describe_last_actions()}",)
        error.__cause__ = cause
        self._host.fail_run(error)
