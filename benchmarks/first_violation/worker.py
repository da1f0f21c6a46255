"""Runs one seed of a campaign for each line of input, and answers with its verdict and CPU time.

This script runs against the source of either side, so it uses only what release 1.0 already had.
"""

from __future__ import annotations

import json
import sys
import time
import warnings
from contextlib import redirect_stdout
from functools import lru_cache
from pathlib import Path
from typing import Any

import splitbrain as sb
from splitbrain.scenarios.reading.drawn_configurations import validating_values_late
from splitbrain.search.campaign.seed_job import SeedJob, job_scenario


@lru_cache(maxsize=1)
def load_job(search: str) -> SeedJob:
    """Load a scenario and its overrides, given as JSON. A campaign does that only once."""
    scenario, overrides = json.loads(search)
    with validating_values_late():
        job = SeedJob.for_scenario(sb.load(scenario, **overrides).raw, None, metrics=False)
        job_scenario(job)
    return job


def run_seed(search: str, seed: int) -> dict[str, Any]:
    """Return the verdict and the CPU seconds of a seed, or why this side cannot run it."""
    try:
        job = load_job(search)
        began_s = time.process_time()
        verdict = job(seed)["verdict"]
    except Exception as error:  # an old commit may lack a name or a setting that a class needs
        return {"refusal": f"{type(error).__name__}: {error}".splitlines()[0]}
    return {"verdict": verdict, "cpu_s": time.process_time() - began_s}


def main(tree: str, classes: str) -> None:
    """Serve requests with the source in ``tree``, and the benchmarks in the folder ``classes``."""
    if not Path(sb.__file__).resolve().is_relative_to(Path(tree).resolve()):
        sys.exit(f"expected to import splitbrain from {tree}, but got {sb.__file__}")
    sys.path.append(classes)
    warnings.simplefilter("ignore")
    for line in sys.stdin:
        with redirect_stdout(sys.stderr):  # a protocol may print
            answer = run_seed(*json.loads(line))
        print(json.dumps(answer), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
