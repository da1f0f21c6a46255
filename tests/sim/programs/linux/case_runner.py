"""Prints the outcomes of all differential cases of a kind. It runs as a traced command."""

import sys
from importlib import import_module

MODULES = {"aio": "host.net.socket_cases", "syscall": "linux.syscall_cases"}
LINE = 1000  # the trace cuts longer ones


def cases_of(kind):
    module = import_module("tests.sim.programs." + MODULES.get(kind, f"host.threads.{kind}_cases"))
    if kind != "aio":
        return module.CASES
    return {one.__name__: lambda one=one: module.asyncio.run(one()) for one in module.CASES}


if __name__ == "__main__":
    for name, case in cases_of(sys.argv[1]).items():
        try:
            text = repr(case())
        except Exception as error:
            text = f"raised {error!r}"
        for at in range(0, len(text), LINE):
            print(name, text[at : at + LINE] + "|")
