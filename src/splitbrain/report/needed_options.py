"""Says which drawn options a failure needs, and how to switch off those that a class lacks."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from splitbrain._runtime import shell
from splitbrain._runtime.text import join_with_and, pluralize
from splitbrain.report.explanation.narrative.brief import wrapped
from splitbrain.report.sanitize import one_line

Failure = Mapping[str, Any]
"""An entry of a campaign's ``failures``: its ``kind``, and perhaps what it ``needs``."""
_MAX_FINDINGS = 3
_NO_FIX = "Switching an option off is no fix."


def reported_needs(
    failures: Sequence[Failure], *, verbose: bool = False, may_offer: bool = True
) -> list[str]:
    """Return a report's part of `needs_lines`: the strong evidence, and the first of the settings.

    Weak evidence often points away from the bug, so only ``verbose`` adds it. A report that has
    another remedy passes ``may_offer=False``.
    """
    strong = [*map(_without_weak_evidence, failures)]
    lines = [*_findings(strong)]
    if may_offer:
        lines += [*_offers(strong)][:2]  # the warning, and one offer
    if verbose:
        if (all_findings := [*_findings(failures)]) != [*_findings(strong)]:
            lines += all_findings
        lines += [offer for offer in _offers(failures) if offer not in lines]
    return lines


def needs_lines(failures: Sequence[Failure]) -> Iterator[str]:
    """Yield what the failures need, and then the settings that switch each option off."""
    yield from _findings(failures)
    yield from _offers(failures)


def _findings(failures: Sequence[Failure]) -> Iterator[str]:
    by_finding: dict[str, list[Failure]] = {}
    for failure in failures:
        if "needs" in failure:
            by_finding.setdefault(_finding(failure["needs"]), []).append(failure)
    for finding, alike in [*by_finding.items()][:_MAX_FINDINGS]:
        # The bug may well show without the option, under settings that no run has had.
        subject = _subject(alike, len(failures))
        yield from wrapped(f"In the runs tried, {subject} occurred {finding}.")


def _without_weak_evidence(failure: Failure) -> Failure:
    needs = failure.get("needs", {})
    strong = [option for option in needs.get("options", ()) if option["evidence"] == "strong"]
    others = {key: value for key, value in failure.items() if key != "needs"}
    return {**others, "needs": {**needs, "options": strong}} if strong else others


def _subject(alike: Sequence[Failure], n_kinds: int) -> str:
    if len(alike) == n_kinds:
        return "the failure" if n_kinds == 1 else "each failure"
    first = f'the failure "{alike[0]["kind"]}"'
    return first if len(alike) == 1 else f"{first}, like {pluralize(len(alike) - 1, 'other')},"


def _finding(needs: Mapping[str, Any]) -> str:
    clauses = []
    for evidence, doubt in (("strong", ""), ("weak", ", perhaps by chance")):
        words = {one["option"]: None for one in needs["options"] if one["evidence"] == evidence}
        if words:
            listed = ", or else ".join(words) if needs.get("any") else join_with_and([*words])
            clauses.append(f"only with {listed}{doubt}")
    return ", and ".join(clauses)


def _offers(failures: Sequence[Failure]) -> Iterator[str]:
    """Yield a warning, and at most one offer for each setting, so that all can be pasted."""
    all_needs = [failure["needs"] for failure in failures if "needs" in failure]
    offered: set[str] = set()
    # A failure that needs several options also ends without another of them, so it comes last.
    for needs in sorted(all_needs, key=lambda one: 1 if one.get("any") else len(one["options"])):
        for option in needs["options"]:
            paths = {setting.partition("=")[0] for setting in option.get("off", ())}
            if paths and offered.isdisjoint(paths):
                if not offered:
                    yield _NO_FIX
                offered |= paths
                flags = shell.join(shell.set_options(option["off"]))
                condition = f"If {needs['class']} does not support {option['option']}"
                yield one_line(f"{condition}, fuzz it with {flags}")
