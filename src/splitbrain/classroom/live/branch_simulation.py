"""Runs one branch of a live session incrementally and gives access to its trace so far.

A rerun after an action normally reuses the trace up to that action. It cannot do so, and is slower,
if the action is a disk fault or a crash in the middle of a step (``escape``), or if the branch is
not among the last three that were used.
"""

from __future__ import annotations

from functools import partial
from itertools import takewhile

import msgspec

from splitbrain.scenarios.checks.measurement.metrics import measure
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.runner import ActiveRun, begin
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.verdict import conclude
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.node import RunError
from splitbrain.sim.cluster.recorder import Recorder
from splitbrain.sim.cluster.trace_prefix import PrefixMismatchError, PrefixRecorder

_decode = msgspec.json.Decoder().decode


class BranchRun:
    """A simulation of ``scenario`` that can be advanced a little at a time.

    All events before :attr:`until_us` have been executed. ``earlier`` may be a previous run whose
    events match this run's until time ``from_us``. That part of the trace is then copied instead of
    recorded again, which is more than twice as fast and gives identical bytes.
    """

    def __init__(
        self, scenario: Scenario, seed: int, earlier: BranchRun | None = None, from_us: int = 0
    ) -> None:
        self.scenario, self.seed = scenario, seed
        self.until_us = 0
        self.error = ""  # message of the exception that stopped the run
        self._cached_lines: tuple[int, list[bytes]] = (-1, [])  # event count and trace lines
        self._run = self._begin(earlier, from_us)
        self.run_to(from_us)

    def _begin(self, earlier: BranchRun | None, from_us: int) -> ActiveRun:
        if earlier is not None and 0 < from_us <= earlier.until_us:
            run = begin(
                self.scenario, self.seed, recorder=partial(PrefixRecorder, earlier=earlier.lines())
            )
            recorder = run.cluster.recorder
            assert isinstance(recorder, PrefixRecorder)
            try:
                run.cluster.run_until(from_us - 1)
                recorder.start_recording(run.cluster)
            except PrefixMismatchError:  # for example, a disk is now instrumented throughout
                run.cluster.close()
            except BaseException:
                run.cluster.close()
                raise
            else:
                self.until_us = from_us
                return run
        return begin(self.scenario, self.seed)

    # -- running --------------------------------------------------------------------------

    @property
    def over(self) -> bool:
        """Whether the run has finished or stopped with an error."""
        return bool(self.error) or self.until_us > self.scenario.duration_us

    def run_to(self, us: int) -> None:
        """Execute all events before time ``us``. The scenario's end time is inclusive."""
        end_us = self.scenario.duration_us
        until_us = end_us + 1 if us >= end_us else us
        if self.over or until_us <= self.until_us:
            return
        try:
            self._run.cluster.run_until(until_us - 1)
            self.until_us = until_us
        except Exception as error:  # a protocol or simulator error must not end the session
            self.error = str(error) if isinstance(error, RunError) else repr(error)
            self.until_us = self._run.cluster.now

    # -- inspection -----------------------------------------------------------------------

    @property
    def cluster(self) -> Cluster:
        """The cluster after all events before `until_us`."""
        return self._run.cluster

    @property
    def recorder(self) -> Recorder:
        """The run's trace recorder."""
        assert self._run.cluster.recorder is not None
        return self._run.cluster.recorder

    @property
    def digest(self) -> str:
        """The digest of the trace recorded so far."""
        return self.recorder.digest

    def lines(self) -> list[bytes]:
        """Return the trace lines of all events so far, without the header."""
        count = self.recorder.next_id
        if self._cached_lines[0] != count:
            lines = list(self.recorder.lines())[1:]
            if self.error:  # the step that raised has an event id but no trace line
                whole = takewhile(lambda place: _number(lines[place]) == place, range(len(lines)))
                lines = lines[: sum(1 for _ in whole)]
            self._cached_lines = (count, lines)
        return self._cached_lines[1]

    def time_of(self, event: int) -> int:
        """Return the time of an event in µs, or -1 for a negative event id."""
        return -1 if event < 0 else int(_decode(self.lines()[event])["t"])

    def result(self, *, checked: bool, scenario: Scenario | None = None) -> RunResult:
        """Return the result of the run so far.

        If ``checked`` is true, also run the checks and compute the metrics. An experiment that the
        run calls for is not performed, and so becomes a caveat. ``scenario`` replaces the run's
        own, and must give the same events.
        """
        found = self._run.result()
        found.scenario = scenario or found.scenario
        if checked:
            conclude(found, simulator=None)
            found.metrics = measure(found)
        return found

    def moment_after(self, event: int) -> int:
        """Choose a time (µs) after ``event`` and no later than the next event.

        The time with the most trailing zeros is chosen, because it is the easiest to read. An
        ``event`` of -1 means the start of the run.
        """
        times = [int(_decode(line)["t"]) for line in self.lines()[max(event, 0) : event + 2]]
        first = 0 if event < 0 else times.pop(0) + 1
        last = times[0] if times else self.until_us
        return min(roundest(first, max(first, last)), self.until_us, self.scenario.duration_us)


def roundest(first: int, last: int) -> int:
    """Return the integer in [``first``, ``last``] with the most trailing zeros."""
    grain = 1
    while -(-first // (grain * 10)) * grain * 10 <= last and grain < 10_000_000:
        grain *= 10
    return -(-first // grain) * grain


def _number(line: bytes) -> int:
    return int(_decode(line)["id"])
