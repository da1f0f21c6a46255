"""Shared plot styling, layout, captions and file output.

The palette is the colour-blind-safe one of Okabe and Ito ("Color Universal Design", 2008). Lines
also differ in dash pattern, so plots remain legible in greyscale.
"""

from __future__ import annotations

import re
import textwrap
from collections.abc import Callable, Container, Iterable, Iterator, Sequence
from contextlib import contextmanager
from io import BytesIO
from pathlib import Path
from typing import TYPE_CHECKING, Any

from splitbrain.report.sanitize import printable
from splitbrain.scenarios.runs.manifest import write_file
from splitbrain.views.plots.canvas import (
    BASE_FONT_SIZE,
    current_canvas,
    customized,
    font_scale,
    paper,
)
from splitbrain.views.plots.errors import MissingExtra, PlotError
from splitbrain.views.plots.single_run_results import RunView

if TYPE_CHECKING:
    from matplotlib.artist import Artist
    from matplotlib.axes import Axes
    from matplotlib.axis import Axis
    from matplotlib.figure import Figure
    from matplotlib.transforms import Bbox


BLACK, VIOLATION_COLOUR = "#000000", "#B00020"
COLOURS = ("#0072B2", "#D55E00", "#009E73", "#CC79A7", "#56B4E9", "#E69F00", "#5A5A5A", "#8C6D00")
DASHES: tuple[Any, ...] = ("-", (0, (5, 1.5)), (0, (1.2, 1.2)), (0, (6, 1.5, 1.2, 1.5)))
MARKERS = ("o", "s", "^", "D", "v", "P", "X", "*")
SECOND = 1_000_000
FORMATS = (".svg", ".png", ".pdf")
_DIGEST_LENGTH = 8  # as in the name of a run's folder
_MAX_TITLE = 160
_MAX_SETTINGS = 220
_SUBTITLE_SIZE = 8.5  # points
Panel = tuple[float, "Callable[[Axes], object]"]
"""A subplot: its height in inches and the function that draws it."""

_STYLE: Any = {
    "font.family": "DejaVu Sans",
    "font.size": BASE_FONT_SIZE,
    "axes.spines.top": False,
    "axes.spines.right": False,
    "axes.linewidth": 0.8,
    "axes.titlesize": 9.0,
    "lines.linewidth": 1.6,
    "legend.frameon": False,
    "legend.fontsize": 8.0,
    "legend.handlelength": 3.0,
    "figure.dpi": 150.0,
    "figure.titlesize": 10.5,
    "pdf.fonttype": 42,  # TrueType; many publishers reject the default, Type 3
    "svg.hashsalt": "splitbrain",
    "svg.fonttype": "path",
    "hatch.linewidth": 0.5,
}


def _import_matplotlib() -> Any:
    try:
        import matplotlib
    except ImportError:
        raise MissingExtra("plot") from None
    return matplotlib


@contextmanager
def plot_style() -> Iterator[None]:
    """Apply splitbrain's matplotlib settings within the context, ignoring the user's own."""
    matplotlib = _import_matplotlib()
    with matplotlib.rc_context():
        matplotlib.rcdefaults()
        matplotlib.rcParams.update(_STYLE)
        yield


def draw_in_user_style(draw: Callable[[], Figure]) -> Figure:
    """Draw on the current canvas under the user's rcParams, and escape only the plot's labels."""
    matplotlib, canvas = _import_matplotlib(), current_canvas()
    from matplotlib.axes import Axes
    from matplotlib.figure import FigureBase
    from matplotlib.text import Text

    for name, given, cls in (("ax", canvas.ax, Axes), ("fig", canvas.fig, FigureBase)):
        if given is not None and not isinstance(given, cls):
            expected = "one matplotlib Axes" if cls is Axes else "a Figure or SubFigure"
            raise PlotError(f"{name}: expected {expected}, got {type(given).__name__}")
    parent = canvas.ax or canvas.fig
    theirs = [text.get_text() for text in parent.findobj(Text)] if parent else []
    settings = {
        "text.usetex": False,  # labels contain % and _
        # matplotlib's default is too short to show the dash pattern that tells curves apart.
        "legend.handlelength": customized("legend.handlelength") or _STYLE["legend.handlelength"],
    }
    with matplotlib.rc_context(settings):
        figure = draw()
    escape_labels(parent or figure, canvas.panels, theirs={*filter(None, theirs)})
    return figure


