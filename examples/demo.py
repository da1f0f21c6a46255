"""Run the five core protocols under a partition and a crash, and print what happened."""

import sys

import splitbrain as sb

PROTOCOLS = ("heartbeat", "phi-accrual", "gossip", "raft", "two-phase-commit")


def main() -> int:
    """Print each timeline and verdict, and return 1 unless all checks hold."""
    passed = True
    for protocol in PROTOCOLS:
        run = sb.run(f"demo-{protocol}")
        passed = passed and run.passed
        print(f"{protocol}: {run.scenario.title} (checks: {run.verdict.verdict})")
        print(run.timeline)
    print("\nWatch one in the browser: .venv/bin/splitbrain view raft --open")
    return int(not passed)


if __name__ == "__main__":
    sys.exit(main())
