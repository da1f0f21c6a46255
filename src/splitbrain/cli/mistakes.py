"""``splitbrain mistakes``: list the seeded bugs, and the scenarios and checks that catch them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import click

from splitbrain.cli.common import json_option, note, print_result, with_examples
from splitbrain.report.table import table

if TYPE_CHECKING:
    from splitbrain.scenarios.process.seeded_bugs import SeededBug

SCHEMA = "splitbrain.mistakes/1"


@with_examples(
    "splitbrain mistakes --protocol raft",
    "splitbrain mistakes --checks",
    "splitbrain mistakes --json | jq -r '.mistakes[].name'",
    "splitbrain run hunt-elections --mistake votes-twice --seeds 1..20",
)
@click.option("--protocol", metavar="NAME", help="List only the seeded bugs of this protocol.")
@click.option("--checks", is_flag=True, help="List each check with the seeded bugs it catches.")
@json_option
def command(protocol: str | None, checks: bool, as_json: bool) -> None:
    """List the seeded bugs: deliberately incorrect variants of the bundled protocols.

    The scenarios listed with a bug fail with it and pass without it; try splitbrain run SCENARIO
    --mistake NAME. "Found in" says how many campaign seeds, Hypothesis examples or model-checker
    states it takes to find the bug. Bugs that only a unit test catches cannot be enabled with
    --mistake.
    """
    from splitbrain.scenarios.process.core_protocols import registered_name
    from splitbrain.scenarios.process.seeded_bugs import SEEDED_BUGS
    from splitbrain.search.mutants.results import TOOLS, caught_by, format_effort
    from splitbrain.sim.validation import unknown_name_error

    wanted = None if protocol is None else registered_name(protocol)
    chosen = [m for m in SEEDED_BUGS.values() if wanted in (None, m.protocol)]
    if not chosen:
        known = dict.fromkeys(mistake.protocol for mistake in SEEDED_BUGS.values())
        raise unknown_name_error(protocol, known, "a protocol with seeded bugs")
    if checks:
        caught = caught_by([mistake.name for mistake in chosen])
        data = {"schema": SCHEMA, "checks": caught}
        named = [
            [check, ", ".join(names) or "none: no seeded bug exercises this check"]
            for check, names in caught.items()
        ]
        print_result(as_json, data, table(("check", "catches"), named))
        return
    rows = [
        [
            m.name,
            m.protocol,
            ", ".join(m.scenarios) or "a unit test",
            ", ".join(filter(None, (format_effort(m.name, tool) for tool in TOOLS))),
            m.kind,
        ]
        for m in chosen
    ]
    head = ("seeded bug", "protocol", "scenarios", "found in", "description")
    print_result(
        as_json, {"schema": SCHEMA, "mistakes": list(map(entry, chosen))}, table(head, rows)
    )
    if not as_json:
        note("\nsplitbrain run SCENARIO --mistake NAME runs one; --json adds any known source")


def entry(mistake: SeededBug) -> dict[str, Any]:
    """Describe a seeded bug as a JSON object.

    The object includes how much searching fuzzing, Hypothesis and the model checker needed to find
    the bug.
    """
    from splitbrain.search.mutants.results import stored_results

    return {
        "name": mistake.name,
        "protocol": mistake.protocol,
        "class": mistake.path,
        "kind": mistake.kind,
        "source": mistake.source,
        "scenarios": list(mistake.scenarios),
        "tools": dict(mistake.tools),
        "found": {tool: dict(record) for tool, record in stored_results(mistake.name).items()},
    }
