"""A remark: something that a report may say about a run besides its story and its verdict.

Suppose that the links are so slow that no election succeeds. The timing of the scenario, the
missing time bound and the inconclusive check each have something to say about that. As finished
sentences they would give three answers to one problem. As records they let `report/remarks.py`
choose: it shows the warning, which causes the others, and one remedy.

A remark is a detail unless its author gives it another kind, so a new one lengthens no report.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, field
from enum import Enum, auto
from typing import Any

from splitbrain._runtime import shell
from splitbrain._runtime.text import join_with_and


class Kind(Enum):
    """Why a remark matters, which decides under which verdicts the default report shows it."""

    PROBLEM = auto()
    """Why the run is inconclusive."""
    OUTCOME = auto()
    """What became of the requests. It is shown unless a check is violated."""
    HARM = auto()
    """A further consequence of a failure."""
    OBSTACLE = auto()
    """A warning of a setting with which the protocol cannot work. It is always shown."""
    WARNING = auto()
    """A setting that has no effect, or another than it seems to. It is always shown."""
    PREMISE = auto()
    """What the reader must know under any verdict, such as what the protocol was tested as."""
    LIMIT = auto()
    """What a pass does not cover."""
    RELAXATION = auto()
    """How to demand less, if a violation is by design. Its reason completes "if"."""
    DETAIL = auto()
    """Anything else. Only ``--verbose`` and ``--json`` show it."""


@dataclass(frozen=True, slots=True)
class Remark:
    """One thing to say. ``str()`` gives the whole sentence, for ``--verbose`` and JSON.

    Attributes:
        reason: A clause without any advice. Remarks with the same reason share a line.
        kind: Why it matters.
        subject: The guarantee that was not checked for this reason, or for a `HARM` the one that
            was violated.
        remedy: The overrides that remove the remark, as YAML values by dotted path.
        advice: The remedy in words, as a clause. It is needed only if overrides cannot express it.
        sentence: The whole sentence, if it says more than the other fields.
    """

    reason: str
    kind: Kind = Kind.DETAIL
    subject: str = ""
    remedy: Mapping[str, str] = field(default_factory=dict, hash=False)
    advice: str = ""
    sentence: str = ""

    @property
    def options(self) -> str:
        """The ``remedy`` as options that can be pasted into a shell."""
        assignments = (f"{path}={value}" for path, value in self.remedy.items())
        return shell.join(shell.set_options(list(assignments)))

    def after(self, text: str) -> str:
        """Append the remark to a text, as a sentence of its own."""
        sentence = str(self)
        return f"{text}. {sentence[0].upper()}{sentence[1:]}"

    def to_json(self) -> dict[str, Any]:
        """Return the fields that are not empty, for a campaign's rows and summary."""
        fields = {**asdict(self), "kind": self.kind.name.lower()}
        return {name: value for name, value in fields.items() if value}

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Remark:
        """Read the result of `to_json`."""
        return cls(**{**data, "kind": Kind[data["kind"].upper()]})

    def __str__(self) -> str:
        if self.sentence:
            return self.sentence
        if self.kind is Kind.RELAXATION:
            advice = f"pass `{self.options}`" if self.remedy else self.advice
            return f"if {self.reason}, {advice}"
        text = f"{self.subject}, because {self.reason}" if self.subject else self.reason
        settings = [f"{path}: {value}" for path, value in self.remedy.items()]
        advice = self.advice or (f"set {join_with_and(settings)}" if settings else "")
        return f"{text}; {advice}" if advice else text


def of_kind(kind: Kind, reasons: Iterable[str]) -> list[Remark]:
    """Return a remark without a remedy for each clause."""
    return [Remark(reason, kind) for reason in reasons]
