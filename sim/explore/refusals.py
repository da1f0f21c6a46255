"""What the model checker raises when a predicate reads something that its states lack."""

from __future__ import annotations

from splitbrain.protocols.api import ProtocolError


class NotInModel(ProtocolError):
    """A predicate has read something that only the state of a simulated run has.

    Attributes:
        property_name: The predicate's property, if the search may go on without it.
    """

    property_name = ""

    @classmethod
    def of_reading(cls, what: str) -> NotInModel:
        """Create the error for a predicate that has read ``what``."""
        return cls(
            f"an invariant reads {what}, which the model checker does not have; check this "
            "invariant in a simulated run or a campaign"
        )


class Untracked(BaseException):
    """A predicate has read something that states have only on demand, since it multiplies them.

    The search then starts again, with states that have it. This is no ``Exception``, so that a
    predicate's own ``except`` cannot turn it into an answer.
    """


class UntrackedCalls(Untracked):
    """A predicate has read ``state.operations``."""


class UntrackedMemory(Untracked):
    """The predicate of ``property_name`` has read ``state.memory``."""

    property_name = ""
