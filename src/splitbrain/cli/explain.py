"""``splitbrain explain``: print the explanation of a stored failure."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from splitbrain._api.skipped_reruns import complete_explanations
from splitbrain.cli.common import json_option, note, print_result, warn_if_truncated, with_examples
from splitbrain.report.sanitize import one_line
from splitbrain.sim.validation import FieldError
from splitbrain.views.artifacts.stored_explanation import (
    StoredFailure,
    load_explanation,
    load_failures,
)

if TYPE_CHECKING:
    from splitbrain.report.explanation.model import Explanation

SCHEMA = "splitbrain.explain/1"


@with_examples(
    "splitbrain explain runs/my-scenario-seed7-1a2b3c4d",
    "splitbrain explain runs/my-scenario-seed7-1a2b3c4d/minimal --mermaid",
    "splitbrain explain runs/my-scenario-campaign-1a2b3c4d",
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

    RUN is the folder of a failing run or campaign, or the output folder of `splitbrain shrink`.
    For a run, nothing is rerun, and none of your code is imported.

    For a campaign, each kind of failure is explained, in its shrunk form if there is one. The kinds
    that `fuzz` did not print are rerun once to find their causes, if your code is unchanged. That
    imports it as `splitbrain shrink` does, and never from the campaign's folder.

    Exits with 0 if the run was explained, with 2 if it did not fail.
    """
    if mermaid and as_json:
        raise click.UsageError("--mermaid and --json are two output formats; give only one")
    if (kinds := load_failures(run)) is None:
        why = load_explanation(run)
        warn_if_truncated(run)
    else:
        if any(one.lacks_reruns for one in kinds):
            kinds = complete_explanations(run, kinds, note)
        why = next((one.explanation for one in kinds if one.explanation), None)
    if why is None:
        subject = "run" if kinds is None else "campaign"
        hint = f"this {subject} violated no check when it was recorded"
        raise FieldError(str(run), "a failing run", hint=f"{hint}, so there is nothing to explain")
    data: dict[str, Any] = {"schema": SCHEMA, "explanation": why.to_json()}
    if kinds is None:
        print_result(as_json, data, _lines(why, mermaid))
        return
    data["failures"] = [
        {
            "kind": one.kind,
            "explanation": one.explanation and one.explanation.to_json(),
            "seed": one.seed,
            "folder": one.folder,
        }
        for one in kinds
    ]
    print_result(as_json, data, [*_lines_of_each(kinds, mermaid)][1:])


def _lines(why: Explanation, mermaid: bool) -> Iterable[str]:
    return ("```mermaid", why.to_mermaid(), "```") if mermaid else why.lines()


def _lines_of_each(kinds: list[StoredFailure], mermaid: bool) -> Iterator[str]:
    for kind, why, seed, folder, _ in kinds:
        heading = one_line(f"{kind}, {f'shrunk in {folder}' if folder else f'seed {seed}'}")
        if why is None:
            note(f"not explained: {heading}; run that seed alone")
            continue
        # Outside a diagram, Markdown would interpret the text of a heading.
        yield from ("",) if mermaid else ("", f"{heading}:", "")
        yield from _lines(why, mermaid)
