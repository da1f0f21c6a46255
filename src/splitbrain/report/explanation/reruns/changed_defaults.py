"""Points out a run that fails only because a default has changed since an earlier release.

No step shows that, so the run is repeated with the former values.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import fields, is_dataclass, replace
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.derived_defaults import fix_defaults, is_default
from splitbrain.protocols.spec import spec_of
from splitbrain.scenarios import releases
from splitbrain.scenarios.checks.registry import CHECKS
from splitbrain.sim.faults.faults import Fault, Pause, Slow
from splitbrain.sim.faults.plan import Plan
from splitbrain.sim.units import format_duration

if TYPE_CHECKING:
    from splitbrain.report.explanation.violation.witness import Witness
    from splitbrain.scenarios.runs.result import RunResult


class _WithFormerDefaults(releases.Release):
    """Differs from the current release only in its defaults, so a seed draws the same faults."""

    derives_timing = False


def describe_changed_defaults(
    run: RunResult, witness: Witness, rerun: Callable[..., RunResult | None]
) -> str:
    """Name the changed defaults without which a failing run passes; return "" if there are none.

    ``rerun(scenario, plan=…)`` runs another scenario or fault plan with the run's seed.
    """
    if releases.KEY in run.scenario.raw or run.error is not None:
        return ""
    return _describe_interleaving(run, rerun) or _describe_timeouts(run, witness, rerun)


def _describe_interleaving(run: RunResult, rerun: Callable[..., RunResult | None]) -> str:
    scenario = run.scenario

    def in_order_of_arrival(fault: Fault) -> Fault:
        # `nemesis: auto` lists its faults in the scenario, as optional ones.
        is_listed = fault in scenario.faults.faults
        is_generated = not is_listed or (scenario.from_auto_nemesis and fault.optional)
        if isinstance(fault, Pause | Slow) and is_generated:
            return replace(fault, interleave=False)
        return fault

    plan = Plan(tuple(map(in_order_of_arrival, run.initial_plan)))
    if plan.faults == run.initial_plan.faults:
        return ""
    # A copy, because the run's own scenario stands for an exact repetition.
    former = rerun(replace(scenario), plan=plan)
    if former is None or not former.passed:
        return ""
    return (
        "Defaults have changed since 0.6: generated pauses and slowdowns have `interleave: true`. "
        "The run passes without it, but a real node can resume in that order too, so this is "
        'probably a bug. To repeat an old run, add `release: "0.6"` to the scenario'
    )


def _describe_timeouts(
    run: RunResult, witness: Witness, rerun: Callable[..., RunResult | None]
) -> str:
    scenario = run.scenario
    processes = (node.process for node in run.cluster.nodes.values())
    specs = (spec for spec in scenario.checks if witness.check.startswith(spec.id))
    checked = {spec.parameters.get("detector") for spec in specs} or {None}  # None means all
    changed = [text for process in processes for text in _detector_defaults(process, checked)]
    if witness.operations or witness.check not in CHECKS:  # a user's check may read operations
        changed += _changed_fields(getattr(scenario.traffic, "options", None), "the clients")
    if not changed:
        return ""
    release = _WithFormerDefaults(*releases.CURRENT)
    traffic = fix_defaults(scenario.traffic)
    former = rerun(replace(scenario, release=release, traffic=traffic))
    if former is None or not former.passed:
        return ""
    return (
        f"Defaults have changed since 0.5: {'; '.join(dict.fromkeys(changed))}. The run passes "
        'with the former values; to use them, add `release: "0.5"` to the scenario'
    )


def _detector_defaults(process: Any, checked: set[str | None]) -> Iterator[str]:
    spec = spec_of(type(process))
    for part in spec.inner:
        yield from _detector_defaults(getattr(process, part), checked)
    if "detectors" not in spec.params:  # returning here also avoids the imports below
        return
    from splitbrain.protocols.detectors.gossip_heartbeat import GossipHeartbeat
    from splitbrain.protocols.detectors.heartbeat import PushHeartbeat, default_grace_us

    # GossipHeartbeat is new in 0.6, so it has no former defaults.
    if not isinstance(process, PushHeartbeat) or isinstance(process, GossipHeartbeat):
        return
    for name, estimator in process.detectors:
        if checked.isdisjoint((name, None)):
            continue
        owner = f"the detector {name}"
        yield from _changed_fields(estimator, owner)
        if is_default(process.initial_grace_us) and estimator.deadline_us() is None:
            grace_us = default_grace_us(process, name)
            yield from _if_changed("initial_grace", owner, grace_us, process.initial_grace_us)


def _changed_fields(value: Any, owner: str) -> Iterator[str]:
    if not is_dataclass(value):
        return
    for field in fields(value):
        member = getattr(value, field.name)
        if is_default(member):
            # A derived default is the current value, and `fix_defaults` gives its former one.
            key = field.name.removesuffix("_us")
            yield from _if_changed(key, owner, now_us=member, default=member)
        yield from _changed_fields(member, owner)


def _if_changed(key: str, owner: str, now_us: int, default: Any) -> Iterator[str]:
    former_us = fix_defaults(default)
    if now_us != former_us:
        yield f"{key} of {owner} is {format_duration(now_us)} (was {format_duration(former_us)})"
