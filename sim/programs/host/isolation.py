"""What a host needs to keep its Python code apart from other hosts and from the real machine.

``python.isolation`` implements it, so that this package does not depend on that one.
"""

from __future__ import annotations

from typing import Any, Protocol

from splitbrain.sim.cluster import Cluster
from splitbrain.sim.programs.host.running import BaseHost


class HostGlobals(Protocol):
    """One incarnation's values of the global variables."""

    originals: list[Any]
    """The variables' values outside the host. Empty unless the host's values are installed."""

    def install_host_values(self) -> None:
        """Put the host's values in place."""

    def restore_originals(self) -> None:
        """Put the originals back."""

    def discard_host_values(self) -> None:
        """Restore the originals and drop the host's values."""


class Isolation(Protocol):
    """The library patches and the copies of global variables in one run."""

    def begin_run(self) -> None:
        """Apply the patches."""

    def library_warnings(self) -> list[str]:
        """Name the libraries in use that could not be patched in full."""

    def end_run(self) -> None:
        """Revert the patches, unless another run is open."""

    def variables_of(self, process: Any) -> object:
        """Return the global variables of which each incarnation of ``process`` needs a copy."""

    def new_globals(self, host: BaseHost) -> HostGlobals:
        """Create a host's values of its machine's ``variables``."""

    def report_shared_values(self, cluster: Cluster, unmodelled: dict[str, None]) -> None:
        """Report the objects that hosts have shared because they could not be copied."""
