"""Plots the coordinators, the outcomes and the periods of doubt of an atomic commit protocol."""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.report.number_format import duration
from splitbrain.sim.check.commit_records import Transaction, TransactionStep
from splitbrain.views.plots.canvas import font_scale, paper
from splitbrain.views.plots.errors import PlotError
from splitbrain.views.plots.fault_names import with_faults
from splitbrain.views.plots.label_layout import LabelLayout
from splitbrain.views.plots.single_run_results import RunView, Span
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
    clip_spans,
    draw_bars,
    is_instant,
    lanes_height,
)
from splitbrain.views.plots.timeline import MAX_NODE_LANES, draw_nodes
from splitbrain.views.shown_facts import NamedTransaction, Period, merge_spans, spans_until

if TYPE_CHECKING:
    from matplotlib.artist import Artist
    from matplotlib.axes import Axes
    from matplotlib.figure import Figure

DOUBT_COLOUR = COLOURS[1]
_DECISIONS = {"commit": ("o", COLOURS[2]), "abort": ("X", VIOLATION_COLOUR)}
_CHAR_WIDTH = 0.0095  # width of a character, as a fraction of the axis
_MAX_MARKED = 64
"""With more transactions, markers would hide each other, so a default plot draws ticks."""
_MAX_DETAILED = 4
"""With this few transactions, a default plot shows even a doubt that is shorter than a marker."""
_MARKER_WIDTH = 0.01  # as a fraction of the axis


class TransactionOutcome(NamedTuple):
    """A transaction, and its outcome at the end of the plotted window.

    ``outcome_us`` is when a decision first made that outcome true; ``began_us`` if undecided.
    A default plot dates an abort from the coordinator's own, because it labels that node's row.
    """

    name: str
    coordinator: str
    began_us: int
    outcome: str
    outcome_us: int = 0


class _Wait(NamedTuple):
    """The part of a period of doubt that the window shows, and the length of all of it."""

    transaction: str
    node: str
    span: Span
    length_us: int | None


def _transactions(run: RunView) -> list[NamedTransaction]:
    return [one for one in run.facts.transactions if one.transaction.began_us <= run.end_us]


def _first_steps(transaction: Transaction, run: RunView) -> list[TransactionStep]:
    """Return a transaction's steps up to the window's end, without those that a node only repeats.

    In a default plot, as in the timeline, a commit stands at the end of the fsync of its record.
    """
    end_us = run.end_us
    commit_points = run.details().commit_points if run.is_fitted else {}
    first: dict[tuple[str, str], TransactionStep] = {}
    for step in transaction.steps:
        if step.at_us <= end_us:
            durable_us = commit_points.get(step.event, step.at_us)
            is_moved = step.act == "commit" and durable_us <= end_us
            shown = step._replace(at_us=durable_us) if is_moved else step
            first.setdefault((step.node, step.act), shown)
    return list(first.values())


def transaction_outcomes(run: RunView) -> list[TransactionOutcome]:
    """Return the transactions in the order in which they began."""
    outcomes = []
    for name, one, _ in _transactions(run):
        status = one.status_at(run.end_us)
        first_us: dict[str, int] = {}
        coordinator_us: dict[str, int] = {}
        for step in _first_steps(one, run):
            first_us.setdefault(step.act, step.at_us)
            if step.node == one.coordinator:
                coordinator_us[step.act] = step.at_us
        if status == "aborted" and run.is_fitted and "abort" in coordinator_us:
            at_us = coordinator_us["abort"]
        elif status == "aborted":  # as in the timeline, an abort dates from the no vote
            at_us = min(first_us["abort"], first_us.get("no", run.end_us))
        else:
            at_us = max(first_us.get(act, one.began_us) for act in _DECISIONS)
        label = truncate_label(name, 16)
        outcomes.append(TransactionOutcome(label, one.coordinator, one.began_us, status, at_us))
    return outcomes