def new_figure(
    heights: Sequence[float], width: float = 7.5, *, share: bool = True
) -> tuple[Figure, list[Axes]]:
    """Create a figure of vertically stacked panels, with sizes in inches.

    If ``share`` is true, the panels have a common x axis.
    """
    return current_canvas().subplots((width, sum(heights) + 1.15), heights, 1, share=share)


def panels_of(figure: Figure) -> list[Axes]:
    """Return the panels of the plot being drawn, without the user's other axes in ``figure``."""
    return current_canvas().panels or figure.axes


def time_figure(
    run: RunView,
    panels: Sequence[Panel],
    more: str = "",
    below: Panel | None = None,
    width: float = 7.5,
) -> Figure:
    """Draw stacked panels on the run's time axis, and ``below`` under that axis.

    ``more`` is appended to the caption.
    """
    stacked = [*panels, below] if below else panels
    figure, axes = new_figure([height for height, _ in stacked], width)
    for axis, (_, draw) in zip(axes, stacked, strict=True):
        draw(axis)
    axes = axes[: len(panels)]
    axes[-1].tick_params(labelbottom=True)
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
    if run.has_violation_row:
        return
    late = at_us - run.begin_us > 0.8 * (run.end_us - run.begin_us)
    place = {"xytext": (-3 if late else 3, -9), "ha": "right" if late else "left"}
    top = {"xycoords": axes[0].get_xaxis_transform(), "color": VIOLATION_COLOUR, "zorder": 6}
    annotate(axes[0], "violated", (seconds(at_us), 1), boxed=True, **top, **place)


def curve_style(number: int) -> dict[str, Any]:
    """Return the colour and dash pattern for the curve with index ``number``."""
    cycle = customized("axes.prop_cycle")
    colours = (cycle and cycle.by_key().get("color")) or COLOURS
    return {"color": colours[number % len(colours)], "linestyle": DASHES[number % len(DASHES)]}


def draw_steps(axes: Axes, number: int, label: str, x: Sequence[float], y: Sequence[float]) -> None:
    """Draw a step curve, using ``number`` to select its line style."""
    axes.plot(x, y, drawstyle="steps-post", label=legend_label(label), **curve_style(number))


def legend_label(name: str) -> str:
    """Keep a name in the legend, from which matplotlib omits those that begin with ``_``."""
    return f"\N{ZERO WIDTH SPACE}{name}" if name.startswith("_") else name


def legend_inside(axes: Axes, **more: Any) -> None:
    """Place a legend in the lower right corner, which rising curves usually leave empty.

    The caller's own axes may be too small for that, so there matplotlib finds the best place.
    """
    usual = "best" if current_canvas().is_borrowed else "lower right"
    place: Any = customized("legend.loc") or usual
    axes.legend(loc=place, **more)


def legend_above(axes: Axes, above: float = 1.0, ncols: int = 4, **more: Any) -> None:
    """Place a legend above the top right corner, at height ``above`` in axes coordinates."""
    more.setdefault("borderaxespad", 0.2)
    for columns in range(ncols, 0, -1):
        legend = axes.legend(loc="lower right", bbox_to_anchor=(1.0, above), ncols=columns, **more)
        if _measure(legend).width <= 1.1 * axes.bbox.width:  # the layout widens the axes
            break


def _measure(legend: Artist) -> Bbox:
    escape_labels(legend)
    return legend.get_window_extent()


def label_log_axis(axis: Axis, subs: Sequence[int] = (1,)) -> None:
    """Label a logarithmic axis at ``subs`` times the powers of ten, or finer to get two labels."""
    from matplotlib.ticker import LogLocator, MaxNLocator, NullFormatter

    low, high = axis.get_view_interval()
    for locator in (LogLocator(subs=subs), LogLocator(subs=(1, 2, 5)), MaxNLocator(4)):
        axis.set_major_locator(locator)
        if sum(low <= tick <= high for tick in locator()) >= 2:
            break
    axis.set_major_formatter(lambda value, _: f"{value:,.10g}")
    axis.set_minor_formatter(NullFormatter())


