"""Decides whether a rerun with fewer faults has the failure of the original run.

It must violate the same rule of the same check, by a deadline that starts no earlier (see
`splitbrain.scenarios.checks.inputs.rerun_scope`). Where the rule is about given nodes, these must
be the same too. Keys, terms and transactions may differ, because removing any fault renumbers them.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.scenarios.checks import contracts
from splitbrain.scenarios.checks.check_names import CheckName
from splitbrain.scenarios.checks.inputs.deadlines import stable_from
from splitbrain.scenarios.checks.inputs.rerun_scope import WrongOutput, scope_of
from splitbrain.scenarios.checks.recovery import recovers
from splitbrain.scenarios.checks.registry import CHECKS
from splitbrain.scenarios.checks.violation_kinds import failures
from splitbrain.scenarios.reruns.bounded_reruns import Recurrence
from splitbrain.scenarios.verdict.conclusion import Conclusion
from splitbrain.sim.check import broadcast, commit, gossip
from splitbrain.sim.check.invariants import EventuallyAlways

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.check.result import Violated
    from splitbrain.sim.cluster import Cluster

_OWED_BY_EACH_NODE = (commit.AC5, gossip.DELIVERY, broadcast.ALL_DELIVER)
"""The rules that set each node a deadline, and report only the first node that missed it."""


class Failure:
    """A run's earliest violation of one ``kind``, with which its reruns are compared."""

    def __init__(self, run: RunResult, kind: str) -> None:
        self._run = run
        self._kind = kind
        self._violation = next(result for name, result in failures(run) if name == kind)
        self._check = _check_of(self._violation, run)
        check = CHECKS.get(CheckName.parse(self._check).id)
        reads_suspicions = check is not None and check.contract is contracts.DETECTOR
        self._is_of_detector = reads_suspicions and len(self._violation.counterexample.nodes) == 2
        self._is_of_recovery = self._check == recovers.NAME

    @property
    def is_stall(self) -> bool:
        """Whether the system has stopped serving, which only a long extension of a run shows."""
        return self._is_of_recovery

    def recurrence(self) -> Recurrence | None:
        """Return this failure if it is certain as soon as it has recurred in an unfinished run."""
        run = self._run
        rule = self._violation.obligation
        check_id = CheckName.parse(self._check).id
        is_of_safety = check_id in CHECKS and rule is not None and not rule.liveness
        # Programs add to a run's result when it is closed.
        if not is_of_safety or run.probe is not None or run.scenario.kinds.has_programs:
            return None
        return Recurrence(check_id, self._violation.counterexample.time_us, self.is_in)

    def limit_checks(self, cluster: Cluster) -> None:
        """Prepare a rerun, so that its checks keep this failure's deadline and pair of nodes."""
        scope = scope_of(cluster)
        if isinstance(self._run.conclusion, Conclusion):
            self._run.conclusion.spare_controls(cluster)
        if self._is_of_recovery:
            scope.stable_us = recovers.healed_at(self._run) or 0
        elif self._run.error is None:
            scope.stable_us = stable_from(self._run)
        if self._is_of_detector:
            counterexample = self._violation.counterexample
            monitor, target = counterexample.nodes
            scope.wrong_output = WrongOutput(monitor, target, counterexample.time_us)

    def is_in(self, again: RunResult) -> bool | None:
        """Return whether a rerun has this failure, or None if another one may hide it."""
        outcomes = [
            self._is_about_same_nodes(violation, again)
            for kind, violation in failures(again)
            if (kind, violation.rule) == (self._kind, self._violation.rule)
            and _check_of(violation, again) == self._check
        ]
        if outcomes:
            return any(outcomes) or outcomes[0]
        # An exception ends a run, and a run that has failed otherwise is not probed for recovery.
        needs_probe = self._is_of_recovery or self._run.probe is not None
        if again.error is not None or (needs_probe and failures(again)):
            return None
        return False

    def _is_about_same_nodes(self, repeated: Violated, again: RunResult) -> bool | None:
        original = self._violation
        if repeated.counterexample.nodes == original.counterexample.nodes:
            return True
        if self._is_of_detector:
            return False
        if not again.usage:  # no fault can get the blame for what happened to another node
            return True
        if original.obligation in _OWED_BY_EACH_NODE:
            return None
        monitor = self._run.attached.get(self._check)
        if not isinstance(monitor, EventuallyAlways):
            return True
        # A breach is a period in which the predicate is false, and its complaint is the reason
        # given. If the complaint keeps changing, its words and nodes are arbitrary.
        violated_us = original.counterexample.time_us
        breach = monitor.breach_from(violated_us)
        if breach is None or not breach.has_settled_by(violated_us):
            return True
        # Lasting breaches overlap, and only one complaint is reported. Another node's complaint,
        # which that one hid, has faults of its own.
        return repeated.message == original.message


def _check_of(violation: Violated, run: RunResult) -> str:
    return next(name for name, result in run.checks if result is violation)
