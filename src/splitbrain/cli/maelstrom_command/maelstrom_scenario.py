"""Translate the options of ``maelstrom test`` into a scenario."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Any

from splitbrain._user_warnings import warn_user
from splitbrain.protocols.values import MS, SECOND
from splitbrain.scenarios.checks.maelstrom_workloads.maelstrom import REGISTERS
from splitbrain.scenarios.model import AUTO
from splitbrain.scenarios.traffic.maelstrom.spec import COUNTERS, FINAL_POLLS_US, RECOVERY_US, SETS
from splitbrain.sim.faults.nemesis_spec import find_kinds_by_name
from splitbrain.sim.units import format_duration

_START_US = SECOND
_MIN_LATENCY_US = 200  # with none, an endless exchange would stop simulated time
_READ_INTERVAL_US = 100  # less than any round trip, so that only concurrent messages wait
_FAULTS = {
    "partition": ["partition:one", "partition:minority", "partition:halves", "partition:ring"],
    "kill": ["crash"],
}


@dataclass(frozen=True, slots=True, kw_only=True)
class Options:
    """The options that determine the scenario, in the units of the command line."""

    workload: str
    bin: str
    args: tuple[str, ...]
    nodes: tuple[str, ...]
    clients: int
    time_limit: float
    rate: float
    latency: float
    latency_dist: str
    nemesis: tuple[str, ...]
    nemesis_interval: float
    topology: str
    availability: float
    consistency_models: str
    key_count: int
    max_txn_length: int
    max_writes_per_key: int
    runtime: str
    max_messages: int | None

    @property
    def until_us(self) -> int:
        """The end of the generated operations and of the faults."""
        return _START_US + round(self.time_limit * SECOND)

    @property
    def timeout_us(self) -> int:
        """The clients' timeout."""
        registers = self.workload == "lin-kv"
        return max(SECOND, round(10 * self.latency * MS)) if registers else 5 * SECOND

    @property
    def duration_us(self) -> int:
        """The time by which every operation has completed or timed out."""
        if self.workload == "kafka":
            return self.until_us + RECOVERY_US + FINAL_POLLS_US
        if self.workload in SETS + COUNTERS:
            return self.until_us + RECOVERY_US + self.timeout_us
        return self.until_us + self.timeout_us


def scenario_data(options: Options) -> dict[str, Any]:
    """Return the scenario as plain data."""
    nemesis = _nemesis(options)
    return {
        "name": f"maelstrom-{options.workload}",
        "title": f"Maelstrom's {options.workload} workload on {Path(options.bin).name[:40]}",
        "protocol": "maelstrom",
        "parameters": _parameters(options),
        "nodes": list(options.nodes),
        "link": {"latency": _latency(options)},
        "traffic": _traffic(options),
        **({"nemesis": nemesis} if nemesis else {}),
        "checks": _checks(options),
        "metrics": ["maelstrom"],
        "duration": format_duration(options.duration_us),
    }


def _parameters(options: Options) -> dict[str, Any]:
    # Enough to flood a complete graph with every operation, with acknowledgements.
    per_operation = max(50, 2 * len(options.nodes) ** 2)
    budget = 200_000 + round(options.time_limit * max(options.rate, 10) * per_operation)
    parameters = {
        "bin": options.bin,
        "args": list(options.args),
        "runtime": options.runtime != "auto" and options.runtime,
        "topology": options.workload == "broadcast" and options.topology,
        "await_setup": True,
        "max_messages": options.max_messages or budget,
        "read_interval": format_duration(_READ_INTERVAL_US),
    }
    return {key: value for key, value in parameters.items() if value}


def _latency(options: Options) -> object:
    mean_us = round(options.latency * MS)
    if options.latency_dist == "constant" or mean_us < _MIN_LATENCY_US:
        return format_duration(max(mean_us, _MIN_LATENCY_US))
    if options.latency_dist == "uniform":
        return f"0ms..{format_duration(2 * mean_us)}"
    return {"exponential": {"mean": format_duration(mean_us)}}


def _traffic(options: Options) -> dict[str, Any]:
    traffic: dict[str, Any] = {"maelstrom": options.workload, "clients": options.clients}
    if options.rate:
        traffic["rate"] = f"{options.rate:.9f}".rstrip("0").rstrip(".") + "/s"
    times = {"from": _START_US, "until": options.until_us, "timeout": options.timeout_us}
    traffic |= {key: format_duration(us) for key, us in times.items()}
    traffic["msg_ids"] = "per-client"
    if options.workload == "kafka":
        traffic["empty_polls"] = True
    if options.workload.startswith(("txn-", "kafka")):
        traffic["keys"] = options.key_count
        traffic["max_txn_length"] = options.max_txn_length
        traffic["max_writes_per_key"] = options.max_writes_per_key
    return traffic


def _nemesis(options: Options) -> dict[str, Any] | str | None:
    if options.nemesis == (AUTO,):
        return AUTO
    kinds: list[str] = []
    for name in options.nemesis:
        if min((kind.nodes for kind in find_kinds_by_name(name)), default=0) > len(options.nodes):
            warn_user(f"--nemesis {name} needs more nodes and is ignored")
        else:
            kinds += _FAULTS.get(name, [name])
    if not kinds:
        return None
    # Liveness mode leaves out the variants with permanent effects, unless a kind has no other.
    heals = all(any(not kind.harm for kind in find_kinds_by_name(name)) for name in kinds)
    return {
        "mode": "liveness" if heals else "safety",
        "kinds": kinds,
        "interval": format_duration(round(options.nemesis_interval * SECOND)),
        "start": format_duration(_START_US),
        "stop": format_duration(options.until_us),
        "max_down": len(options.nodes),
    }


def _checks(options: Options) -> list[object]:
    parameters: dict[str, object] = {}
    if options.availability:
        parameters["availability"] = options.availability
    if options.workload.startswith("txn-"):
        parameters["consistency_models"] = options.consistency_models
    check = {"maelstrom": parameters} if parameters else "maelstrom"
    return (
        [{"linearizable": {"model": REGISTERS}}, check] if options.workload == "lin-kv" else [check]
    )
