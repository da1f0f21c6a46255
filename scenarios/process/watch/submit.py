"""The parameter ``submit``: hands marked commands to every node that thinks it leads.

That includes a deposed leader, whose entries then conflict with its successor's.
"""

from __future__ import annotations

import asyncio
import inspect
from contextvars import Context

from splitbrain._runtime.error_attribution import describe_error, is_external_stop
from splitbrain.protocols.api import MS, SECOND
from splitbrain.scenarios.process.watch.entries import marks_of_command
from splitbrain.sim.check.watched_logs import LogRecord
from splitbrain.sim.programs.host.host import Host
from splitbrain.sim.programs.host.inspection.app_snapshots import ADDRESS
from splitbrain.sim.programs.lifecycle import HostModel
from splitbrain.sim.programs.python.scripts.expressions import Expression
from splitbrain.sim.programs.python.scripts.interpreter import Interpreter

_COMMANDS_PER_TIME_SCALE = 3
_MIN_INTERVAL_US = 20 * MS
_MAX_ESTIMATE_US = 1500 * MS  # a later first election is often due to a sleep at the start
# If the time scale is estimated, the mean interval is at least the run's age divided by this, so
# that a wrong estimate cannot flood a long run.
_MAX_COMMANDS_PER_AGE = 100
_MAX_PENDING = 3  # calls that wait for a commit must not use up the server's workers
_MAX_RESULT = 80  # characters


class Submitter:
    """Submits commands to one incarnation. It has a timer only while the node leads."""

    def __init__(self, host: Host, interpreter: Interpreter) -> None:
        self._host = host
        self._record = host.cluster.get_or_create_shared_state(LogRecord)
        self._expression = Expression(interpreter, host.process.command_submit)
        self._pending: dict[int, int] = {}  # the term of each call that has not returned
        self._is_scheduled = False

    def schedule(self) -> None:
        """Set the timer for the next command, if the node leads and has none."""
        host, record = self._host, self._record
        if self._is_scheduled or host.process.role != "leader":
            return
        self._is_scheduled = True
        # The first election takes about one election timeout, which is a Raft's time scale.
        record.first_election_us = record.first_election_us or host.cluster.now
        given_us = host.cluster.get_or_create_shared_state(HostModel).time_scale_us
        scale_us = given_us or min(record.first_election_us, _MAX_ESTIMATE_US)
        mean_us = max(scale_us // _COMMANDS_PER_TIME_SCALE, _MIN_INTERVAL_US)
        if not given_us:  # a node that leads from its start says nothing about the time scale
            mean_us = max(mean_us, host.cluster.now // _MAX_COMMANDS_PER_AGE)
        delay_us = 1 + int(2 * mean_us * host.cluster.streams["submit"].random())
        host.loop.call_later(delay_us / SECOND, self._start_thread, context=Context())

    def _start_thread(self) -> None:
        self._is_scheduled = False
        process = self._host.process
        if process.role != "leader":
            return
        pending_in_term = list(self._pending.values()).count(process.term)
        if pending_in_term < _MAX_PENDING:
            self._record.submitted += 1
            self._pending[self._record.submitted] = process.term
            self._host.threads.run_in_thread("submit", self._submit, self._record.submitted)

    def _submit(self, number: int) -> None:
        host = self._host
        names = marks_of_command(number)  # the variables that the expression can use
        loop = next((one for one in host.threads.event_loops if one.is_running()), None)
        if loop is not None:
            names["loop"] = loop
        try:
            result = self._expression.evaluate(names)
            if inspect.iscoroutine(result) and loop is not None:
                result = asyncio.run_coroutine_threadsafe(result, loop).result()
            elif inspect.iscoroutine(result):
                result = asyncio.run(result)
            outcome = f"returned {ADDRESS.sub('', repr(result))[:_MAX_RESULT]}"
        except (Exception, asyncio.CancelledError) as error:  # a refusal is routine
            if is_external_stop(error):
                raise
            outcome = f"raised {ADDRESS.sub('', describe_error(error))}"
            host.write_trace_line("simulator", f"`submit` of {names['value']} {outcome}")
        del self._pending[number]
        self._record.last_outcome = outcome
