"""Shared plot styling, layout, captions and file output.

The palette is the colour-blind-safe one of Okabe and Ito ("Color Universal Design", 2008). Lines
also differ in dash pattern, so plots remain legible in greyscale.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from io import BytesIO
from pathlib import Path
from typing import TYPE_CHECKING, Any

from splitbrain.report.sanitize import printable
from splitbrain.scenarios.runs.manifest import write_file
from splitbrain.views.plots.errors import MissingExtra, PlotError
from splitbrain.views.plots.single_run_results import RunView

if TYPE_CHECKING:
    from matplotlib.axes import Axes
    from matplotlib.figure import Figure


BLACK, VIOLATION_COLOUR = "#000000", "#B00020"
COLOURS = ("#0072B2", "#D55E00", "#009E73", "#CC79A7", "#56B4E9", "#E69F00", "#5A5A5A", "#8C6D00")
DASHES: tuple[Any, ...] = ("-", (0, (5, 1.5)), (0, (1.2, 1.2)), (0, (6, 1.5, 1.2, 1.5)))
MARKERS = ("o", "s", "^", "D", "v", "P", "X", "*")
SECOND = 1_000_000
FORMATS = (".svg", ".png", ".pdf")
Panel = tuple[float, "Callable[[Axes], object]"]
"""A subplot: its height in inches and the function that draws it."""

_STYLE: Any = {
    "font.family": "DejaVu Sans",
    "font.size": 9.0,
    "axes.spines.top": False,
    "axes.spines.right": False,
    "axes.linewidth": 0.8,
    "axes.titlesize": 9.0,
    "lines.linewidth": 1.6,
    "legend.frameon": False,
    "legend.fontsize": 8.0,
    "legend.handlelength": 3.0,
    "figure.dpi": 150.0,
    "savefig.dpi": 150.0,
    "svg.hashsalt": "splitbrain",
    "svg.fonttype": "path",
    "hatch.linewidth": 0.5,
}


@contextmanager
def plot_style() -> Iterator[None]:
    """Apply splitbrain's matplotlib settings within the context, ignoring the user's own."""
    try:
        import matplotlib
    except ImportError:
        raise MissingExtra("plot") from None
    with matplotlib.rc_context():
        matplotlib.rcdefaults()
        matplotlib.rcParams.update(_STYLE)
        yield


def new_figure(
    heights: Sequence[float], width: float = 7.5, *, share: bool = True
) -> tuple[Figure, list[Axes]]:
    """Create a figure of vertically stacked panels, with sizes in inches.

    If ``share`` is true, the panels have a common x axis.
    """
    from matplotlib.figure import Figure

    figure = Figure(figsize=(width, sum(heights) + 0.95), layout="constrained")
    grid = figure.subplots(
        len(heights), 1, sharex=share, squeeze=False, gridspec_kw={"height_ratios": list(heights)}
    )
    return figure, [axes[0] for axes in grid]


def time_figure(run: RunView, panels: Sequence[Panel], more: str = "") -> Figure:
    """Draw stacked panels on the run's time axis. ``more`` is appended to the caption."""
    figure, axes = new_figure([height for height, _ in panels])
    for axis, (_, draw) in zip(axes, panels, strict=True):
        draw(axis)
    _mark_violation(axes, run)
    axes[-1].set_xlim(*map(seconds, run.span))
    axes[-1].set_xlabel("time, s")
    caption(figure, run, more)
    return figure


def _mark_violation(axes: Sequence[Axes], run: RunView) -> None:
    """Draw a vertical line through all panels at the time of the first violation."""
    at_us = run.violated_us
    if at_us is None or not run.begin_us <= at_us <= run.end_us:
        return
    for axis in axes:
        axis.axvline(seconds(at_us), color=VIOLATION_COLOUR, linewidth=1.2, zorder=5)
    late = at_us - run.begin_us > 0.8 * (run.end_us - run.begin_us)
    place = {"xytext": (-3 if late else 3, -9), "ha": "right" if late else "left"}
    top = {"xycoords": axes[0].get_xaxis_transform(), "color": VIOLATION_COLOUR, "zorder": 6}
    annotate(axes[0], "violated", (seconds(at_us), 1), boxed=True, **top, **place)


def curve_style(number: int) -> dict[str, Any]:
    """Return the colour and dash pattern for the curve with index ``number``."""
    return {"color": COLOURS[number % len(COLOURS)], "linestyle": DASHES[number % len(DASHES)]}


def draw_steps(axes: Axes, number: int, label: str, x: Sequence[float], y: Sequence[float]) -> None:
    """Draw a step curve, using ``number`` to select its line style."""
    axes.plot(x, y, drawstyle="steps-post", label=label, **curve_style(number))


