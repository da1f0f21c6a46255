"""Decides about a guarantee that has no known time bound, and that a run was not seen to meet.

Suppose that a subclass of gossip leaves two nodes of a ring uninformed. It may be broken, or merely
slow, or a crash may have cut the ring. So we repeat the run for much longer, with a generous bound.
The subclass is violated only if it misses that bound in every seed, whereas the bundled class meets
a quarter of it in every seed. The longer run then replaces the original, and since its bound is an
ordinary one, it can be explained, replayed and shrunk like any other.

In every other case the guarantee stays left out, with a caveat that says whether more time helps.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import partial
from typing import Self

from splitbrain.protocols.values import MINUTE
from splitbrain.scenarios.checks.check_names import CheckName
from splitbrain.scenarios.checks.rounding import round_up
from splitbrain.scenarios.checks.unknown_bounds import Unmet, calm_from_us
from splitbrain.scenarios.model import CheckSpec, Scenario
from splitbrain.scenarios.runs.caveats import Caveat
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.verdict.bundled_control import (
    CONTROL_SEEDS,
    as_bundled,
    run_controls,
)
from splitbrain.scenarios.verdict.conclusion import check_with
from splitbrain.scenarios.verdict.disconnections import describe_disconnection, remedy_for_topology
from splitbrain.scenarios.verdict.experiment import NEVER_EXTENDED, Experiment, Outcome, is_violated
from splitbrain.scenarios.verdict.simulator import Simulator
from splitbrain.sim.faults.plan import serialize_plan
from splitbrain.sim.units import format_duration

_BOUND = 8  # in multiples of the time that the run had left after its faults
_MARGIN = 4  # by which the bundled class must beat that bound
_check = partial(check_with, ())


@dataclass
class UnmetGuarantees(Experiment):
    """Replaces the run by a longer one that is violated, or leaves the ``unmet`` checks out."""

    name = "unmet-guarantees"
    unmet: list[Unmet]

    @classmethod
    def owed_by(cls, run: RunResult) -> Self | None:
        """Return the experiment if a check with an unknown bound was not seen to hold."""
        return cls(run.unmet) if run.unmet and not is_violated(run) else None

    def perform(self, run: RunResult, simulator: Simulator) -> Outcome:
        """Try to convict a changed class of each unmet guarantee."""
        if simulator.probing == "never":
            return self.skip(NEVER_EXTENDED)
        explained = []
        for unmet in self.unmet:
            result = unmet.result
            if not result.vacuous:
                outcome = _examine(run, unmet, simulator)
                if outcome.replacement is not None:
                    return outcome
                result = replace(result, why=f"{result.why}; {outcome.text}")
            explained.append((unmet.name, result))
        text = ". ".join(result.why for _, result in explained)
        if run.checks == [(unmet.name, unmet.result) for unmet in self.unmet]:
            run.checks = [*explained]  # nothing else was checked, so this is the verdict's reason
            return Outcome(text)
        return Outcome(text, caveat=Caveat("guarantee-not-seen", text))

    def skip(self, why: str) -> Outcome:
        """Leave the guarantees out."""
        text = ". ".join(unmet.result.why for unmet in self.unmet)
        return Outcome(why, "skipped", Caveat("guarantee-not-seen", text))


def _examine(run: RunResult, unmet: Unmet, simulator: Simulator) -> Outcome:
    spec = unmet.spec
    calm_us = calm_from_us(run, spec.id)
    left_us = run.regular_end_us - calm_us
    if left_us <= 0:
        return Outcome("give the faults an end within the run")
    is_bundled = not run.scenario.has_changed_class
    # A subclass goes on, because the bundled class may have met it before the nodes were separated.
    disconnection = describe_disconnection(run, spec.id)
    if is_bundled and disconnection:
        return Outcome(disconnection)

    # A run may end just after a fault, and a multiple of that moment would convict a slow subclass.
    bound_us = round_up(max(_BOUND * left_us, MINUTE), digits=2)
    # Whatever meets the bound then lasts for over a quarter of the time, and so would be seen.
    duration_us = round_up(calm_us + bound_us * 7 // 5, digits=2)
    duration = format_duration(duration_us)
    longer = _variant(run, spec, bound_us, duration_us)

    def misses(seed: int) -> bool:
        return "violated" in _verdicts(simulator.run_variant(longer, seed, check=_check), spec)

    verdicts = _verdicts(simulator.run_variant(longer, run.seed, check=_check), spec)
    if verdicts == {"ok"}:
        return Outcome(f"it is met with `duration: {duration}`")
    if "violated" not in verdicts:
        return Outcome(f"a run of {duration} cannot decide it either")
    if is_bundled:
        remedy = remedy_for_topology(run, spec.id)
        return Outcome(f"a run of {duration} does not meet it either; {remedy}")
    control = as_bundled(_variant(run, spec, bound_us // _MARGIN, duration_us))
    n_passed = 0
    for again in run_controls(control, run.seed, simulator):
        if _verdicts(again, spec) != {"ok"}:
            break
        n_passed += 1
    if n_passed < CONTROL_SEEDS:
        cause = disconnection or remedy_for_topology(run, spec.id)
        return Outcome(f"the bundled class does not meet it reliably either; {cause}")
    # A guarantee that fails by chance may have spared the bundled class by chance.
    if not all(map(misses, range(run.seed + 1, run.seed + CONTROL_SEEDS))):
        return Outcome("some seeds meet it and others do not; to demand it, write a `bound`")

    result = simulator.run_variant(longer, run.seed, check=_check, is_shown=True)
    text = (
        f"{unmet.name} has no known time bound here, so the run was repeated for {duration} with "
        f"a bound of {format_duration(bound_us)}. The bundled class meets a quarter of that in "
        f"{CONTROL_SEEDS} of {CONTROL_SEEDS} seeds, and this one misses it in all of them"
    )
    return Outcome(text, replacement=result)


def _variant(run: RunResult, spec: CheckSpec, bound_us: int, duration_us: int) -> Scenario:
    """Return a longer scenario with the run's faults, and only this check with this bound."""
    selection = {"detector": name} if (name := spec.parameters.get("detector")) else {}
    plan = run.initial_plan_to_write
    raw = {key: value for key, value in run.scenario.raw.items() if key != "nemesis"}
    raw["duration"] = format_duration(duration_us)
    raw["faults"] = serialize_plan(plan)
    raw["checks"] = [{spec.id: {**selection, "bound": format_duration(bound_us)}}]
    return replace(
        run.scenario,
        raw=raw,
        duration_us=duration_us,
        faults=plan,
        nemesis=None,
        checks=(CheckSpec(spec.id, {**selection, "bound_us": bound_us}),),
        completion=None,
    )


def _verdicts(run: RunResult, spec: CheckSpec) -> set[str]:
    return {result.verdict for name, result in run.checks if CheckName.parse(name).id == spec.id}
