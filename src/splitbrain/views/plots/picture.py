"""Draws a run's picture, with the nodes on a ring and the messages in flight, and animates it.

The period, the messages and the pace are those of the space-time diagram: time passes slowly while
messages are in flight, and quickly in between.
"""

from __future__ import annotations

import math
import textwrap
from dataclasses import replace
from io import BytesIO
from itertools import product
from pathlib import Path
from typing import TYPE_CHECKING, Any

from splitbrain.report.number_format import format_period
from splitbrain.report.run_timeline import stored_timeline
from splitbrain.scenarios.runs.manifest import write_file
from splitbrain.views.message_colours import message_colours
from splitbrain.views.plots.canvas import current_canvas, font_scale, ink, paper
from splitbrain.views.plots.plot_filters import Choice
from splitbrain.views.plots.run_details import LazyDetails
from splitbrain.views.plots.single_run_results import RunView, Span
from splitbrain.views.plots.spacetime_diagram.compressed_time import compress_time
from splitbrain.views.plots.spacetime_diagram.diagram_painter import (
    STATE_COLOURS,
    cut_off_periods,
    find_bars,
)
from splitbrain.views.plots.spacetime_diagram.message_arrows import median_latency_us
from splitbrain.views.plots.spacetime_diagram.spacetime import diagram_nodes, select_diagram
from splitbrain.views.plots.style import (
    VIOLATION_COLOUR,
    annotate,
    caption,
    curve_style,
    escape_labels,
    freeze_layout,
    seconds,
    truncate_label,
)
from splitbrain.views.plots.sweep_figure import SLIDE_SIZE

if TYPE_CHECKING:
    from matplotlib.figure import Figure
    from PIL.Image import Image

_FRAME_MS = 100
_FRAMES_PER_HOP = 7
_MIN_FRAMES, _MAX_FRAMES = 40, 200
_LAST_FRAME_MS = 1600  # a pause before the animation loops
_DPI = 113  # a slide of 1280 by 720 pixels
_MAX_LABELLED_NODES = 12
_LINE_LENGTH, _MAX_LINES = 34, 9  # of the timeline