def annotate(axes: Axes, text: str, at: tuple[float, float], **more: Any) -> None:
    """Annotate the data point ``at`` with small text.

    ``xytext`` is an offset in points, and ``boxed=True`` adds a white background.
    """
    if more.pop("boxed", False):
        more["bbox"] = {"boxstyle": "square,pad=0.05", "fc": paper(), "ec": "none", "alpha": 0.8}
    more["fontsize"] = more.get("fontsize", 7) * font_scale()
    axes.annotate(text, at, **{"textcoords": "offset points", **more})


def text_magnification(axes: Axes) -> float:
    """Return how much more of the width of ``axes`` a label takes than in a default plot."""
    usual = 0.775 * 7.5  # inches between matplotlib's default margins, before the layout
    return float(round(font_scale() * usual * axes.figure.dpi / axes.bbox.width, 3))


def axis_fraction(axes: Axes | None, at_us: int, span: tuple[int, int]) -> float:
    """Return where a time lies on an axis that shows ``span``, from 0 to 1."""
    if axes is None or axes.get_xscale() == "linear":
        return (at_us - span[0]) / (span[1] - span[0])
    begin, at, end = axes.xaxis.get_transform().transform(
        [*map(seconds, (span[0], at_us, span[1]))]
    )
    return float((at - begin) / (end - begin))


def seconds(us: float) -> float:
    """Convert microseconds to seconds."""
    return us / SECOND


def caption(figure: Figure, run: RunView, more: str = "") -> None:
    """Caption a run's plot. Its footer has the seed and digest with which to reproduce it."""
    digest = f"trace {run.digest[:_DIGEST_LENGTH]}" if run.digest else "not recorded"
    # With changes, the title may no longer be true.
    lines = [run.name, f"changed: {run.changes}"] if run.changes else [run.title or run.name]
    add_caption(
        figure,
        title="\n".join(shorten_label(line, _MAX_TITLE) for line in lines),
        settings=run.settings,
        source=[f"scenario {run.name}", f"seed {run.seed}", digest],
        notes=[" · ".join(filter(None, (more, run.note)))],
    )
    figure.set_label(run.digest or "")  # as for the plots in a run's folder


def add_caption(
    figure: Figure, *, title: str, settings: str, source: Sequence[str], notes: Iterable[str]
) -> None:
    """Add the title, the scenario's settings below it, and a footer, to a run's or sweep's plot.

    If the caller has replaced the title or supplied the figure, the settings go into the footer.
    """
    canvas = current_canvas()
    settings = shorten_label(settings, _MAX_SETTINGS)
    has_subtitle = bool(title and settings) and canvas.title in (None, True)
    has_subtitle = has_subtitle and not canvas.is_borrowed
    figure.set_label(" ".join(source))  # by which `save` knows an earlier plot of this result
    lines = [" · ".join(source), "" if has_subtitle else settings, *notes]
    add_title_and_note(figure, "\n".join(filter(None, lines)), title)
    if has_subtitle:
        _add_subtitle(figure, settings)


def _add_subtitle(figure: Figure, text: str) -> None:
    """Write below the title, and take the room from the panels, since the layout would not."""
    from matplotlib.text import Annotation

    size = _SUBTITLE_SIZE * font_scale()
    width, height = 72 * figure.get_size_inches()
    text = _wrap(text, 0.96 * width / (0.55 * size))
    title = next(one for one in figure.texts if one.get_text() == figure.get_suptitle())
    place: Any = {"xycoords": title, "xytext": (0, -3), "textcoords": "offset points", "va": "top"}
    figure.add_artist(Annotation(text, (0, 0), fontsize=size, in_layout=False, **place))
    room = 1.2 * size * len(text.splitlines()) + 2
    engine: Any = figure.get_layout_engine()
    engine.set(rect=(0, 0, 1, max(0.5, 1 - room / height)))


