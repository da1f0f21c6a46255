"""Names the defaults that a failing run uses and that had other values in release 0.5.

A scenario that held under 0.5 may fail only because of them, and no step shows that.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import fields, is_dataclass, replace
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.derived_defaults import fix_defaults, is_default
from splitbrain.protocols.spec import spec_of
from splitbrain.scenarios import releases
from splitbrain.scenarios.checks.registry import CHECKS
from splitbrain.scenarios.checks.violation_kinds import failures
from splitbrain.sim.units import format_duration

if TYPE_CHECKING:
    from splitbrain.report.explanation.witness import Witness
    from splitbrain.scenarios.model import Scenario
    from splitbrain.scenarios.runs.result import RunResult


class _WithFormerDefaults(releases.Release):
    """Differs from the current release only in its defaults, so a seed draws the same faults."""

    derives_timing = False


def describe_changed_defaults(
    run: RunResult, witness: Witness, rerun: Callable[[Scenario], RunResult | None]
) -> str:
    """Name the changed defaults that can bear on a violation; return "" if there are none."""
    scenario = run.scenario
    if releases.KEY in scenario.raw or run.error is not None:
        return ""
    processes = (node.process for node in run.cluster.nodes.values())
    specs = (spec for spec in scenario.checks if witness.check.startswith(spec.id))
    checked = {spec.parameters.get("detector") for spec in specs} or {None}  # None means all
    changed = [text for process in processes for text in _detector_defaults(process, checked)]
    if witness.operations or witness.check not in CHECKS:  # a user's check may read operations
        changed += _changed_fields(getattr(scenario.traffic, "options", None), "the clients")
    if not changed:
        return ""
    release, traffic = _WithFormerDefaults(*releases.CURRENT), fix_defaults(scenario.traffic)
    former = rerun(replace(scenario, release=release, traffic=traffic))
    if former is not None and _behaviour(former) == _behaviour(run):
        return ""  # none of these timeouts expired, with either value
    advice = 'To use the former values, add `release: "0.5"` to the scenario'
    if former is not None and witness.kind in dict(failures(former)):
        advice = 'The run fails too with the former values, which `release: "0.5"` restores'
    elif former is not None:
        advice += "; with them, the run does not fail this way"
    return f"Defaults have changed since 0.5: {'; '.join(dict.fromkeys(changed))}. {advice}"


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
    for field in fields(value) if is_dataclass(value) else ():
        member = getattr(value, field.name)
        if is_default(member):
            yield from _if_changed(field.name.removesuffix("_us"), owner, member, member)
        yield from _changed_fields(member, owner)


def _if_changed(key: str, owner: str, now_us: int, default: Any) -> Iterator[str]:
    if now_us != (former_us := fix_defaults(default)):
        yield f"{key} of {owner} is {format_duration(now_us)} (was {format_duration(former_us)})"


def _behaviour(run: RunResult) -> object:
    operations = [(one.invoked_us, one.completed_us) for one in run.history]
    return [seen[:3] for seen in run.observations], operations