class Picture:
    """A figure that shows one instant of a run, at first the last one of its period."""

    def __init__(self, run: RunView, choice: Choice) -> None:
        from matplotlib.patches import Patch

        run = run if choice.window is None else run.within(choice.window)
        diagram = select_diagram(run, choice.only, whole=choice.window is not None, compress=True)
        self._run = run.within(diagram.window)
        self._arrows, self._latency_us = diagram.arrows, median_latency_us(diagram.arrows)
        self._colours = message_colours(diagram.types)
        nodes = diagram_nodes(run, diagram)
        angles = (2 * math.pi * number / len(nodes) for number in range(len(nodes)))
        self._places = {
            node: complex(math.sin(angle), math.cos(angle))
            for node, angle in zip(nodes, angles, strict=True)
        }
        self._states = list(find_bars(self._run, set(product(nodes, nodes))))
        self._events = _read_events(run)
        self.figure, panels = current_canvas().subplots(SLIDE_SIZE, [1], 2, share=False)
        self._ring, self._story = panels
        if grid := self._ring.get_gridspec():
            grid.set_width_ratios((4, 3))
        for axes in panels:
            axes.set_axis_off()
        self._ring.set(xlim=(-1.9, 1.9), ylim=(-1.25, 1.25))
        if len(nodes) > _MAX_LABELLED_NODES:
            self._ring.set_xlim(-1.5, 1.5)
            states = dict.fromkeys(one.state for one in self._states)
            keys = [Patch(color=STATE_COLOURS[state], label=state) for state in states]
            self._story.legend(handles=keys, loc="lower left", ncols=2, handlelength=1)
        left_out = f"{len(diagram.omitted):,} routine messages are not drawn"
        caption(self.figure, replace(self._run, settings=""), left_out if diagram.omitted else "")
        self.show(self._run.end_us)

    def frame_times_us(self) -> list[int]:
        """Return the time of each frame, so that a message needs a few frames to arrive."""
        from numpy import interp, linspace

        scale = compress_time(self._run.span, self._arrows, 0.15)
        times, places = (scale.times, scale.places) if scale else (self._run.span, (0, 1))
        sent_us = max(self._run.begin_us, self._arrows[len(self._arrows) // 2].sent_us)
        start, end = interp((sent_us, sent_us + self._latency_us), times, places)
        count = min(_MAX_FRAMES, max(_MIN_FRAMES, _FRAMES_PER_HOP / max(end - start, 1e-6)))
        return [round(at_us) for at_us in interp(linspace(0, 1, round(count)), places, times)]

    def show(self, at_us: int) -> None:
        """Replace the drawing by that of another instant."""
        for artist in (*self._ring.lines, *self._ring.texts, *self._story.texts):
            artist.remove()
        for node in self._places:
            self._draw_node(node, at_us)
        self._draw_messages(at_us)
        self._write_events(at_us)
        for text in (*self._ring.texts, *self._story.texts):
            escape_labels(text)
            text.set_in_layout(False)  # or the layout would depend on the instant

    def frame(self, at_us: int, dpi: float) -> Image:
        """Return the image of an instant."""
        from PIL.Image import frombuffer  # a dependency of matplotlib

        self.show(at_us)
        pixels = BytesIO()
        self.figure.savefig(pixels, format="rgba", dpi=dpi)
        width, height = self.figure.get_size_inches()
        size = int(width * dpi + 1e-8), int(height * dpi + 1e-8)  # as matplotlib rounds
        return frombuffer("RGBA", size, pixels.getvalue(), "raw", "RGBA", 0, 1).convert("RGB")

    def _draw_node(self, node: str, at_us: int) -> None:
        def is_now(span: Span) -> bool:
            return span[0] <= min(at_us, self._run.end_us - 1) < span[1]

        states = [one for one in self._states if one.node == node and is_now(one.span)]
        words = [one.labels[0] for one in states if one.labels][:1]
        cuts = (span for one, spans in cut_off_periods(self._run) if one == node for span in spans)
        if is_cut_off := any(map(is_now, cuts)):
            words.append("cut off")
        if site := self._run.describe_site(node):
            words.insert(0, site)
        x, y = self._places[node].real, self._places[node].imag
        size = font_scale() * min(30, 400 / len(self._places))
        look: Any = {
            "marker": "o" if node in self._run.nodes else "s",
            "markersize": size,
            "markerfacecolor": STATE_COLOURS[states[0].state] if states else paper(),
            "markeredgecolor": VIOLATION_COLOUR if is_cut_off else ink(),
            "markeredgewidth": 3 if is_cut_off else 1.5,
        }
        self._ring.plot(x, y, zorder=3, **look)
        colour = "white" if "down" in words else "black"
        name: Any = {"ha": "center", "va": "center_baseline", "color": colour, "size": 0.38 * size}
        self._ring.text(x, y, truncate_label(node, 6), zorder=4, **name)
        if words and len(self._places) <= _MAX_LABELLED_NODES:
            side = 1 if x > -0.01 else -1
            text = "\n".join(textwrap.fill(one, 11, max_lines=3, placeholder="…") for one in words)
            place: Any = {"xytext": (side * (0.5 * size + 6), 0), "va": "center", "fontsize": 9}
            annotate(self._ring, text, (x, y), ha="left" if side > 0 else "right", **place)

    def _draw_messages(self, at_us: int) -> None:
        """Draw the messages in flight, and name them beside the clock, where words stand still."""
        labels = {}
        for arrow in self._arrows:
            # A message that is dropped as it is sent must be visible too.
            flight_us = max(arrow.end_us - arrow.sent_us, self._latency_us if arrow.lost else 1)
            progress = (at_us - arrow.sent_us) / flight_us
            if not 0 <= progress < 1 or arrow.src == arrow.dst:
                continue
            start, end = self._places[arrow.src], self._places[arrow.dst]
            is_dropped = bool(arrow.lost) and progress > 0.7
            place = start + (end - start) * (0.1 + 0.8 * (0.7 if is_dropped else progress))
            colour = labels[arrow.label] = curve_style(self._colours[arrow.kind].colour)["color"]
            head = ("X", VIOLATION_COLOUR) if is_dropped else ("o", colour)
            trail = (start.real, place.real), (start.imag, place.imag)
            self._ring.plot(*trail, color=colour, linestyle=":" if arrow.lost else "-")
            self._ring.plot(place.real, place.imag, head[0], color=head[1], ms=8 * font_scale())
        for row, (label, colour) in enumerate(list(labels.items())[:3]):
            text = f"● {truncate_label(label, 24)}"
            self._story.text(0.36, 0.96 - 0.06 * row, text, color=colour, va="top")

    def _write_events(self, at_us: int) -> None:
        lines: list[str] = []
        for from_us, text in reversed(self._events):
            own = textwrap.wrap(text, _LINE_LENGTH, max_lines=5)
            if from_us <= at_us:
                if len(own) + len(lines) > _MAX_LINES:
                    break
                lines = [own[0], *(f"    {line}" for line in own[1:]), *lines]
        self._story.text(0, 0.97, f"{seconds(at_us):.3f}s", va="top", size="x-large")
        self._story.text(0, 0.76, "\n".join(lines), va="top", linespacing=1.4)


def _read_events(run: RunView) -> list[tuple[int, str]]:
    """Return when each line of the run's timeline begins, and its text."""
    events: list[tuple[int, int, str]] = []
    if isinstance(run.details, LazyDetails):  # a view that a caller has built has no record
        entries = stored_timeline(run.details.record, None).entries
        events = [(one.from_us, one.to_us, one.text) for one in entries]
    if run.violated_us is not None:
        events.append((run.violated_us, run.violated_us, f"{run.violated_check} is violated"))
    events.sort(key=lambda event: event[0])
    return [(start, f"{format_period(start, end, 3)}: {text}") for start, end, text in events]


def picture_figure(run: RunView, choice: Choice) -> Figure:
    """Draw the last frame of the animation."""
    return Picture(run, choice).figure


def save_animation(run: RunView, choice: Choice, path: Path) -> Path:
    """Write the picture as a GIF that loops. Raises PlotError as a space-time diagram does."""
    picture, dpi = Picture(run, choice), current_canvas().dpi or _DPI
    freeze_layout(picture.figure)
    times_us = picture.frame_times_us()
    # Pillow encodes each frame as it is drawn. matplotlib's writer would first collect them all,
    # which takes gigabytes.
    frames = (picture.frame(at_us, dpi) for at_us in times_us)
    durations_ms = [_FRAME_MS] * (len(times_us) - 1) + [_LAST_FRAME_MS]
    gif = BytesIO()
    next(frames).save(
        gif, "GIF", save_all=True, append_images=frames, duration=durations_ms, loop=0
    )
    write_file(path, gif.getvalue(), str(picture.figure.get_label()))
    return path
