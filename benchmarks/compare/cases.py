"""The measured cases. ``python cases.py TREE CASE`` runs one against the package in ``TREE``.

Both sides run this file, so it uses only names that release 1.3 has too. Imports are deferred
because they would count towards the time of the commands.
"""

import os
import sys
import time
from collections.abc import Callable
from functools import partial
from importlib import import_module
from pathlib import Path

NAMES_IN_1_3 = {"two-phase-transfers": "two-phase-commit"}
Job = Callable[[int], int]
"""Runs one seed and returns the number of messages delivered."""


def idle_raft() -> Job:
    """Prepare ten seconds of five idle servers of basic Raft, with happysim's timing."""
    from splitbrain.protocols.api import MS, SECOND
    from splitbrain.protocols.consensus.raft.options import RaftOptions
    from splitbrain.protocols.consensus.raft.server import RaftServer
    from splitbrain.sim.cluster import Cluster
    from splitbrain.sim.links.latency import Constant
    from splitbrain.sim.links.links import LinkSpec
    from splitbrain.sim.topology.topology import Topology

    nodes = tuple(f"n{i}" for i in range(1, 6))
    options = RaftOptions(
        election_timeout_us=(1500 * MS, 3000 * MS),
        heartbeat_us=500 * MS,
        pre_vote=False,
        noop=False,
    )

    def job(seed: int) -> int:
        topology = Topology.full_mesh(nodes, LinkSpec(Constant(MS // 2)))
        cluster = Cluster(seed=seed, topology=topology)
        for node in nodes:
            cluster.add(node, RaftServer(me=node, members=nodes, options=options))
        cluster.start()
        cluster.run_until(10 * SECOND)
        return cluster.delivered_count

    return job


def library_run(name: str, *, trace: bool) -> Job:
    """Prepare a library scenario with its checks and metrics, writing no files."""
    from splitbrain.scenarios.loader import load
    from splitbrain.scenarios.runner import run_scenario

    scenario = load(name)

    def job(seed: int) -> int:
        run = run_scenario(scenario, seed, trace=trace)
        assert run.verdict.verdict == "ok", run.verdict.why
        assert bool(run.digest) == trace
        return run.cluster.delivered_count

    return job


def campaign(name: str) -> Job:
    """Prepare a campaign worker's job, which includes the checks and the coverage probe."""
    from splitbrain.scenarios.loader import load
    from splitbrain.search.campaign.definition import Campaign

    # Both sides load the base's file, because fuzzing scenarios change between commits.
    base = Path(os.environ["BENCH_BASE"])
    files = [*base.glob(f"scenarios/*/{name}.yaml")]
    [file] = files or base.glob(f"scenarios/*/{NAMES_IN_1_3[name]}.yaml")
    seed_job = Campaign(load(str(file)), (name,)).job()

    def job(seed: int) -> int:
        row = seed_job(seed)
        # A check is undecided if the seed never exercises one of its rules, but it has still run.
        is_undecided = row["verdict"] == "unknown" and row.get("undecided")
        assert row["verdict"] == "ok" or is_undecided, row["why"]
        return int(row["delivered"])

    return job


COMMANDS = {
    "version": ("--version",),
    "start-up": ("run", str(Path(__file__).with_name("trivial.yaml"))),
    "demo": ("run", "detectors-five-regions"),
    "raft-split-brain": ("run", "raft-split-brain"),
}
"""Arguments of ``splitbrain``. The whole process is timed."""
SESSIONS = ("script-campaign", "readme-test")
"""Whole processes too, but with a random hash seed, as users have."""
README_TEST = """
from hypothesis import given, settings
from splitbrain.testing import check, scenarios

@settings(max_examples=20)
@given(scenarios("fuzz-raft"))
def test_raft(scenario):
    run = check(scenario)
    with open("delivered.txt", "a") as counts:
        print(run.cluster.delivered_count, file=counts)
"""
"""Each side draws examples of its own, so the test also records how much they have simulated."""
LOOPS: dict[str, tuple[Callable[[], Job], int]] = {
    "short-runs": (idle_raft, 500),
    "recorded-run": (partial(library_run, "raft-split-brain", trace=True), 1),
    "raft-chaos-safety": (partial(campaign, "raft-chaos-safety"), 5),
    "hunt-elections": (partial(campaign, "hunt-elections"), 7),
    "two-phase-transfers": (partial(campaign, "two-phase-transfers"), 12),
    "hunt-swim": (partial(campaign, "hunt-swim"), 16),
}
"""A job and its number of seeds. Only the seeds are timed, after one more as a warm-up."""


def check_imports(tree: Path) -> None:
    """Exit if any module of splitbrain came from outside ``tree``, such as an installed copy."""
    for name, module in list(sys.modules.items()):
        if name.partition(".")[0] == "splitbrain":
            file = vars(module).get("__file__")
            if file and not file.startswith(str(tree)):
                sys.exit(f"expected {name} in {tree}, but it was imported from {file}")


def _run(case: str) -> None:
    if case == "readme-test":
        Path("test_raft.py").write_text(README_TEST, encoding="utf-8")
        sys.exit(import_module("pytest").main(["--hypothesis-seed=0"]))
    if case not in LOOPS:
        script = str(Path(os.environ["BENCH_BASE"], "examples/scripts/members.yaml"))
        words = COMMANDS.get(case, ("fuzz", script, "--trust", "--num-seeds=2", "--workers=1"))
        sys.argv[:] = "splitbrain", *words  # exit as the installed command does
        import_module("runpy").run_module("splitbrain", run_name="__main__")
        return
    prepare, seeds = LOOPS[case]
    job = prepare()
    job(seeds + 1)
    cpu, wall = time.process_time(), time.perf_counter()
    messages = sum(job(seed) for seed in range(1, seeds + 1))
    print(time.process_time() - cpu, time.perf_counter() - wall, messages)


def main(tree: Path, case: str) -> None:
    import_module("splitbrain")
    check_imports(tree)
    try:
        _run(case)
    finally:
        check_imports(tree)


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2])
