"""Plots the coordinators, the outcomes and the periods of doubt of an atomic commit protocol."""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.sim.check.commit import parse_vote_or_decision
from splitbrain.views.plots.canvas import font_scale, paper
from splitbrain.views.plots.errors import PlotError
from splitbrain.views.plots.single_run_results import RunView, Span, spans
from splitbrain.views.plots.style import (
    COLOURS,
    VIOLATION_COLOUR,
    annotate,
    seconds,
    text_magnification,
    time_figure,
    truncate_label,
)
from splitbrain.views.plots.swimlanes import (
    Lane,
    draw_bars,
    fault_panel,
    lanes_height,
)
from splitbrain.views.plots.timeline import MAX_NODE_LANES, draw_nodes

if TYPE_CHECKING:
    from matplotlib.artist import Artist
    from matplotlib.axes import Axes
    from matplotlib.figure import Figure

DOUBT_COLOUR = COLOURS[1]
_DECISIONS = {True: ("commit", "o", COLOURS[2]), False: ("abort", "X", VIOLATION_COLOUR)}
_OUTCOMES = {(): "undecided", (True,): "committed", (False,): "aborted", (False, True): "split"}
_CHAR_WIDTH = 0.0095  # width of a character, as a fraction of the axis
_Decision = tuple[int, str, str, bool]


class TransactionOutcome(NamedTuple):
    """A transaction, and its outcome at the end of the plotted window.

    ``outcome_us`` is when a decision first made that outcome true; ``began_us`` if undecided.
    """

    name: str
    coordinator: str
    began_us: int
    outcome: str
    outcome_us: int = 0


def _decisions(run: RunView) -> list[_Decision]:
    """Return the time, node, transaction and value of each decision, omitting repeats."""
    first: dict[tuple[str, str, bool], int] = {}
    for t, node, _, fields in run.of_kind("Decided"):
        if "tx" in fields and (commit := parse_vote_or_decision(fields.get("commit"))) is not None:
            first.setdefault((node, repr(fields["tx"]), commit), t)
    return [(t, *decision) for decision, t in first.items()]


def _no_votes(run: RunView) -> list[_Decision]:
    return [
        (t, node, repr(fields["tx"]), False)
        for t, node, _, fields in run.of_kind("Voted")
        if "tx" in fields and parse_vote_or_decision(fields.get("yes")) is False
    ]


def transaction_outcomes(run: RunView) -> list[TransactionOutcome]:
    """Return the transactions in the order in which they began."""
    decided: dict[str, dict[bool, int]] = {}
    for t, _, tx, commit in _decisions(run):
        decided.setdefault(tx, {}).setdefault(commit, t)
    for t, _, tx, _ in _no_votes(run):
        if True not in (first_us := decided.setdefault(tx, {})):  # the vote aborts it
            first_us[False] = min(t, first_us.get(False, t))
    found: dict[str, TransactionOutcome] = {}
    names = {begun: iter(own) for begun, own in run.story.transactions.items()}
    for t, node, _, fields in run.of_kind("Began"):
        if "tx" in fields:
            tx = fields["tx"]
            if repr(tx) in found:
                continue
            name = tx if isinstance(tx, str) else f"T{len(found) + 1}"
            name = truncate_label(next(names.get((node, t), iter(())), name), 16)
            first_us = decided.get(repr(tx), {})
            outcome, at_us = _OUTCOMES[tuple(sorted(first_us))], max(first_us.values(), default=t)
            found[repr(tx)] = TransactionOutcome(name, node, t, outcome, at_us)
    return list(found.values())


def doubt_intervals(run: RunView) -> dict[str, list[Span]]:
    """Return, for each node that voted, the intervals in which it has a transaction in doubt.

    Doubt lasts from a yes vote, or a recovery without the outcome, until the node's decision.
    Downtime counts, because the locks stay held.
    """
    pending: dict[str, set[str]] = {}
    changes: dict[str, list[tuple[int, str]]] = {}
    decided: set[tuple[str, str]] = set()
    for t, node, kind, fields in run.of_kind("Voted", "InDoubt", "Decided"):
        if "tx" not in fields or (kind == "Voted" and "yes" not in fields):
            continue  # consensus protocols use these names too
        tx, undecided = repr(fields["tx"]), pending.setdefault(node, set())
        if kind == "Decided":
            decided.add((node, tx))
            undecided.discard(tx)
        elif kind == "InDoubt" or (
            parse_vote_or_decision(fields["yes"]) and (node, tx) not in decided
        ):
            undecided.add(tx)
        if kind != "Decided" or node in changes:
            changes.setdefault(node, []).append((t, "doubt" if undecided else "certain"))
    return {node: spans(own, ["doubt"], ["certain"], run.end_us) for node, own in changes.items()}


