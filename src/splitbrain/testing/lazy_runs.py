"""The runs that `check` returns, whose final state costs a simulation only if the test reads it.

The check ``recovers`` extends most runs, but a test must see the state at the scenario's end. A
snapshot has the history and the nodes' states, and the rest, such as the network, is simulated
again on demand. If the test has undone a monkeypatch by then, the rerun differs, and only the
snapshot is right. So snapshots are used only for a call of `check` whose earlier runs the test has
not kept, and whose final state it has never read.
"""

from __future__ import annotations

import weakref
from dataclasses import dataclass, fields
from typing import Any, Self

from splitbrain.protocols.process_state import snapshot
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.verdict.simulator import Probing, silence
from splitbrain.testing.examples import outside_deadline

_FINAL_STATE = ("cluster", "attached")
_IN_SNAPSHOT = ("verdict", "history", "digest", "startup_us")
"""The properties that read only the parts of ``cluster`` that a snapshot preserves."""


@dataclass(slots=True)
class CallSite:
    """What a test has done with the runs that one call of `check` has returned."""

    latest: weakref.ref[RunResult] | None = None
    needs_final_state: bool = False

    def choose_probing(self) -> Probing:
        """Choose how to extend the next example."""
        if self.latest is not None and self.latest() is not None:
            self.needs_final_state = True  # the test keeps its runs, and may read them later
        # "copy" keeps the whole final state, and "snapshot" only what the module's docstring lists.
        return "copy" if self.latest is None or self.needs_final_state else "snapshot"


class LazyRun(RunResult):
    """A run that leaves ``cluster`` and ``attached`` unset until they are read."""

    # The wrapped run and its call site, until the final state is first read.
    _source: tuple[RunResult, CallSite] | None = None

    @classmethod
    def of(cls, run: RunResult, site: CallSite) -> Self:
        """Wrap a run, which may be a snapshot, and tell ``site`` how the test uses it."""
        names = (field.name for field in fields(run) if field.init)
        lazy = cls(**{name: getattr(run, name) for name in names})
        del lazy.cluster, lazy.attached
        lazy.is_snapshot = False
        lazy._source = run, site
        site.latest = weakref.ref(lazy)
        return lazy

    def __getattribute__(self, name: str) -> Any:
        if name in (*_FINAL_STATE, *_IN_SNAPSHOT) and self._source is not None:
            run, site = self._source
            if name in _IN_SNAPSHOT:
                return getattr(run, name)
            site.needs_final_state = True
            final = _repeat_to_end(run) if run.is_snapshot else run
            self.cluster = final.cluster
            self.attached = final.attached
            self._source = None
        return super().__getattribute__(name)


def _repeat_to_end(run: RunResult) -> RunResult:
    """Return the whole run up to the scenario's end, or the snapshot if the code has changed."""
    with silence(), outside_deadline():
        again = run_scenario(run.scenario, run.seed, trace=False, raises=False, probing="never")
    return again if _fingerprint(again) == _fingerprint(run) else run


def _fingerprint(run: RunResult) -> object:
    operations = [(operation.invoked_us, operation.completed_us) for operation in run.history]
    states = [snapshot(node.process) for node in run.cluster.nodes.values()]
    return operations, states, [(at_us, node) for at_us, node, *_ in run.observations]
