"""Run the benchmarks and print one table per module."""

from __future__ import annotations

import argparse
import json
import pkgutil
import sys
from dataclasses import asdict
from importlib import import_module
from pathlib import Path

import benchmarks
from benchmarks import Measurement
from benchmarks._paired import machine


def modules() -> list[str]:
    """List the benchmark modules in alphabetical order. Most subpackages are separate commands."""
    found = [m.name for m in pkgutil.iter_modules(benchmarks.__path__) if not m.ispkg]
    found.append("changes")
    return sorted(name for name in found if not name.startswith("_"))


def show(name: str, rows: list[Measurement]) -> None:
    """Print one benchmark module's measurements."""
    print(f"\n{name}")
    for row in rows:
        ratio = f"{row.ratio:8.2f} × {row.to}" if row.ratio is not None else ""
        mark = {True: "reached", False: "MISSED", None: ""}[row.ok]
        target = f"  target {row.target}: {mark}" if row.target else ""
        print(f"  {row.name:<52}{row.value:>14,.6g} {row.unit:<12}{ratio}{target}  {row.note}")


def main() -> int:
    """Run the benchmarks named on the command line."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks", description=__doc__)
    parser.add_argument("names", nargs="*", help=f"any of {', '.join(modules())} (default: all)")
    parser.add_argument("--smoke", action="store_true", help="run briefly, as a smoke test")
    parser.add_argument("--json", type=Path, help="also write the rows to this file")
    options = parser.parse_args()
    unknown = [name for name in options.names if name not in modules()]
    if unknown:
        parser.error(f"unknown benchmark {unknown[0]!r}; choose from: {', '.join(modules())}")
    print(machine())
    results = {}
    for name in options.names or modules():
        rows = import_module(f"benchmarks.{name}").run(options.smoke)
        show(name, rows)
        results[name] = [asdict(row) for row in rows]
        sys.stdout.flush()
    if options.json:
        options.json.write_text(json.dumps(results, indent=1))
    return 0


if __name__ == "__main__":
    sys.exit(main())
