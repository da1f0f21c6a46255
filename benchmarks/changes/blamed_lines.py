"""Measures whether a report calls the right line the cause, for features and for changes to them.

    python -m benchmarks.changes.blamed_lines

The classes are in ``causes/``. A feature is one class with one bug, and a change is a subclass of a
correct feature. ``causes_cases.yaml`` has the lines that a developer must correct.
"""

from __future__ import annotations

import inspect
import linecache
from collections import Counter
from importlib import import_module
from pathlib import Path
from typing import Any, Literal

import splitbrain as sb
from splitbrain.report.explanation.explainer import explain
from splitbrain.scenarios.reading.yaml import read_yaml

CASES: Any = read_yaml(Path(__file__).with_name("causes_cases.yaml").read_bytes()).value


def blamed_line(case: dict[str, Any]) -> Literal["right line", "wrong line", "no line"]:
    """Explain the failure of a class, and compare the line that is its cause with the label."""
    path = f"benchmarks.changes.causes.{case['class']}"
    explanation = explain(sb.run({"protocol": path, **case["scenario"]}, 1, raises=False))
    assert explanation is not None, f"{path} does not fail in its scenario"
    departure = explanation.departure
    if departure is None or not departure.is_cause:
        return "no line"
    file = inspect.getfile(import_module(path.partition(":")[0]))
    text = linecache.getline(file, departure.location.line).strip()
    return "right line" if text in case["lines"] else "wrong line"


def main() -> None:
    """Print a line for each class, and then the counts."""
    counts = Counter[tuple[str, str]]()
    for case in CASES:
        outcome = blamed_line(case)
        counts[case["set"], outcome] += 1
        print(f"{case['class']:<40}{case['set']:<9}{outcome}", flush=True)
    for (kind, named), count in sorted(counts.items()):
        print(f"{kind}: {named} in {count}")


if __name__ == "__main__":
    main()
