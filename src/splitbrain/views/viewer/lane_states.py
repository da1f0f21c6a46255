"""The former path of `splitbrain.views.lane_states`."""

from splitbrain.views.lane_states import lane_states as lane_states
