"""Generate ``starters/`` and ``verdicts.json`` of release 6e3e0986. See ``../README.md``."""

from __future__ import annotations

import shutil
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path
from random import Random

from splitbrain.scenarios.process.seeded_bugs import SEEDED_BUGS
from splitbrain.scenarios.reading.errors import ScenarioError
from tests.compat.tools.json_format import write_json
from tests.compat.tools.record_stored import splitbrain
from tests.compat.tools.verdicts import edited_starter, run_quietly, verdicts_of
from tests.relations.cases import Warns
from tests.relations.starters import PROTOCOLS

HERE = Path(__file__).resolve().parent
RELATIONS = ("harmless_edits", "nemesis", "parameters", "size", "time_scale", "topology")
EDITS_PER_RELATION = 3
BUGS_PER_STARTER = 2
MAX_MESSAGES = 6000
"""Limits the cost of an edit in a way that, unlike its run time, is the same on every machine."""


def relation_edits(protocol: str, relation: str) -> Iterator[tuple[str, dict]]:
    """Yield a relation's edits in random order, but first one that changes the outcome, if any."""
    cases = list(import_module(f"tests.relations.test_{relation}").cases(protocol))
    Random(f"{protocol} {relation}").shuffle(cases)
    unusual = [case for case in cases if case.exception or isinstance(case.expected, Warns)][:1]
    starter = edited_starter(HERE.name, protocol, {})
    for case in unusual + [case for case in cases if case not in unusual]:
        keys = {**starter, **case.scenario}.keys() - {"title", "text", "metrics"}
        changed = sorted(key for key in keys if case.scenario.get(key) != starter.get(key))
        yield f"{relation}: {case.edit}", {key: case.scenario.get(key) for key in changed}


def record_starter(protocol: str) -> Iterator[tuple[str, dict]]:
    def run(changes: dict):
        return run_quietly(edited_starter(HERE.name, protocol, changes))

    yield "unedited", {"changes": {}, "verdicts": verdicts_of(run({}))}
    for relation in RELATIONS:
        kept = 0
        for name, changes in relation_edits(protocol, relation):
            result = run(changes)
            if result.cluster.delivered_count <= MAX_MESSAGES:
                yield name, {"changes": changes, "verdicts": verdicts_of(result)}
                if (kept := kept + 1) == EDITS_PER_RELATION:
                    break
    found = 0
    for bug in sorted(SEEDED_BUGS):
        try:
            result = run({"mistake": bug})
        except ScenarioError:  # a bug of another protocol
            continue
        if result.verdict.verdict == "violated":
            yield f"bug: {bug}", {"changes": {"mistake": bug}, "verdicts": verdicts_of(result)}
            if (found := found + 1) == BUGS_PER_STARTER:
                break


def main() -> None:
    shutil.rmtree(HERE / "starters", ignore_errors=True)
    for protocol in PROTOCOLS:
        splitbrain(f"new scenario {protocol} --dir {HERE / 'starters'}")
    write_json(HERE / "verdicts.json", {one: dict(record_starter(one)) for one in PROTOCOLS})


if __name__ == "__main__":
    main()
