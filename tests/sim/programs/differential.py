"""Runs the same cases on the real implementation and in a simulated node.

``python -m tests.sim.programs.differential KIND`` compares all cases of a kind without pytest. The
kinds are ``files``, ``rpc``, and ``KIND`` for each module ``threads/KIND_cases.py``.
"""

import asyncio
import contextlib
import os
import sys
import tempfile
import warnings
from importlib import import_module
from pathlib import Path

from tests.sim.programs.aio.harness import simulate

BLOCKING_KINDS = sorted(
    path.stem.removesuffix("_cases") for path in Path(__file__).parent.glob("threads/*_cases.py")
)


def blocking_cases(kind):
    return import_module(f"tests.sim.programs.threads.{kind}_cases").CASES


def blocking_outcomes(case):
    """Return the real and the simulated result of a plain function."""
    with warnings.catch_warnings():
        warnings.filterwarnings("ignore", ".*gRPC authentication")
        simulated = simulate(case, blocking=True)
    return case(), simulated


def file_outcomes(case):
    """Return the real and the simulated result of a case, each with the files that it leaves."""
    from tests.sim.programs.files.cases import populate, tree

    async def run():
        return case(), tree()

    with tempfile.TemporaryDirectory() as directory, contextlib.chdir(directory):
        populate(Path())
        before = tree(), os.stat("c").st_ctime_ns
        simulated = simulate(run)
        assert (tree(), os.stat("c").st_ctime_ns) == before, "the node changed the real disk"
        return (case(), tree()), simulated


def rpc_outcomes(case):
    """Return the real and the simulated result of a case."""

    async def real():
        # On rare occasions grpcio never completes a call that it should retry.
        task = asyncio.create_task(case())
        done, _ = await asyncio.wait([task], timeout=30)
        return task.result() if done else await case()

    with warnings.catch_warnings():
        warnings.filterwarnings("ignore", ".*gRPC authentication")
        simulated = simulate(case)
    return asyncio.run(real()), simulated


if __name__ == "__main__":
    kind = sys.argv[1]
    outcomes = {"files": file_outcomes, "rpc": rpc_outcomes}.get(kind, blocking_outcomes)
    if kind in BLOCKING_KINDS:
        cases = blocking_cases(kind)
    else:
        cases = import_module(f"tests.sim.programs.{kind}.cases").CASES
    for name, case in cases.items():
        real, simulated = outcomes(case)
        assert simulated == real, f"{name}:\nreal:      {real}\nsimulated: {simulated}"
    print(len(cases), "cases are equal")
