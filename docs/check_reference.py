"""The generated parts of the pages on checks, metrics, contracts and histories."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from inspect import getdoc

from docs.api_reference import resolve
from docs.markup import code_list, inline, table
from splitbrain.scenarios.checks import contracts
from splitbrain.scenarios.checks.bundled import CHECK_CONTRACTS
from splitbrain.scenarios.checks.measurement.metrics import METRICS
from splitbrain.sim.check.transactions.anomalies import ANOMALY_DESCRIPTIONS, RULED_OUT_BY

CONTRACT_TITLES = {
    "DETECTOR": "Failure detectors",
    "GOSSIP": "Gossip",
    "COMMIT": "Atomic commit",
    "CONSENSUS": "Single-value consensus",
    "BROADCAST": "Broadcast",
    "MUTEX": "Mutual exclusion",
    "CLOCKS": "Logical clocks",
    "SNAPSHOTS": "Snapshots",
    "ALL_REDUCE": "All-reduce",
    "TRAINING": "Training jobs",
}
"""The heading of each contract, by its name in ``scenarios/checks/contracts.py``."""


def metric_details() -> str:
    """Return a section for each metric whose docstring lists its results."""
    texts = {name: (getdoc(one) or "").partition("\n\n")[2] for name, one in METRICS.items()}
    return "\n\n".join(
        f"### `{name}`\n\n{inline(text)}" for name, text in texts.items() if "\n* " in text
    )


def readers(contract: contracts.Contract, by_name: Mapping[str, contracts.Contract]) -> str:
    return code_list(
        name for name, one in by_name.items() if one.shapes.keys() <= contract.shapes.keys()
    )


def observation_rows(contract: contracts.Contract) -> Iterator[tuple[str, str]]:
    for name, fields in contract.shapes.items():
        types = (f"`{key}`: {one.expected}" for key, one in fields.items())
        constrained = "<br>".join(text for text in types if not text.endswith("any value"))
        yield f"`{contract.signature(name)}`", constrained


def contract_sections() -> str:
    parts = []
    for name, title in CONTRACT_TITLES.items():
        contract, definition = getattr(contracts, name), resolve(contracts.__name__, name)
        assert definition is not None
        checks = readers(contract, CHECK_CONTRACTS)
        metrics = readers(contract, contracts.METRIC_CONTRACTS)
        parts += [
            f"### {title}",
            f"Checks: {checks}. Metrics: {metrics}." if metrics else f"Checks: {checks}.",
            table(("observation", "types of its fields"), observation_rows(contract)),
            inline(definition.docstring),
        ]
    return "\n\n".join(parts)


def anomaly_table() -> str:
    rows, previous = [], ""
    for name, level in RULED_OUT_BY.items():
        heading = f"`{level}`" if level != previous else ""
        rows.append((heading, f"`{name}`", ANOMALY_DESCRIPTIONS[name]))
        previous = level
    return table(("level", "rules out", "meaning"), rows)