def legend_above(axes: Axes, above: float = 1.0, ncols: int = 4, **more: Any) -> None:
    """Place a legend above the top right corner, at height ``above`` in axes coordinates."""
    more.setdefault("borderaxespad", 0.2)
    axes.legend(loc="lower right", bbox_to_anchor=(1.0, above), ncols=ncols, **more)


def annotate(axes: Axes, text: str, at: tuple[float, float], **more: Any) -> None:
    """Annotate the data point ``at`` with small text.

    ``xytext`` is an offset in points, and ``boxed=True`` adds a white background.
    """
    if more.pop("boxed", False):
        more["bbox"] = {"boxstyle": "square,pad=0.05", "fc": "white", "ec": "none", "alpha": 0.8}
    axes.annotate(text, at, **{"textcoords": "offset points", "fontsize": 7, **more})


def seconds(us: float) -> float:
    """Convert microseconds to seconds."""
    return us / SECOND


def caption(figure: Figure, run: RunView, more: str = "") -> None:
    """Add the run's title, and a footer with the scenario, seed and digest to reproduce it."""
    digest = f"trace {run.digest}" if run.digest else "not recorded"
    text = f"scenario {run.name} · seed {run.seed} · {digest}"
    add_title_and_note(
        figure, f"{text}\n{more}" if more else text, truncate_label(run.title or run.name, 90)
    )


def add_title_and_note(figure: Figure, note: str, title: str = "") -> None:
    """Add ``title`` above the figure and ``note`` as a small footer."""
    if title:
        figure.suptitle(title, fontsize=10.5, x=0.02, ha="left")
    figure.supxlabel(note, fontsize=6.5, x=0.02, ha="left")


def save(figure: Figure, path: str | Path) -> Path:
    """Save a figure in the format given by the file extension, without date or version metadata.

    Raises FieldError if ``path`` exists and was not written by splitbrain.
    """
    target = Path(path)
    ending = target.suffix.lower()
    if ending not in FORMATS:
        raise PlotError(f"{path}: the plot's file name must end in {', '.join(FORMATS)}")
    write_file(target, render_formats(figure, [ending])[ending])
    return target


def render_formats(figure: Figure, endings: Iterable[str]) -> dict[str, bytes]:
    """Render the figure once per file extension in ``endings``, computing the layout only once."""
    nothing = {".svg": {"Date": None, "Creator": None}, ".png": {"Software": None}}
    _escape_figure_text(figure)
    _freeze_layout(figure)
    files = {}
    for ending in endings:
        metadata = nothing.get(ending, {"CreationDate": None, "Producer": None, "Creator": None})
        drawn = BytesIO()
        figure.savefig(drawn, format=ending[1:], metadata=metadata)
        files[ending] = drawn.getvalue()
    return files


def quantize_png(path: Path) -> bytes:
    """Quantize a PNG to 256 colours (about a third of the size) for notebooks and docs."""
    from PIL import Image  # a dependency of matplotlib

    small = BytesIO()
    with Image.open(path) as image:
        few = image.convert("RGB").quantize(256, dither=Image.Dither.NONE)
    few.save(small, "PNG", optimize=True)
    return small.getvalue()


def _escape_figure_text(figure: Figure) -> None:
    """Escape all labels in the figure, since they may come from untrusted scenarios and traces."""
    from matplotlib.text import Text
    from matplotlib.ticker import FuncFormatter

    for text in figure.findobj(Text):
        text.set_text(_escape_text(text.get_text()))
    for axes in figure.axes:
        for formatter in (axes.xaxis.get_major_formatter(), axes.yaxis.get_major_formatter()):
            if isinstance(formatter, FuncFormatter):  # produces explicitly set tick labels
                formatter.func = _escaping_formatter(formatter.func)


def _escaping_formatter(label: Callable[..., str]) -> Callable[..., str]:
    return lambda *at: _escape_text(label(*at))


def _escape_text(text: str) -> str:
    """Neutralize control characters and escape ``$`` so that matplotlib does not parse math."""
    return re.sub(r"(?<!\\)\$", r"\\$", printable(text))


def _freeze_layout(figure: Figure) -> None:
    """Freeze the layout at rounded positions to make the output reproducible.

    The low-order bits of the layout solver's result depend on memory addresses.
    """
    figure.draw_without_rendering()
    figure.set_layout_engine(None)  # "none" would lay it out again before each file
    for axes in figure.axes:
        box = axes.get_position()
        axes.set_position((*_rounded(box.p0), *_rounded(box.size)))
    for text in figure.texts:
        text.set_position(_rounded(text.get_position()))


def _rounded(pair: Sequence[float]) -> tuple[float, float]:
    return round(float(pair[0]), 4), round(float(pair[1]), 4)


def truncate_label(text: str, max_length: int) -> str:
    """Truncate ``text`` with an ellipsis to at most ``max_length`` characters."""
    return text if len(text) <= max_length else text[: max_length - 1].rstrip() + "…"
