"""``splitbrain explore``: bounded model checking of a small system."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any

import click
from click.core import ParameterSource

from splitbrain._api.model_checking import (
    MODEL_OPTIONS,
    ExploreResult,
    ModelChecker,
    checker_for,
    is_protocol,
)
from splitbrain._api.single_run import save_run
from splitbrain._runtime import shell
from splitbrain._runtime.error_attribution import error_location
from splitbrain._runtime.text import pluralize
from splitbrain.cli.common import (
    json_option,
    mistake_option,
    note,
    print_result,
    quiet_option,
    scenario_argument,
    set_option,
    trust_option,
    verbose_option,
    with_examples,
)
from splitbrain.cli.error_handling import INTERRUPTED, CommandError, RunStopped, worst_exit_code
from splitbrain.cli.options import out_option, parse_overrides, time_option, worker_count_option
from splitbrain.protocols.api import ProtocolError
from splitbrain.report.model_checking import brief_exploration, exploration, speed
from splitbrain.report.run_summary import VERDICT_LABELS
from splitbrain.scenarios.process.core_protocols import core_protocol
from splitbrain.search.model_checking.replay import Search
from splitbrain.sim.explore.counterexample_paths import UnsoundView

if TYPE_CHECKING:
    from splitbrain.sim.explore.result import CompletedBound, Exploration

_MAX_WORKERS = 256
_MAX_NODES = 64
_NOT_REPEATED = ("time_s", "workers", "out", "as_json", "quiet", "verbose")


def _parse_timeouts(text: str) -> int | dict[str, int]:
    """Parse ``--timeouts``, which limits how many timers may fire on each node.

    The value is one number for all nodes, or a list such as ``n2=1,n3=2``. Nodes that the list
    omits get the limit 0.
    """
    if text.isdecimal():
        return int(text)
    pairs = [part.partition("=") for part in text.split(",")]
    if not all(node and limit.isdecimal() for node, _, limit in pairs):
        raise click.BadParameter(
            f"{text!r} is not a valid limit on timeouts; give one number for all nodes, such "
            "as 1, or a number per node, such as n2=1,n3=2"
        )
    return {node: int(limit) for node, _, limit in pairs}


def _parse_nodes(text: str) -> int | dict[str, int]:
    """Parse ``--nodes``: a total, or a count for each kind, such as ``client=2,server=1``."""
    pairs = [part.rpartition("=") for part in text.split(",")]
    counts = {kind: int(count) for kind, _, count in pairs if count.isdecimal()}
    is_total = "=" not in text
    is_valid = len(counts) == len(pairs) and (is_total or "" not in counts)
    if not (is_valid and min(counts.values()) >= 1 and sum(counts.values()) <= _MAX_NODES):
        raise click.BadParameter(
            f"{text!r} is not a valid number of nodes; give a total from 1 to {_MAX_NODES}, or a "
            "number for each kind, such as client=2,server=1",
            param_hint="'--nodes'",
        )
    return counts[""] if is_total else counts


def _budget(flag: str, help: str, default: str = "as in your file, or 0") -> Callable[[Any], Any]:
    return click.option(
        flag, type=click.IntRange(0), metavar="N", help=f"{help} [default: {default}]"
    )


def _choice(flag: str, *choices: str, help: str) -> Callable[[Any], Any]:
    """Create a choice option whose default is the first choice."""
    kind = click.Choice(choices)
    return click.option(flag, type=kind, default=choices[0], show_default=True, help=help)


@with_examples(
    "splitbrain explore 2pc --timeouts 0",
    "splitbrain explore raft --timeouts 1 --messages 3 --limit current_term=1",
    "splitbrain explore hunt-bare-raft --nodes 3 --mistake votes-twice --timeouts 1 "
    "--messages 6 --limit current_term=1",
    "splitbrain explore client=mine:Client server=mine:Server --nodes client=2,server=1",
    "splitbrain explore my-scenario.yaml --crashes 1 --timeouts 2 --messages 4",
    "splitbrain explore mypackage.mymodule:MyProcess --invariant mychecks:agreement",
    "splitbrain explore my-scenario.yaml --strategy pct --walks 10000 --time 1m",
    common_options=(
        "--nodes",
        "--set",
        "--mistake",
        "--crashes",
        "--drops",
        "--timeouts",
        "--messages",
        "--limit",
        "--invariant",
        "--time",
        "--verbose",
    ),
)
@scenario_argument("what", "NAME|FILE|[KIND=]module:Class...")
@click.option(
    "--nodes",
    metavar="N|KIND=N",
    help="Number of nodes, such as 2 or client=2,server=1. "
    "[default: the scenario's, 3 for a protocol, or 2 of each kind, but 1 of a kind that another "
    "names by a single NodeId]",
)
@set_option
@mistake_option
@click.option(
    "--calls",
    type=click.IntRange(1),
    metavar="N",
    help="Operations per client. [default: all listed ones, or 2 repeated or generated ones]",
)
@click.option(
    "--clients",
    type=click.IntRange(0),
    metavar="N",
    default=2,
    show_default=True,
    help="Number of clients for generated traffic.",
)
@_choice(
    "--strategy", "bfs", "dfs", "iddfs", "walk", "pct",
    help="Search order. bfs finds a shortest counterexample; walk (random walks) and pct "
"(probabilistic concurrency testing) sample random executions.",
)  # fmt: skip
@click.option("--depth", type=click.IntRange(1), metavar="N", help="Maximum steps per execution.")
@_budget("--crashes", "Maximum crashes per execution.")
@_budget("--drops", "Maximum dropped messages per execution.")
@_budget("--duplicates", "Maximum duplicated messages per execution.")
@_budget("--partitions", "Maximum partitions per execution.")
@click.option(
    "--twin",
    "twins",
    multiple=True,
    metavar="NODE",
    help="Make NODE Byzantine by running two copies under its identity; may be repeated.",
)
@_budget("--lose-unsynced", "Maximum durable writes that a crash may undo.")
@click.option(
    "--timeouts",
    type=_parse_timeouts,
    metavar="N|NODE=N",
    help="Maximum timers that fire per node, such as 2 or n2=1,n3=2. By default, bfs searches "
    "four times, allowing 0, 1, 2 and then any number.",
)
@_budget("--messages", "Maximum messages in flight.", "no limit")
@click.option(
    "--limit",
    "limited",
    multiple=True,
    metavar="FIELD=N",
    help="Upper bound on a process field, such as current_term=2; may be repeated.",
)
@click.option(
    "--ignore",
    multiple=True,
    metavar="FIELD",
    help="Ignore FIELD when comparing states; may be repeated.",
)
@click.option(
    "--invariant",
    "invariants",
    multiple=True,
    metavar="module:function",
    help="An invariant to check in every state; may be repeated.",
)
@click.option(
    "--network",
    type=click.Choice(("multiset", "set", "fifo")),
    help="How messages are delivered. multiset: once, in any order; set: any number of times; "
    "fifo: once, in order. [default: fifo if the links are declared FIFO, else multiset]",
)
@_choice(
    "--clock",
    "still",
    "earliest",
    help="What ctx.now() returns in the model: always 0, or the earliest time at which the "
    "step could happen.",
)
@_choice(
    "--symmetry",
    "none",
    "nodes",
    help="Symmetry reduction. With 'nodes', states that differ only by a permutation of "
    "nodes count as one.",
)
@_choice(
    "--reduction",
    "off",
    "on",
    help="Partial-order reduction: skip equivalent orders of independent steps.",
)
@worker_count_option(default="1")
@time_option("Stop after this time.", default="10m")
@click.option(
    "--states",
    type=click.IntRange(1),
    metavar="N",
    default=5_000_000,
    show_default=True,
    help="Stop after this many states. Each queued state takes a few hundred bytes.",
)
@click.option(
    "--walks",
    type=click.IntRange(1),
    metavar="N",
    default=1000,
    show_default=True,
    help="Number of random executions, with --strategy walk or pct.",
)
@click.option(
    "--seed",
    type=click.IntRange(0),
    metavar="N",
    default=1,
    show_default=True,
    help="Seed for generated operations and for walk and pct.",
)
@click.option(
    "--bug-depth",
    type=click.IntRange(1, 20),
    metavar="N",
    default=3,
    show_default=True,
    help="With --strategy pct: the number of ordering constraints that a bug may need.",
)
@out_option("DIR", "Folder for the counterexample's run. [default: in runs/]")
@trust_option()
@json_option
@quiet_option
@verbose_option
@click.pass_context
def command(ctx: click.Context, /, what: str, **given: Any) -> None:
    """Model-check a small system: try every order of messages, timers and faults within bounds.

    Prints the verdict, its bounds and a counterexample. --verbose adds every step of that in full,
    and the statistics of the search.

    Exits with 0 if all properties hold in every reachable state, 1 if one is violated, 4 if a
    budget ran out before all states were visited, or your file has a fault that cannot be modelled.
    """
    checker = _checker(what, given)
    result = _search(checker, what, given)
    found, run, left_out = result.exploration, result.run, [*result.left_out]
    folder = "" if run is None else str(save_run(run, given["out"])["artifacts"]["folder"])
    data = {**found.to_json(), "what": what, "left_out": left_out, "folder": folder or None}
    report = exploration if given["verbose"] else brief_exploration
    lines = [f"{checker.name} (model checking)", "", *report(found, left_out, run, folder)]
    if found.completed is not None:
        data["completed"]["command"] = _command_within(found.completed)
        lines += ["", f"largest bound completed: {_describe(found.completed)}"]
    elif _hit_a_budget(found, given):
        lines += ["", "to complete the search, lower --nodes, --calls, --timeouts or --messages"]
    print_result(given["as_json"], data, lines)
    if given["verbose"] and not given["as_json"]:
        note(speed(found))
    if found.interrupted:
        ctx.exit(INTERRUPTED)
    ctx.exit(worst_exit_code([result.verdict.verdict]))


def _hit_a_budget(found: Exploration, given: dict[str, Any]) -> bool:
    """Return whether an exhaustive search ran out of time or states."""
    if found.exhausted or found.interrupted or found.verdict.verdict == "violated":
        return False
    if any(found.results[name].verdict == "unknown" for name in found.paths):
        return False  # it stopped at a counterexample that may need an early timer
    return given["strategy"] not in ("walk", "pct") and found.depth != given["depth"]


def _command_within(bound: CompletedBound) -> str:
    """Return the current command line, restricted to a bound on timeouts."""
    ctx = click.get_current_context()
    words = ["splitbrain", "explore", ctx.params["what"]]
    for option in ctx.command.params:
        name = str(option.name)
        typed = ctx.get_parameter_source(name) is ParameterSource.COMMANDLINE
        if typed and isinstance(option, click.Option) and name not in _NOT_REPEATED:
            for value in ctx.params[name] if option.multiple else [ctx.params[name]]:
                words += [max(option.opts, key=len), str(value)]
    return shell.join([*words, "--timeouts", str(bound.timeouts)])


def _describe(bound: CompletedBound) -> str:
    states = pluralize(bound.states, "state")
    return (
        f"timeouts {bound.timeouts}, {states}, {VERDICT_LABELS[bound.verdict]}\n"
        f"  check exactly this: {_command_within(bound)}"
    )


def _announce(bound: CompletedBound) -> None:
    note(
        f"completed: {_describe(bound)}\n  continuing with more timeouts; Ctrl-C stops and reports"
    )


def _checker(what: str, given: dict[str, Any]) -> ModelChecker:
    """Set up the model checker for the system and bounds given on the command line."""
    if given["changes"] and is_protocol(what) and core_protocol(what) is None:
        raise CommandError(
            f"--set changes a scenario, but {what} is a protocol; write a scenario file "
            "that uses this protocol, and explore that file"
        )
    overrides = parse_overrides(given["changes"])
    if given["nodes"] is not None:
        overrides["nodes"] = _parse_nodes(given["nodes"])
    if given["mistake"]:
        overrides["mistake"] = given["mistake"]
    options = {name: given[name] for name in MODEL_OPTIONS}
    search = Search(options, given["limited"], given["ignore"])
    symmetry = given["symmetry"] == "nodes"
    has_invariants = bool(given["invariants"])
    checker = checker_for(what, overrides, search, has_invariants=has_invariants, symmetry=symmetry)
    return checker.checking(given["invariants"], symmetry=symmetry)


def _search(checker: ModelChecker, what: str, given: dict[str, Any]) -> ExploreResult:
    names = ("strategy", "depth", "states", "time_s", "walks", "seed", "bug_depth")
    silent = given["quiet"] or given["as_json"]
    try:
        return checker.run(
            workers=min(given["workers"], _MAX_WORKERS),
            reduction=given["reduction"] == "on",
            progress=None if silent else _progress(checker.ignored_faults),
            on_completed=None if silent else _announce,
            **{name: given[name] for name in names},
        )
    except UnsoundView as error:
        raise CommandError(str(error)) from None
    except Exception as error:
        stopped = RunStopped(f"the exploration of {what}", f"splitbrain explore {what} …")
        if isinstance(error, ProtocolError):
            raise stopped from error.__cause__ or error
        if error_location(error):  # the function of a property has raised it
            raise stopped from error
        raise


def _progress(ignored_faults: Sequence[str]) -> Callable[[int, int, int], None]:
    """Return a callback that prints search statistics every ten seconds.

    The report names the ``ignored_faults``, but nobody should wait for a long search to learn that.
    """
    start = shown = time.monotonic()

    def report(unique: int, generated: int, depth: int) -> None:
        nonlocal shown
        now = time.monotonic()
        if now - shown >= 10:
            if shown == start:
                for text in ignored_faults:
                    note(f"not explored: {text}")
            shown = now
            rate = unique / (now - start)
            note(f"{unique:,} states at depth {depth}, {generated:,} steps, {rate:,.0f} states/s")

    return report
