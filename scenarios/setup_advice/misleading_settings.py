"""Names the written settings that are valid, but do less or more than they seem to.

Suppose that a file gives a node a ``priority``, but leaves the option ``priorities`` off. The run
then ignores it, and a warning shows the line to add.

These warnings need no run, so ``validate`` prints them too.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from splitbrain._runtime.bundled_classes import is_bundled_protocol
from splitbrain._runtime.remarks import Kind, Remark
from splitbrain._runtime.text import join_first
from splitbrain.protocols.spec import spec_of
from splitbrain.scenarios.model import LOSS_UNTIL, Scenario
from splitbrain.sim.faults import faults as f
from splitbrain.sim.faults.targets import TRIGGER
from splitbrain.sim.links.links import link_mapping
from splitbrain.sim.topology.rtt import RttMatrix
from splitbrain.sim.topology.topology import RegionTopology

_RAFT = "splitbrain.protocols.consensus.raft."
_MAX_NAMES = 3


def misleading_settings(scenario: Scenario) -> Iterator[Remark]:
    """Yield the warnings. A search gets few, because its seeds draw such settings on purpose."""
    yield from _durations_without_suffix(scenario)
    if scenario.drawn or scenario.raw.get("draw"):
        return
    yield from _links(scenario)
    yield from _priorities(scenario)
    yield from _late_crashes(scenario)
    topology = scenario.topology
    if isinstance(topology, RegionTopology) and isinstance(topology.matrix, RttMatrix):
        yield from _unmatched_regions(topology, topology.matrix)


def _durations_without_suffix(scenario: Scenario) -> Iterator[Remark]:
    """Find a class attribute that is named like a duration's key in a file, and not its field."""
    for cls in dict.fromkeys(scenario.right.classes):
        if is_bundled_protocol(cls):
            continue
        parameters = spec_of(cls).params
        for name in parameters:
            key = name.removesuffix("_us")
            if key not in parameters and type(getattr(cls, key, None)) in (int, float, str):
                reason = f"`{cls.__name__}.{key}` does not set the parameter `{key}`"
                advice = f"in a class, its name is `{name}`, and its unit is the microsecond"
                yield Remark(reason, Kind.WARNING, advice=advice)


def _links(scenario: Scenario) -> Iterator[Remark]:
    written = scenario.written
    topology = written.get("topology")
    links = {"link": link_mapping(written.get("link"))}
    if isinstance(topology, Mapping):
        links["topology.link"] = link_mapping(topology.get("link"))
    # With `between` alone, it is the latency inside a site.
    is_replaced = isinstance(scenario.topology, RegionTopology)
    if isinstance(topology, Mapping) and "between" in topology:
        is_replaced = "inside" in topology
    for path, link in links.items():
        if "latency" in link and is_replaced:
            reason = f"`{path}.latency` has no effect, because the sites have their own latencies"
            yield Remark(reason, Kind.WARNING)
        # Whoever writes `100%` means it, and a loss that ends is in the timeline as a fault.
        if link.get("loss") in (1, "1") and LOSS_UNTIL not in written:
            yield Remark(
                f"`{path}.loss: 1` means 100%, so every message is lost",
                Kind.OBSTACLE,
                remedy={f"{path}.loss": "1%"},
                advice="for one percent, write `1%`",
            )


def _late_crashes(scenario: Scenario) -> Iterator[Remark]:
    # A plan begins with the first fault of each entry, in the order of the file.
    listed = scenario.faults.faults[: len(scenario.raw.get("faults") or ())]
    for index, fault in enumerate(listed):
        if not isinstance(fault, f.Crash) or fault.escape is None or fault.after is None:
            continue
        if TRIGGER not in fault.targets and not fault.after.delay_us:
            yield Remark(
                f"faults.{index} lets the step that triggers it send all its messages, and "
                "`escape` applies to a later step",
                Kind.WARNING,
                remedy={f"faults.{index}.crash": "trigger"},
                advice="to interrupt the triggering step, write `crash: trigger`",
            )


def _priorities(scenario: Scenario) -> Iterator[Remark]:
    # A subclass may read `priority` itself, and a restart may switch the option on.
    if not all(cls.__module__.startswith(_RAFT) for cls in scenario.kinds.classes):
        return
    if scenario.kinds.named:  # each kind has parameters of its own
        return
    if any(isinstance(fault, f.Restart) and fault.parameters for fault in scenario.faults):
        return
    sections = [scenario.parameters, *scenario.node_parameters.values()]
    has_priority = any(section.get("priority") for section in sections)
    if has_priority and not any(section.get("priorities") for section in sections):
        reason = "`priority` has no effect, because the option `priorities` is off"
        yield Remark(reason, Kind.WARNING, remedy={"parameters.priorities": "true"})


def _unmatched_regions(topology: RegionTopology, matrix: RttMatrix) -> Iterator[Remark]:
    """Name a matrix's rows without a column, if a placed region lacks its row, and vice versa.

    A misspelt row becomes a region of its own, and the opposite direction stands in for the row.
    """
    placed = {*topology.domain_names("region"), *(at["region"] for at in topology.clients.values())}

    def measured(lines: Any) -> list[str]:
        named = zip(matrix.names, lines, strict=True)
        return [name for name, line in named if any(us is not None for us in line)]

    found = {"row": measured(matrix.rtt_us), "column": measured(zip(*matrix.rtt_us, strict=True))}
    for kind, other in (("row", "column"), ("column", "row")):
        unused = [name for name in found[kind] if name not in found[other] and name not in placed]
        lacking = [name for name in found[other] if name in placed and name not in found[kind]]
        if unused and lacking:
            yield Remark(
                f"the matrix has no {kind} for {join_first(lacking, _MAX_NAMES, ', ')}; "
                f"its {kind} for {join_first(unused, _MAX_NAMES, ', ')} matches no {other} "
                "and no placed region",
                Kind.WARNING,
            )
