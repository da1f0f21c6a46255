"""Run the five core protocols under a partition and a crash, and print what happened."""

import sys
from collections.abc import Iterator

import splitbrain as sb
from splitbrain.protocols.detectors.observations import Suspect


def duration(us: float) -> str:
    """Format microseconds as seconds."""
    return f"{us / 1e6:.2f}s"


def heartbeat(run: sb.RunResult) -> Iterator[str]:
    """Weigh the detection time against mistakes and traffic."""
    (qos,) = run.metrics["qos"].values()
    yield f"every live node detected the crash within {duration(qos['t_d']['largest'])}"
    rate = run.metrics["bandwidth"]["messages_per_node_s"]
    yield f"{qos['mistakes']} suspicions of live nodes, and {rate:.1f} messages per node per second"


def phi_accrual(run: sb.RunResult) -> Iterator[str]:
    """Compare phi with the two fixed timeouts."""
    names, others = ("phi", "fixed", "long"), "(fixed: {}, long: {})"
    phi, *times = (duration(run.metrics["qos"][name]["t_d"]["largest"]) for name in names)
    yield f"on a calm network, phi detected the crash within {phi} {others.format(*times)}"
    cut_us = run.plan.faults[-1].at_us
    delays = {
        seen.detector: duration(at_us - cut_us)  # that of its last suspicion remains
        for at_us, _, seen, _ in run.observations
        if isinstance(seen, Suspect)
    }
    phi, *times = (delays[name] for name in names)
    yield f"after heavy jitter, it took {phi} to notice the partition {others.format(*times)}"


def gossip(run: sb.RunResult) -> Iterator[str]:
    """Weigh the rumor's reach against its delay and traffic."""
    (rumor,) = run.metrics["gossip"].values()
    reached = round(rumor["n"] * (1 - rumor["residue"]))
    yield f"{reached} of {rumor['n']} nodes learned the rumor, counting its crashed source"
    delay, traffic = duration(rumor["t_last"]), rumor["traffic"]
    yield f"that took {delay}; nodes never stop sending it, and sent it {traffic:.0f} times each"


def raft(run: sb.RunResult) -> Iterator[str]:
    """Weigh consistency against availability."""
    operations, changes = run.metrics["operations"], run.metrics["elections"]["elected"] - 1
    yield f"{operations['ok']} requests succeeded, as if on a single copy of the data"
    outage = duration(operations["unavailable"]["total_us"])
    yield f"no request succeeded for {outage} in all, during {changes} changes of leader"


def two_phase_commit(run: sb.RunResult) -> Iterator[str]:
    """Weigh atomicity against blocking."""
    found = run.metrics["in-doubt"]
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
            achieved, cost = outcome(run)
            print(f"  achieved: {achieved}\n  cost:     {cost}")
    print("Watch one in the browser: .venv/bin/splitbrain view raft --open")
    return int(not passed)


if __name__ == "__main__":
    sys.exit(main())
