"""The base class of the experiments, and the record of their findings."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Literal, Self

from splitbrain._runtime.remarks import Remark
from splitbrain.scenarios.runs.caveats import Caveat
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.verdict.simulator import Simulator

Name = Literal[
    "calm",
    "early-timers",
    "recovery",
    "relapse",
    "late-transactions",
    "silence",
    "missing-replies",
    "control",
    "rumor-reach",
    "supposition",
    "stranded",
]


@dataclass(frozen=True, slots=True)
class Outcome:
    """The finding of an experiment, or the reason for which it was skipped.

    Attributes:
        text: The finding or the reason, as a clause.
        status: Whether the run called for the experiment, and whether it was then performed.
        caveat: What the experiment leaves unchecked.
        replacement: The run to show in place of the one that was examined.
        is_extended: Whether the finding comes from a longer run.
        remarks: What a report says about it, such as the parts of the ``caveat`` with remedies.
        details: A finding for each type of operation, or each subject, that was examined.
        slow_us: How long the service took to come back, if that was unusually long.
    """

    text: str
    status: Literal["not-owed", "skipped", "performed"] = "performed"
    caveat: Caveat | None = None
    replacement: RunResult | None = None
    is_extended: bool = False
    remarks: tuple[Remark, ...] = field(default=(), kw_only=True)
    details: Mapping[object, str] = field(default_factory=dict)
    slow_us: int = field(default=0, kw_only=True)


NOT_OWED = Outcome("the run does not call for it", "not-owed")
NEVER_EXTENDED = "this run is not extended"


class Experiment(ABC):
    """A question that one run leaves open, and that further runs can answer.

    Attributes:
        name: Its key among the outcomes.
        is_extension: Whether it continues the run, which only helps while nothing is violated.
        precedes_extensions: Whether the run must stay open for the extensions that follow it.
        needs_lasting_losses: Whether it must come before the calm of a run that has some.
        doubt: What a pass leaves open if the experiment is skipped. It is empty if the experiment
            is never owed by a pass.
    """

    name: ClassVar[Name]
    is_extension: ClassVar[bool] = False
    precedes_extensions: ClassVar[bool] = False
    needs_lasting_losses: ClassVar[bool] = False
    doubt: ClassVar[str] = ""

    @classmethod
    @abstractmethod
    def owed_by(cls, run: RunResult) -> Self | None:
        """Return the experiment if a checked run calls for it. This must not simulate."""

    @abstractmethod
    def perform(self, run: RunResult, simulator: Simulator) -> Outcome:
        """Simulate the further runs. This may change the checks of ``run``."""

    def skip(self, why: str) -> Outcome:
        """Return the outcome for an experiment that is owed, but cannot be performed."""
        caveat = Caveat.unchecked_service(f"{why}; {self.doubt}") if self.doubt else None
        return Outcome(why, "skipped", caveat)


def is_violated(run: RunResult) -> bool:
    """Return whether any check of a run is violated."""
    return any(result.verdict == "violated" for _, result in run.checks)