def doubt_intervals(run: RunView) -> dict[str, list[Span]]:
    """Return, for each node that voted, the intervals in which it has a transaction in doubt."""
    periods: dict[str, list[Period]] = {}
    for _, transaction, doubts in _transactions(run):
        for node, voted_us in (*transaction.yes.items(), *transaction.no.items()):
            if voted_us <= run.end_us:
                periods.setdefault(node, [])
        for doubt in doubts:
            if doubt.start.at_us <= run.end_us:
                periods[doubt.start.node].append((doubt.start.at_us, doubt.until_us))
    return {node: merge_spans(spans_until(own, run.end_us)) for node, own in periods.items()}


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

    in_window = sum(one.outcome_us >= run.begin_us for one in transactions)
    is_crowded = run.is_fitted and in_window > _MAX_MARKED

    def draw(axes: Axes) -> None:
        marks = _draw_decisions(axes, run, nodes, as_ticks=is_crowded)
        draw_nodes(axes, run, nodes, [Patch(facecolor=DOUBT_COLOUR, label="in doubt"), *marks])
        axes.set_yticklabels(
            [f"{node} (coordinator)" if node in coordinators else node for node in nodes]
        )
        if run.is_fitted:
            axes.tick_params(axis="y", pad=7)  # a marker at the start of the run is not clipped
        axes.set_ylim(top=-1)  # room for the first row's labels
        labels = LabelLayout(run.span, _CHAR_WIDTH * text_magnification(axes))
        wait = _longest_wait(run, nodes) if run.is_fitted else None
        if wait is not None:
            _label_wait(axes, run, nodes.index(wait.node), wait, labels)
        if not is_crowded:
            _label_transactions(axes, run, nodes, transactions, labels, wait)
        for row, node in enumerate(nodes):
            draw_bars(axes, row, Lane(node, doubts.get(node, ()), DOUBT_COLOUR), run.span, 0.34)
            if run.is_fitted and in_window <= _MAX_DETAILED:
                _draw_brief_doubts(axes, run, row, doubts.get(node, ()))

    height = 1.9 * lanes_height(len(nodes)) + (0.5 if run.is_fitted else 0)
    panels = with_faults(run, [(height, draw)])
    left_out = len(run.nodes) - len(nodes)
    counts = Counter(one.outcome for one in transactions)
    totals = ", ".join(f"{number:,} {outcome}" for outcome, number in counts.items())
    notes = [f"transactions: {totals}"] if totals else []
    if left_out > 0:
        notes.append(f"{left_out} nodes are not shown")
    return time_figure(run, panels, " · ".join(notes))


def _draw_brief_doubts(axes: Axes, run: RunView, row: int, doubts: Sequence[Span]) -> None:
    """Draw the doubts that a decision's marker would cover as bars that are taller than it."""
    marker_us = _MARKER_WIDTH * (run.end_us - run.begin_us)
    brief = [(start, end) for start, end in doubts if end - start < marker_us]
    draw_bars(axes, row, Lane("", brief, DOUBT_COLOUR), run.span, linewidth=1.2, zorder=2)


def _draw_decisions(
    axes: Axes, run: RunView, nodes: Sequence[str], *, as_ticks: bool
) -> list[Artist]:
    """Mark each node's decisions and no votes, and return the legend entries."""
    steps = [s for one in _transactions(run) for s in _first_steps(one.transaction, run)]
    steps.sort(key=lambda step: step.at_us)
    by_act = {act: [step for step in steps if step.act == act] for act in ("no", *_DECISIONS)}
    by_act["abort"] += by_act["no"]  # such a node has aborted, whether or not it emits Decided

    def mark(
        events: Iterable[TransactionStep], marker: str, shift: float = 0, **look: Any
    ) -> list[Artist]:
        shown = [(t, node) for t, node, *_ in events if t >= run.begin_us and node in nodes]
        if not shown:
            return []
        x, y = [seconds(t) for t, _ in shown], [nodes.index(node) + shift for _, node in shown]
        return [*axes.plot(x, y, marker, zorder=3, clip_on=not run.is_fitted, **look)]

    if as_ticks:  # commits above the bars of doubt, and aborts below
        tick: dict[str, Any] = {"ms": 5 * font_scale(), "mew": 1}
        return [
            *mark(by_act["commit"], "|", -0.27, color=COLOURS[2], label="commit", **tick),
            *mark(by_act["abort"], "|", 0.27, color=VIOLATION_COLOUR, label="abort", **tick),
        ]
    diamond: dict[str, Any] = {"mec": VIOLATION_COLOUR, "mew": 1.2, "ms": 9 * font_scale()}
    lines = mark(by_act["no"], "D", color=paper(), label="votes no", **diamond)
    look: dict[str, Any] = {"mec": "white", "mew": 0.5, "ms": 7 * font_scale()}
    for act, (marker, colour) in _DECISIONS.items():
        lines += mark(by_act[act], marker, color=colour, label=act, **look)
    return lines


