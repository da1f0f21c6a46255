"""The steps that migrate a scenario, in the order in which they apply."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, NamedTuple

from splitbrain.scenarios.migrations.client_links import (
    write_out_client_link,
    write_out_ending_loss,
)
from splitbrain.scenarios.migrations.default_load import write_out_missing_load
from splitbrain.scenarios.migrations.fault_defaults import (
    write_out_fault_options,
    write_out_nemesis_kinds,
)
from splitbrain.scenarios.migrations.fixed_durations import write_out_durations
from splitbrain.scenarios.migrations.former_calm import write_out_calm_endings
from splitbrain.scenarios.migrations.former_meanings import write_out_meanings
from splitbrain.scenarios.migrations.live_view import write_out_live_view
from splitbrain.scenarios.migrations.loopback import write_out_spared_loopback
from splitbrain.scenarios.migrations.partial_sections import write_out_plain_keys
from splitbrain.scenarios.migrations.protocol_defaults import write_out_protocol_defaults
from splitbrain.scenarios.migrations.regions import write_out_regions
from splitbrain.scenarios.migrations.releases import Release
from splitbrain.scenarios.migrations.usual_commands import (
    write_out_time_units,
    write_out_usual_commands,
)


class Step(NamedTuple):
    """An edit of a scenario's unvalidated data, and the last release whose data needs it."""

    until: Release
    apply: Callable[[dict[str, Any]], None]


STEPS: tuple[Step, ...] = (
    # Oldest first, because a step expects the form that the earlier ones have produced.
    Step(until=(0, 5), apply=write_out_durations),
    Step(until=(1, 3), apply=write_out_missing_load),
    Step(until=(1, 3), apply=write_out_client_link),
    Step(until=(1, 3), apply=write_out_regions),
    Step(until=(1, 3), apply=write_out_ending_loss),
    Step(until=(1, 3), apply=write_out_fault_options),
    Step(until=(1, 3), apply=write_out_spared_loopback),
    Step(until=(1, 3), apply=write_out_nemesis_kinds),
    Step(until=(1, 3), apply=write_out_meanings),
    Step(until=(1, 3), apply=write_out_live_view),
    Step(until=(1, 3), apply=write_out_usual_commands),
    Step(until=(2, 0), apply=write_out_time_units),
    Step(until=(2, 0), apply=write_out_protocol_defaults),
    Step(until=(2, 0), apply=write_out_plain_keys),
    Step(until=(2, 0), apply=write_out_calm_endings),
)
