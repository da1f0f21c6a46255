"""``splitbrain explain``: print the explanation of a stored failure."""

from __future__ import annotations

from pathlib import Path

import click

from splitbrain.cli.common import json_option, print_result, with_examples

SCHEMA = "splitbrain.explain/1"


@with_examples(
    "splitbrain explain runs/my-scenario-seed7-1a2b3c4d",
    "splitbrain explain runs/my-scenario-seed7-1a2b3c4d/minimal --mermaid",
    "splitbrain explain runs/my-scenario-seed7-1a2b3c4d --json",
)
@click.argument("run", type=click.Path(path_type=Path), metavar="RUN")
@click.option(
    "--mermaid",
    is_flag=True,
    help="Print a Mermaid sequence diagram, ready to paste into an issue or a pull request.",
)
@json_option
def command(run: Path, mermaid: bool, as_json: bool) -> None:
    """Explain a failure: the property that broke, and the events that broke it.

    RUN is the folder of a failing run, or the output folder of `splitbrain shrink`. Nothing is
    rerun, and none of your code is imported.

    Exits with 0 if the run was explained, with 2 if it did not fail.
    """
    from splitbrain.report.explanation.mermaid import to_mermaid
    from splitbrain.sim.validation import FieldError
    from splitbrain.views.artifacts.stored_explanation import load_explanation

    if mermaid and as_json:
        raise click.UsageError("--mermaid and --json are two output formats; give only one")
    why = load_explanation(run)
    if why is None:
        hint = "this run violated no check, so there is nothing to explain"
        raise FieldError(str(run), "a failing run", hint=hint)
    lines = ("```mermaid", to_mermaid(why), "```") if mermaid else why.lines()
    print_result(as_json, {"schema": SCHEMA, "explanation": why.to_json()}, lines)
