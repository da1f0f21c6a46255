"""Runs the same cases on the real implementation and in a simulated node.

``python -m tests.sim.programs.differential KIND`` compares all cases of a kind without pytest. The
kinds are ``files``, ``rpc``, ``transport``, and ``KIND`` for each module ``threads/KIND_cases.py``.

With ``--traced``, the node is a traced Python process. The kinds are then those in ``threads``,
``aio`` and ``syscall``.
"""

import asyncio
import contextlib
import os
import shutil
import sys
import tempfile
import warnings
from importlib import import_module
from pathlib import Path

import splitbrain as sb
from splitbrain.sim.programs.output import Output
from tests.sim.programs.host.harness import simulate
from tests.sim.programs.linux import case_runner

BLOCKING_KINDS = sorted(
    path.stem.removesuffix("_cases")
    for path in Path(__file__).parent.glob("host/threads/*_cases.py")
)


def blocking_cases(kind):
    return import_module(f"tests.sim.programs.host.threads.{kind}_cases").CASES


def blocking_outcomes(case):
    """Return the real and the simulated result of a plain function."""
    with warnings.catch_warnings():
        warnings.filterwarnings("ignore", ".*gRPC authentication")
        simulated = simulate(case, blocking=True)
    return case(), simulated


def file_outcomes(case):
    """Return the real and the simulated result of a case, each with the files that it leaves."""
    from tests.sim.programs.python.files.cases import populate, tree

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


def transport_outcomes(case):
    """Return the result of a coroutine function on loopback, and on a simulated host."""
    return asyncio.run(case()), simulate(case)


def traced_outcomes(kind):
    """Return the real and the traced results of all cases of a kind, as text by name."""
    here = Path(__file__).parent
    with tempfile.TemporaryDirectory() as directory:  # a run would hash the whole repository
        for file in here.rglob("*case*.py"):
            copy = Path(directory, file.relative_to(here.parents[2]))
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(file, copy)
        command = ["python", "-S", "-m", case_runner.__name__, kind]
        parameters = {"command": command, "runtime": "ptrace", "directory": directory}
        run = sb.run(
            {"protocol": sb.Command, "parameters": parameters, "nodes": 1, "duration": "1h"}
        )
    traced = {}
    for _, _, one, _ in run.observations:
        if isinstance(one, Output) and one.stream == "stdout":
            name, _, part = one.text.partition(" ")
            traced[name] = traced.get(name, "") + part.removesuffix("|")
    return {name: repr(case()) for name, case in case_runner.cases_of(kind).items()}, traced


def compare_traced(kind):
    real, traced = traced_outcomes(kind)
    different = [name for name in real if traced.get(name) != real[name]]
    for name in different:
        print(f"{name}:\nreal:   {real[name]}\ntraced: {traced.get(name)}")
    print(len(real) - len(different), "of", len(real), "cases are equal")
    return bool(different)


if __name__ == "__main__":
    kind = sys.argv[1]
    if "--traced" in sys.argv:
        sys.exit(compare_traced(kind))
    if kind in BLOCKING_KINDS:
        outcomes, cases = blocking_outcomes, blocking_cases(kind)
    else:
        outcomes, module = {
            "files": (file_outcomes, "python.files.cases"),
            "rpc": (rpc_outcomes, "python.grpc.cases"),
            "transport": (transport_outcomes, "host.net.transport_cases"),
        }[kind]
        cases = import_module(f"tests.sim.programs.{module}").CASES
    for name, case in cases.items():
        real, simulated = outcomes(case)
        assert simulated == real, f"{name}:\nreal:      {real}\nsimulated: {simulated}"
    print(len(cases), "cases are equal")
