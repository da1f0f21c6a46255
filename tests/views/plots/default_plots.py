"""Draws a run's default plot as ``splitbrain run`` does, and reads what it shows."""

from __future__ import annotations

import pickle

from splitbrain.views.plots.single_run_results import view
from splitbrain.views.plots.stored_plots import choose_plots
from splitbrain.views.plots.style import plot_style


def default_figure(run, kind=None):
    """Return the first stored plot, or that of some kind, as the painting process gets it."""
    plots = pickle.loads(pickle.dumps(choose_plots(view(run))))
    with plot_style():
        return plots.figure(kind or plots.kinds[0])


def all_texts(figure):
    from matplotlib.text import Text

    return [text.get_text() for text in figure.findobj(Text)]


def row_labels(axes):
    return [label.get_text() for label in axes.get_yticklabels()]


def line_named(axes, label):
    (line,) = (one for one in axes.lines if one.get_label() == label)
    return line