def in_doubt_figure(run: RunView) -> Figure:
    """Plot each node's status, doubt and decisions. Raises PlotError if no participant voted."""
    from matplotlib.patches import Patch

    doubts = doubt_intervals(run)
    if not doubts:
        raise PlotError(
            "no participant voted in this run; the in-doubt plot needs a protocol such as "
            "two-phase-commit that observes Voted(tx, yes) and Decided(tx, commit)"
        )
    nodes, transactions = list(run.nodes), transaction_outcomes(run)
    coordinators = {one.coordinator for one in transactions}
    if len(nodes) > MAX_NODE_LANES:
        nodes = sorted(nodes, key=lambda node: not (doubts.get(node) or run.downs(node)))
        nodes = sorted(nodes, key=lambda node: node not in coordinators)[:MAX_NODE_LANES]

    def draw(axes: Axes) -> None:
        marks = _draw_decisions(axes, run, nodes)
        draw_nodes(axes, run, nodes, [Patch(facecolor=DOUBT_COLOUR, label="in doubt"), *marks])
        axes.set_yticklabels(
            [f"{node} (coordinator)" if node in coordinators else node for node in nodes]
        )
        axes.set_ylim(top=-1)  # room for the first row's labels
        _label_transactions(axes, run, nodes, transactions)
        for row, node in enumerate(nodes):
            draw_bars(axes, row, Lane(node, doubts.get(node, ()), DOUBT_COLOUR), run.span, 0.34)

    panels = [(1.9 * lanes_height(len(nodes)), draw), *fault_panel(run)]
    left_out = len(run.nodes) - len(nodes)
    counts = Counter(one.outcome for one in transactions)
    totals = ", ".join(f"{number:,} {outcome}" for outcome, number in counts.items())
    notes = [f"transactions: {totals}"] if totals else []
    if left_out > 0:
        notes.append(f"{left_out} nodes are not shown")
    return time_figure(run, panels, " · ".join(notes))


def _draw_decisions(axes: Axes, run: RunView, nodes: Sequence[str]) -> list[Artist]:
    """Mark each node's decisions and no votes, and return the legend entries."""
    no_votes = _no_votes(run)
    # A node that votes no has aborted, whether or not it emits Decided.
    decisions = [*_decisions(run), *no_votes]

    def mark(events: Iterable[_Decision], marker: str, **look: Any) -> list[Artist]:
        shown = [(t, node) for t, node, *_ in events if t >= run.begin_us and node in nodes]
        if not shown:
            return []
        x, y = [seconds(t) for t, _ in shown], [nodes.index(node) for _, node in shown]
        return [*axes.plot(x, y, marker, zorder=3, **look)]

    diamond = {"mec": VIOLATION_COLOUR, "mew": 1.2, "ms": 9 * font_scale()}
    lines = mark(no_votes, "D", color=paper(), label="votes no", **diamond)
    look = {"mec": "white", "mew": 0.5, "ms": 7 * font_scale()}
    for commit, (label, marker, colour) in _DECISIONS.items():
        same = (one for one in decisions if one[3] == commit)
        lines += mark(same, marker, color=colour, label=label, **look)
    return lines


def _label_transactions(
    axes: Axes, run: RunView, nodes: Sequence[str], transactions: Sequence[TransactionOutcome]
) -> None:
    """Write each outcome above the coordinator's row at its time.

    A label is dropped if it would cover another label, or a transaction with another outcome.
    """
    char_us = _CHAR_WIDTH * text_magnification(axes) * (run.end_us - run.begin_us)
    free_from: dict[str, float] = dict.fromkeys(nodes, run.begin_us)
    ordered = sorted(transactions, key=lambda one: one.outcome_us)
    times = [one.outcome_us for one in ordered]
    for name, node, _, outcome, outcome_us in ordered:
        text = f"{name} {outcome}"
        width = len(text) * char_us
        # A label that moved would stand over another transaction. At the edge, it ends at its own.
        is_at_edge = outcome_us + width > run.end_us
        at = outcome_us - width if is_at_edge else outcome_us
        if node not in nodes or at < free_from[node]:
            continue
        below = ordered[bisect_left(times, at) : bisect_left(times, at + width)]
        if all(one.outcome == outcome for one in below if one.coordinator == node):
            free_from[node] = at + width + char_us
            place = (seconds(outcome_us), nodes.index(node) - 0.42)
            side = "right" if is_at_edge else "left"
            annotate(axes, text, place, xytext=(0, 0), ha=side, va="bottom", boxed=True)
