"""Run the five core protocols under a partition and a crash, and print what happened."""

import sys
from collections.abc import Iterator, Mapping
from typing import Any

import splitbrain as sb

Metrics = Mapping[str, Any]


def duration(us: float) -> str:
    """Format microseconds as seconds."""
    return f"{us / 1e6:.2f}s"


def heartbeat(metrics: Metrics) -> Iterator[str]:
    """Weigh the detection time against mistakes and traffic."""
    (qos,) = metrics["qos"].values()
    yield f"every live node detected the crash within {duration(qos['t_d']['largest'])}"
    rate = metrics["bandwidth"]["messages_per_node_s"]
    yield f"{qos['mistakes']} suspicions of live nodes, and {rate:.1f} messages per node per second"


def phi_accrual(metrics: Metrics) -> Iterator[str]:
    """Compare phi with the two fixed timeouts."""
    detectors = [metrics["qos"][name] for name in ("phi", "fixed", "long")]
    others = "(fixed: {}, long: {})"
    phi, *times = (duration(one["t_d"]["largest"]) for one in detectors)
    yield f"phi detected the crash within {phi} {others.format(*times)}"
    phi, *mistakes = (one["mistakes"] for one in detectors)
    yield f"{phi} suspicions of live nodes, partition included {others.format(*mistakes)}"


def gossip(metrics: Metrics) -> Iterator[str]:
    """Weigh the rumor's reach against its delay and traffic."""
    (rumor,) = metrics["gossip"].values()
    reached = round(rumor["n"] * (1 - rumor["residue"]))
    yield f"{reached} of {rumor['n']} nodes learned the rumor, although its source crashed"
    delay, traffic = duration(rumor["t_last"]), rumor["traffic"]
    yield f"that took {delay}, and each node sent it {traffic:.0f} times on average"


def raft(metrics: Metrics) -> Iterator[str]:
    """Weigh consistency against availability."""
    operations, changes = metrics["operations"], metrics["elections"]["elected"] - 1
    yield f"{operations['ok']} requests succeeded, as if on a single copy of the data"
    outage = duration(operations["unavailable"]["total_us"])
    yield f"no request succeeded for {outage} in all, during {changes} changes of leader"


def two_phase_commit(metrics: Metrics) -> Iterator[str]:
    """Weigh atomicity against blocking."""
    found = metrics["in-doubt"]
    outcomes = f"{found['committed']} committed, {found['aborted']} aborted"
    yield f"all nodes agreed on each transaction: {outcomes}"
    yield f"nodes that had voted yes were blocked for up to {duration(found['longest_us'])}"


# Each function yields what its protocol achieved, and then what that cost.
PROTOCOLS = {
    "heartbeat": (heartbeat, ["qos", "bandwidth"]),
    "phi-accrual": (phi_accrual, ["qos"]),
    "gossip": (gossip, ["gossip"]),
    "raft": (raft, ["operations", "elections"]),
    "two-phase-commit": (two_phase_commit, ["in-doubt"]),
}


def main() -> int:
    """Print each timeline and outcome, and return 1 unless all checks hold."""
    passed = True
    for protocol, (outcome, metrics) in PROTOCOLS.items():
        run = sb.run(f"demo-{protocol}", metrics=metrics)
        passed = passed and run.passed
        print(f"{protocol}: {run.scenario.title} (checks: {run.verdict.verdict})")
        print(run.timeline)
        if run.passed:  # the sentences claim what the checks have verified
            achieved, cost = outcome(run.metrics)
            print(f"  achieved: {achieved}\n  cost:     {cost}")
    print("Watch one in the browser: .venv/bin/splitbrain view raft --open")
    return int(not passed)


if __name__ == "__main__":
    sys.exit(main())
