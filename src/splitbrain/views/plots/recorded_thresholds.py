"""The former path of `splitbrain.views.detector_thresholds`."""

from splitbrain.views.detector_thresholds import recorded_thresholds as recorded_thresholds
