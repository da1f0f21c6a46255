"""The former path of `splitbrain.views.trace_observations`."""

from splitbrain.views.trace_observations import ObservationReader as ObservationReader
from splitbrain.views.trace_observations import TraceObservation as TraceObservation
from splitbrain.views.trace_observations import event_observations as event_observations
