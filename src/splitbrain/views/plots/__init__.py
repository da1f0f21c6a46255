"""Plots of runs and sweeps, legible in greyscale print and for colour-blind readers.

``plot_run(run, "suspicion", "figure.svg")`` accepts a run result, a run folder or a trace file.
Output is byte-for-byte reproducible for a given matplotlib version. Matplotlib is installed by the
``plot`` extra and imported lazily.

`registry` lists the plot kinds, each of which has its own module. They share `single_run_results`
(input data), `swimlanes` (rows of bars on a time axis) and `style`. If the user names no kind,
`fitted_plots` chooses the panels, and `stored_plots` chooses the files of a run's folder.

Each of the first eight faults gets a row of text, which names the nodes that a role or a random
choice selected. For link faults and ``slow`` faults only ``result.json`` records those nodes, so a
plot of a bare trace lacks them.

A crash map comes from `splitbrain.search.crash_map.crash_map`, and a tuning from
`splitbrain.tuning.recommendation.tune`, as in ``tune(Deployment(read_recording(path)), "etcd",
Goal(1))``.
"""

from __future__ import annotations

from splitbrain.views.plots.errors import MissingExtra, PlotError
from splitbrain.views.plots.registry import KINDS, plot_run
from splitbrain.views.plots.single_run_results import RunView, view
from splitbrain.views.plots.sweep_figure import plot_sweep

__all__ = ["KINDS", "MissingExtra", "PlotError", "RunView", "plot_run", "plot_sweep", "view"]