def add_title_and_note(figure: Figure, note: str, title: str = "") -> None:
    """Add ``title`` above the plot and ``note`` as a small footer, or what the canvas asks for."""
    canvas = current_canvas()
    title, note = canvas.choose_text(canvas.title, title), canvas.choose_text(canvas.footer, note)
    parent = canvas.fig or figure
    points = 0.96 * 72 * (canvas.ax or parent).bbox.width / figure.dpi / font_scale()
    if not canvas.is_formula(title):  # a line break would split it
        title = _wrap(title, points / 5.7)
    if not canvas.is_formula(note):
        note = _wrap(note, points / 3.6)
    if canvas.ax is not None:
        if title:  # above the letters of the faults, and a legend that is above the axes
            legend, top = canvas.ax.get_legend(), canvas.ax.bbox.y1
            pad = max(0, _measure(legend).y1 - top) if legend else 0
            canvas.ax.set_title(title, pad=6 + max(7 * font_scale(), 72 * pad / figure.dpi))
        if note:
            below = {"xycoords": ("axes fraction", canvas.ax.xaxis.label), "va": "top"}
            annotate(canvas.ax, note, (0, 0), xytext=(0, -4), fontsize=6.5, **below)
        return
    if title:
        parent.suptitle(title, x=0.02, ha="left")
    if note:
        parent.supxlabel(note, fontsize=6.5 * font_scale(), x=0.02, ha="left")


def _wrap(text: str, width: float) -> str:
    return "\n".join(textwrap.fill(line, max(10, int(width))) for line in text.split("\n"))


def save(figure: Figure, path: str | Path) -> Path:
    """Save a figure in the format given by the file extension, without date or version metadata.

    Raises FieldError if ``path`` exists and was not written by splitbrain.
    """
    target = Path(path)
    ending = target.suffix.lower()
    if ending not in FORMATS:
        raise PlotError(f"{path}: the plot's file name must end in {', '.join(FORMATS)}")
    write_file(target, render_formats(figure, [ending])[ending], str(figure.get_label()))
    return target


def render_formats(figure: Figure, endings: Iterable[str]) -> dict[str, bytes]:
    """Render the figure once per file extension in ``endings``, computing the layout only once."""
    nothing = {".svg": {"Date": None, "Creator": None}, ".png": {"Software": None}}
    freeze_layout(figure)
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


def escape_labels(parent: Artist, panels: Sequence[Axes] = (), theirs: Container[str] = ()) -> None:
    """Make the labels plain text, since they may come from untrusted scenarios and traces.

    Call this before they are measured or laid out, which parses them as math. A second call changes
    nothing. ``theirs`` are the texts that the caller's figure had before, which are left alone.
    """
    from matplotlib.text import Text
    from matplotlib.ticker import FuncFormatter

    ours = [text for axes in panels for text in axes.findobj(Text)]
    for text in (*ours, *(text for text in parent.findobj(Text) if text.get_text())):
        written = text.get_text()
        if written not in theirs and not current_canvas().is_formula(written):
            text.set_text(_escape_text(written))
            text.set_usetex(False)
    for axes in panels:
        for formatter in (axes.xaxis.get_major_formatter(), axes.yaxis.get_major_formatter()):
            if isinstance(formatter, FuncFormatter):  # produces explicitly set tick labels
                formatter.func = _escaping_formatter(formatter.func)


def _escaping_formatter(label: Callable[..., str]) -> Callable[..., str]:
    return lambda *at: _escape_text(label(*at))


def _escape_text(text: str) -> str:
    """Neutralize control characters and escape ``$`` so that matplotlib does not parse math."""
    return re.sub(r"(?<!\\)\$", r"\\$", printable(text))


def freeze_layout(figure: Figure) -> None:
    """Escape the labels, and freeze the layout at rounded positions so that files repeat.

    The low-order bits of the layout solver's result depend on memory addresses.
    """
    escape_labels(figure, figure.axes)
    if figure.axes and (engine := figure.get_layout_engine()):
        engine.execute(figure)
    figure.set_layout_engine(None)  # "none" would lay it out again before each file
    for axes in figure.axes:
        box = axes.get_position()
        axes.set_position((*_rounded(box.p0), *_rounded(box.size)))
    for text in figure.texts:
        text.set_position(_rounded(text.get_position()))


def _rounded(pair: Sequence[float]) -> tuple[float, float]:
    return round(float(pair[0]), 4), round(float(pair[1]), 4)


def shorten_label(text: str, max_length: int) -> str:
    """Shorten ``text`` to at most ``max_length`` characters, between two words if possible."""
    if len(text) <= max_length:
        return text
    words, space, _ = text[:max_length].rpartition(" ")
    return f"{words}…" if space and words else truncate_label(text, max_length)


def truncate_label(text: str, max_length: int) -> str:
    """Truncate ``text`` with an ellipsis to at most ``max_length`` characters."""
    return text if len(text) <= max_length else text[: max_length - 1].rstrip() + "…"
