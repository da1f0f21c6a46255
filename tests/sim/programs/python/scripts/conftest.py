"""The temporary project whose scripts run as nodes."""

from tests.sim.programs.command.conftest import project  # noqa: F401
