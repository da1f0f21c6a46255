"""Where a plot is drawn, and its size, resolution, title and footer.

Like matplotlib's ``rc_context``, a `Canvas` applies to whatever is drawn within its context, so
the functions that draw each kind of plot need no parameters for it.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from functools import partial
from io import BytesIO
from numbers import Real
from typing import TYPE_CHECKING, Any

from splitbrain.views.plots.errors import PlotError

if TYPE_CHECKING:
    from matplotlib.axes import Axes
    from matplotlib.figure import Figure, SubFigure

BASE_FONT_SIZE = 9.0
"""The font size in points for which the plots' lengths are given. They scale with it."""
_MAX_PIXELS = 100_000_000


@dataclass(slots=True)
class Canvas:
    """The options of one plot, as `splitbrain.figure` describes them.

    Attributes:
        is_returned: Whether the caller gets the figure and not an image. A program may then depend
            on the number of axes and on their units.
        panels: The axes that the plot has drawn into.
    """

    size: tuple[float, float] | None = None
    dpi: float | None = None
    title: str | bool | None = None
    footer: str | bool | None = None
    ax: Axes | None = None
    fig: Figure | SubFigure | None = None
    is_returned: bool = False
    panels: list[Axes] = field(default_factory=list, init=False)

    def __post_init__(self) -> None:
        size: Any = (1, 1) if self.size is None else self.size
        pair = isinstance(size, tuple | list) and len(size) == 2
        if not pair or not all(_is_between(side, 1, 100) for side in size):
            raise PlotError(f"size: expected a width and a height of 1 to 100 inches, got {size!r}")
        if self.dpi is not None and not _is_between(self.dpi, 30, 2400):
            raise PlotError(f"dpi: expected a number from 30 to 2400, got {self.dpi!r}")
        if self.ax is not None and self.fig is not None:
            raise PlotError("got both ax and fig; pass only one of them")
        if self.is_borrowed and (self.size or self.dpi):
            raise PlotError("size and dpi apply to a new figure; with ax or fig, set them on yours")

    @property
    def is_borrowed(self) -> bool:
        """Whether the plot is drawn into a figure of the caller's."""
        return self.ax is not None or self.fig is not None

    def is_formula(self, text: str) -> bool:
        """Return whether ``text`` is drawn as mathematics. All other text is drawn as written.

        That is only a title or footer which a program gave for a figure, as it would to matplotlib,
        and which matplotlib can parse.
        """
        return self.is_returned and text in (self.title, self.footer) and _is_valid_math(text)

    @contextmanager
    def applied(self) -> Iterator[None]:
        """Draw on this canvas within the context."""
        token = _CURRENT.set(self)
        try:
            yield
        finally:
            _CURRENT.reset(token)

    def subplots(
        self, size: tuple[float, float], heights: Sequence[float], columns: int, *, share: bool
    ) -> tuple[Figure, list[Axes]]:
        """Return the root figure and a grid of panels. ``size`` is the plot's own, in inches."""
        count = len(heights) * columns
        if self.ax is None:
            parent = self.new_figure(size) if self.fig is None else self.fig
            ratios = {"height_ratios": list(heights)}
            grid = parent.subplots(
                len(heights), columns, sharex=share, squeeze=False, gridspec_kw=ratios
            )
            self.panels = list(grid.flat)
        elif count == 1:
            self.panels = [self.ax]
        else:
            raise PlotError(
                f"this plot has {count} panels, but ax holds one; pass a figure or one of its "
                "subfigures as fig=, or for a campaign or sweep select a single metric"
            )
        root: Any = self.panels[0].figure
        return root.figure, self.panels  # a subfigure's `figure` is the root

    def new_figure(self, size: tuple[float, float]) -> Figure:
        """Create an empty figure. ``size`` is the plot's own, in inches."""
        from matplotlib.figure import Figure

        own = (size[0] * font_scale(), size[1] * font_scale())
        inches = self.size or customized("figure.figsize") or own
        figure = Figure(figsize=inches, dpi=self.dpi, layout="constrained")
        if figure.bbox.width * figure.bbox.height > _MAX_PIXELS:
            raise PlotError(
                f"the image would have {figure.bbox.width:,.0f} by {figure.bbox.height:,.0f} "
                f"pixels, limit {_MAX_PIXELS:,} in all; lower the size or the dpi"
            )
        # A notebook shows figures only after pyplot has made one, unless they render themselves.
        vars(figure)["_repr_png_"] = partial(_render_png, figure)
        return figure

    def choose_text(self, option: str | bool | None, usual: str) -> str:
        """Return the title or footer to show. The caller's own figure gets none by default."""
        if isinstance(option, str):
            return option
        return usual if option or (option is None and not self.is_borrowed) else ""


_CURRENT: ContextVar[Canvas] = ContextVar("canvas")


def _is_valid_math(text: str) -> bool:
    from matplotlib.cbook import is_math_text
    from matplotlib.mathtext import MathTextParser

    formulas = [line for line in text.split("\n") if is_math_text(line)]
    try:
        for formula in formulas:
            MathTextParser("path").parse(formula)
    except ValueError:
        return False
    return bool(formulas)


def _render_png(figure: Figure) -> bytes:
    image = BytesIO()
    figure.savefig(image, format="png")
    return image.getvalue()


def current_canvas() -> Canvas:
    """Return the canvas in effect, or a default one."""
    return _CURRENT.get(None) or Canvas()


def customized(setting: str) -> Any:
    """Return the value of an rcParam, or None if it is matplotlib's default."""
    import matplotlib

    key: Any = setting
    value = matplotlib.rcParams[key]
    return None if value == matplotlib.rcParamsDefault[key] else value


def font_scale() -> float:
    """Return the ratio of the current font size to `BASE_FONT_SIZE`."""
    import matplotlib

    return float(matplotlib.rcParams["font.size"]) / BASE_FONT_SIZE


def ink() -> Any:
    """Return the colour of text, which neutral marks share so that they show in a dark style."""
    return customized("text.color") or "#000000"


def paper() -> Any:
    """Return the background colour of a panel."""
    return customized("axes.facecolor") or "white"


def _is_between(value: Any, low: float, high: float) -> bool:
    return isinstance(value, Real) and low <= float(value) <= high
