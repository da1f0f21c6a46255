"""Which faults a violation needs, as far as reruns have shown it."""

from collections.abc import Mapping
from dataclasses import dataclass, field

_FEW_FAULTS = 3  # of more, most may only set the timing of this seed


@dataclass(frozen=True)
class FaultTrials:
    """What reruns have shown about a run's faults, each of which is given by its index in the plan.

    Attributes:
        needed: The faults without which the failure vanished, with their descriptions.
        needless: The faults without all of which the same failure remained.
        untried: The number of other faults.
        repetitions: Those that repeat a triggered fault, which counts only once, as in `shrink`.
    """

    needed: Mapping[int, str] = field(default_factory=dict)
    needless: frozenset[int] = frozenset()
    untried: int = 0
    repetitions: frozenset[int] = frozenset()

    @property
    def is_complete(self) -> bool:
        """Whether the run has faults, and each of them is known to be needed or needless."""
        return bool(self.needed or self.needless) and not self.untried

    @property
    def note(self) -> str:
        """The finding as a sentence, or "" if there is none."""
        needed = len(self.needed)
        needless = len(self.needless - self.repetitions)
        total = needed + needless + self.untried
        if self.untried and needless:
            return f"This seed also fails without {needless:,} of its {total:,} faults"
        if not self.is_complete:
            return ""
        if not needed:
            faults = "its fault" if total == 1 else f"any of its {total:,} faults"
            return f"This seed also fails without {faults}"
        if needless:
            fewer = "; `shrink` may need fewer" if needed > _FEW_FAULTS else ""
            share = f"{needed:,} of its {total:,} faults"
            if self.repetitions - self.needless:  # the story may have a row for each repetition
                share += " (one that repeats counts once)"
            return f"This seed also fails with only {share}{fewer}"
        faults = "its fault" if total == 1 else f"any one of its {total:,} faults"
        return f"Without {faults}, this seed does not fail this way"