def _longest_wait(run: RunView, nodes: Sequence[str]) -> _Wait | None:
    """Return the longest period of doubt, unless it is too short to be seen."""
    waits = []
    for name, _, doubts in _transactions(run):
        for doubt in doubts:
            from_us, until_us = doubt.start.at_us, doubt.until_us
            length_us = None if until_us is None else until_us - from_us
            for span in clip_spans(spans_until([(from_us, until_us)], run.end_us), run.span):
                if doubt.start.node in nodes and not is_instant(span, run.span):
                    waits.append(_Wait(truncate_label(name, 16), doubt.start.node, span, length_us))
    return max(waits, key=lambda one: one.span[1] - one.span[0], default=None)


def _label_wait(axes: Axes, run: RunView, row: int, wait: _Wait, labels: LabelLayout) -> None:
    length = "until the end" if wait.length_us is None else f"for {duration(wait.length_us)}"
    text = f"{wait.transaction} in doubt {length}"
    letters = len(text) * 8 // 7  # its font is larger than that of the outcomes
    start, end = wait.span
    is_at_start = labels.take(start, row, letters)
    if is_at_start or labels.take(end, row, letters, before=True):
        place = {"xytext": (3 if is_at_start else 0, 0), "ha": "left" if is_at_start else "right"}
        at = seconds(start if is_at_start else end), row - 0.33
        annotate(axes, text, at, fontsize=8, va="bottom", boxed=True, zorder=4, **place)


def _label_transactions(
    axes: Axes,
    run: RunView,
    nodes: Sequence[str],
    transactions: Sequence[TransactionOutcome],
    labels: LabelLayout,
    wait: _Wait | None,
) -> None:
    """Write each outcome above the coordinator's row at its time, that of the longest wait first.

    A label is dropped if it would cover another label, or a transaction with another outcome.
    """
    char_us = _CHAR_WIDTH * text_magnification(axes) * (run.end_us - run.begin_us)
    ordered = sorted(transactions, key=lambda one: one.outcome_us)
    times = [one.outcome_us for one in ordered]
    first = [one for one in ordered if wait is not None and one.name == wait.transaction]
    for transaction in (*first, *(one for one in ordered if one not in first)):
        name, node, _, outcome, outcome_us = transaction
        text = f"{name} {outcome}"
        width = len(text) * char_us
        # A label that moved would stand over another transaction. It ends at its own if the edge,
        # or the label of a violation, leaves no room to the right.
        ends_there = outcome_us + width > run.end_us or outcome_us == run.violated_us
        at = outcome_us - width if ends_there else outcome_us
        if node not in nodes or at < run.begin_us:
            continue
        below = ordered[bisect_left(times, at) : bisect_left(times, at + width)]
        is_clear = all(one.outcome == outcome for one in below if one.coordinator == node)
        if (is_clear or transaction in first) and labels.take(at, nodes.index(node), len(text)):
            place = (seconds(outcome_us), nodes.index(node) - 0.42)
            side = "right" if ends_there else "left"
            gap = 3 if run.is_fitted and not ends_there else 0  # a fault's line may stand there
            annotate(axes, text, place, xytext=(gap, 0), ha=side, va="bottom", boxed=True)
