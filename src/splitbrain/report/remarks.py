"""Decides which remarks a report shows, and words them. See `splitbrain._runtime.remarks`."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace

from splitbrain._runtime.remarks import Kind, Remark
from splitbrain.report.explanation.narrative.brief import wrapped
from splitbrain.report.sanitize import one_line
from splitbrain.scenarios.model import Scenario

_ALWAYS = (Kind.OBSTACLE, Kind.WARNING, Kind.PREMISE)
_SHOWN_KINDS = {
    "ok": (Kind.OUTCOME, *_ALWAYS, Kind.LIMIT),
    "unknown": (Kind.PROBLEM, *_ALWAYS, Kind.OUTCOME, Kind.LIMIT),
    "violated": (Kind.HARM, *_ALWAYS),
}
"""By verdict, the kinds that the default report shows, in their order."""
_REMEDIED_KINDS = {
    "ok": (Kind.OBSTACLE, Kind.WARNING, Kind.LIMIT, Kind.PREMISE),
    "unknown": (Kind.OBSTACLE, Kind.PROBLEM, Kind.WARNING, Kind.LIMIT, Kind.PREMISE),
    "violated": (Kind.OBSTACLE, Kind.WARNING, Kind.RELAXATION, Kind.PREMISE),
}
"""By verdict, the kinds that may supply the one remedy. An obstacle outranks its consequences."""
_CONSEQUENCES = {
    Kind.OBSTACLE: (Kind.OUTCOME, Kind.LIMIT),
    Kind.PROBLEM: (Kind.LIMIT,),
}
"""By the kind that has the remedy, what an inconclusive report omits after its first problem."""


class Remarks:
    """The remarks on a run or a campaign with this ``verdict``, divided among a report's slots."""

    def __init__(self, verdict: str, remarks: Iterable[Remark]) -> None:
        self._all = _merged(remarks)
        with_remedy = (
            remark
            for kind in _REMEDIED_KINDS[verdict]
            for remark in self._all
            if remark.kind is kind and (remark.remedy or remark.advice)
        )
        self.remedied: Remark | None = next(with_remedy, None)
        self.shown = [
            remark for kind in _SHOWN_KINDS[verdict] for remark in self._all if remark.kind is kind
        ]
        if verdict == "unknown" and self.remedied is not None:
            # The reason is known, and there is no pass to limit.
            implied = _CONSEQUENCES.get(self.remedied.kind, ())
            self.shown[1:] = [remark for remark in self.shown[1:] if remark.kind not in implied]

    def text(self, remark: Remark) -> str:
        """Word a remark. Only the one with the report's remedy keeps its advice."""
        text = remark.reason
        if remark.kind is Kind.HARM and remark.subject:
            text = f"{text}: {remark.subject}"
        elif remark.subject:
            text = f"not checked: {remark.subject}, because {text}"
        elif remark.kind in (Kind.OBSTACLE, Kind.WARNING):
            text = f"warning: {text}"
        is_advised = remark is self.remedied and not remark.remedy
        return f"{text}; {remark.advice}" if is_advised else text

    def lines(self, *, skip: int = 0) -> Iterator[str]:
        """Yield the lines under the verdict, whose own line may have given the first remarks."""
        for remark in self.shown[skip:]:
            yield from wrapped(self.text(remark), "  ")

    def remedy_lines(self) -> Iterator[str]:
        """Yield the remedy, if it is a line to paste. Wrapping would break that."""
        remark = self.remedied
        if remark is not None and remark.remedy:
            label = f"if {remark.reason}" if remark.kind is Kind.RELAXATION else "try"
            yield one_line(f"{label}: {remark.options}")
        elif remark is not None and remark.kind is Kind.RELAXATION:
            yield one_line(f"if {remark.reason}: {remark.advice}")

    def detail_lines(self) -> Iterator[str]:
        """Yield the whole sentence of each remark that the default report omits or shortens."""
        for remark in self._all:
            is_printed = remark in self.shown or remark is self.remedied
            has_other_remedy = remark is not self.remedied and (remark.remedy or remark.advice)
            if remark.sentence or has_other_remedy or not is_printed:
                label = "not checked" if remark.subject and not remark.sentence else "note"
                yield from wrapped(f"{label}: {remark}", "  ")


def for_each_node(remarks: Iterable[Remark], scenario: Scenario) -> Iterator[Remark]:
    """Extend each remedy to the nodes that have their own value, which a parameter's would miss."""
    own = scenario.raw.get("node_parameters") or {}
    for remark in remarks:
        remedy = dict(remark.remedy)
        for path, value in remark.remedy.items():
            name = path.removeprefix("parameters.")
            nodes = (node for node in own if name.partition(".")[0] in own[node])
            remedy |= {f"node_parameters.{node}.{name}": value for node in nodes}
        if remedy == remark.remedy:
            yield remark
        else:
            yield replace(remark, remedy=remedy)


def _merged(remarks: Iterable[Remark]) -> list[Remark]:
    """Join the remarks of one kind that have the same reason. The first one's remedy is kept."""
    groups: dict[tuple[Kind, str], list[Remark]] = {}
    for remark in remarks:
        groups.setdefault((remark.kind, remark.reason), []).append(remark)
    merged = []
    for group in groups.values():
        subjects = dict.fromkeys(remark.subject for remark in group if remark.subject)
        sentence = next((remark.sentence for remark in group if remark.sentence), "")
        merged.append(replace(group[0], subject=", ".join(subjects), sentence=sentence))
    return merged
