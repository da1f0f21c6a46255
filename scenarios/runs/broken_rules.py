"""The notes that distinguish a broken guarantee of Raft from a mere departure from standard Raft.

Suppose that a user lets two of five servers commit. ``replicated-log`` fails at the first commit,
whether the change is safe or loses data. It goes on checking, and the note says which it saw.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Protocol

from splitbrain._runtime.remarks import Kind, Remark
from splitbrain._runtime.text import pluralize
from splitbrain.sim.check.result import Result

_CHECK = "replicated-log"


class CheckedRun(Protocol):
    """The part of a ``RunResult`` that is read here. That class imports this module."""

    @property
    def attached(self) -> Mapping[str, Any]: ...
    @property
    def checks(self) -> Sequence[tuple[str, Result]]: ...
    @property
    def error(self) -> BaseException | None: ...
    @property
    def verdict(self) -> Result: ...


def broken_rule_fields(run: CheckedRun) -> dict[str, Any]:
    """Return the fields of a run's row that `BrokenRules` reads."""
    monitor: Any = run.attached.get(_CHECK)
    if run.error is not None or not hasattr(monitor, "consequences"):
        return {}
    fields: dict[str, Any] = {}
    if monitor.excepted:
        fields["excepted"] = list(monitor.excepted)
    if monitor.tolerated:
        fields["tolerated"] = sorted(monitor.tolerated)
    violated = {name for name, result in run.checks if result.verdict == "violated"}
    if _CHECK in violated and (consequences := monitor.consequences()) is not None:
        fields["broken_rules"] = {
            "rules": list(consequences.rules),
            "guarantee": consequences.guarantee,
            "disjoint_quorums": consequences.has_disjoint_quorums,
            "is_only_failure": violated == {_CHECK},
        }
    return fields


def later_guarantee(check: str, row: Mapping[str, Any]) -> str:
    """Say which guarantee broke after the lesser rule that ``check`` reports, and how; or ""."""
    guarantee = row.get("broken_rules", {}).get("guarantee")
    return f"{_CHECK}: {guarantee}" if guarantee and check == _CHECK else ""


def broken_rule_remarks(run: CheckedRun) -> list[Remark]:
    """Say whether a guarantee broke after a lesser rule did, or which rules a pass has skipped."""
    return BrokenRules([{"verdict": run.verdict.verdict, **broken_rule_fields(run)}]).remarks()


class BrokenRules:
    """Sums up the runs whose first violation of ``replicated-log`` was not of a guarantee."""

    def __init__(self, rows: Iterable[Mapping[str, Any]] = ()) -> None:
        self._excepted: set[str] = set()
        self._tolerated: set[str] = set()
        self._rules: set[str] = set()
        self._runs = 0
        self._harmed_runs = 0
        self._first_harmed: Mapping[str, Any] | None = None
        self._has_failure = False
        self._has_disjoint_quorums = False
        self._can_except = True  # whether `except` would remove every failure
        for row in rows:
            self.add(row)

    def add(self, row: Mapping[str, Any]) -> None:
        """Add a run. A single run's row needs no ``seed``."""
        self._excepted.update(row.get("excepted", ()))
        self._tolerated.update(row.get("tolerated", ()))
        if row["verdict"] in ("ok", "unknown"):
            return
        self._has_failure = True
        broken = row.get("broken_rules")
        if broken is None:
            self._can_except = False
            return
        self._runs += 1
        self._rules.update(broken["rules"])
        self._can_except &= broken["is_only_failure"]
        self._has_disjoint_quorums |= broken["disjoint_quorums"]
        if broken["guarantee"]:
            self._harmed_runs += 1
            self._first_harmed = self._first_harmed or row

    def remarks(self) -> list[Remark]:
        """Say what harm a broken rule did, or which rules were not checked."""
        if self._first_harmed is not None:
            return [self._harm(self._first_harmed)]
        if self._runs:
            return self._departure()
        if self._has_failure:
            return []
        remarks = []
        if self._excepted:
            names = ", ".join(f'"{name}"' for name in sorted(self._excepted))
            text = f"{_CHECK} did not check {names}, which the scenario lists under `except`"
            remarks.append(Remark(text, Kind.LIMIT))
        if self._tolerated:
            names = ", ".join(f'"{name}"' for name in sorted(self._tolerated))
            text = (
                f"the servers broke {names}, as a safe variant of Raft may; that is a violation "
                "only if `@sb.contract` declares the names that were guessed"
            )
            remarks.append(Remark(text, Kind.LIMIT))
        return remarks

    def _harm(self, row: Mapping[str, Any]) -> Remark:
        guarantee = row["broken_rules"]["guarantee"]
        name, _, _ = guarantee.partition(": ")  # the instance follows
        if "seed" not in row:
            sentence = f"the run also violates a guarantee of Raft, {guarantee}"
            return Remark("also violated", Kind.HARM, name, sentence=sentence)
        sentence = (
            f"of {pluralize(self._runs, 'run')} that broke a rule of standard Raft, "
            f"{self._harmed_runs:,} also violated a guarantee; in seed {row['seed']}, {guarantee}"
        )
        reason = f"seed {row['seed']} breaks a guarantee of Raft"
        return Remark(reason, Kind.HARM, name, sentence=sentence)

    def _departure(self) -> list[Remark]:
        runs = pluralize(self._runs, "run") if self._runs > 1 else "the run"
        if self._has_disjoint_quorums:
            unsafe = (
                f"no guarantee of {_CHECK} broke in {runs}, but the protocol is unsafe: with other "
                "faults, quorums that do not intersect lose a committed entry or elect two leaders"
            )
            return [Remark(unsafe, Kind.HARM)]
        fact = f"{runs} broke a rule of standard Raft, but no guarantee of {_CHECK}"
        usual = "Most runs of real bugs look the same, because the harm needs rarer faults"
        reason = f"{runs} broke a rule of Raft, but no guarantee; that often takes rarer faults"
        remarks = [Remark(reason, Kind.HARM, sentence=f"{fact}. {usual}")]
        if self._can_except:
            names = ", ".join(sorted(self._excepted | self._rules))
            remedy = {f"checks.{_CHECK}.except": f"[{names}]"}
            remarks.append(Remark("your change is provably safe", Kind.RELAXATION, remedy=remedy))
        return remarks
