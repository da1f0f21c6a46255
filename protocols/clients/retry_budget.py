"""Retry budgets: a token bucket that limits a client's retries to a share of its operations.

Claim: after n operations of one incarnation, a client has retried at most ``burst + ratio * n``
times because of timeouts or overload. Hedged requests count as retries. Leader redirects do not,
because they are not caused by load.

Source: Beyer et al., "Site Reliability Engineering" (2016), chapter 21, "Handling Overload".
"""

from __future__ import annotations

from dataclasses import dataclass

from splitbrain.protocols.api import Context, NodeId, on_timer, process, volatile
from splitbrain.protocols.clients.messages import OVERLOADED
from splitbrain.protocols.clients.policy import ClientOptions
from splitbrain.protocols.clients.session_client import TIMEOUT, SessionClient
from splitbrain.protocols.clients.timers import HedgeDue

_TOKEN = 1_000_000  # integer units, so that ten deposits of 10 % make exactly one token


@dataclass(frozen=True, slots=True)
class RetryBudget:
    """Each operation earns ``ratio`` retries. A client starts with the maximum, ``burst``."""

    ratio: float = 0.1
    burst: int = 1


@dataclass(frozen=True, slots=True)
class BudgetedOptions(ClientOptions):
    """Client options with a retry budget."""

    retry_budget: RetryBudget = RetryBudget()


@process
class BudgetedClient(SessionClient):
    """A session client that abandons an operation instead of exceeding its retry budget."""

    options: BudgetedOptions = BudgetedOptions()
    budget_spent: int = volatile(0)

    def send_request(self, ctx: Context, server: NodeId) -> None:
        """Earn credit for a first attempt, and pay for a retry that load has caused."""
        if not self.attempts:
            earned = round(self.options.retry_budget.ratio * _TOKEN)
            self.budget_spent = max(0, self.budget_spent - earned)
        elif self.reason in (TIMEOUT, OVERLOADED) and not self.asked:  # a multicast pays once
            self.budget_spent += _TOKEN
        super().send_request(ctx, server)

    @on_timer(HedgeDue)
    def send_hedged_request(self, ctx: Context, t: HedgeDue) -> None:
        """Send a hedged request if there is a token for it."""
        if self._has_retry_token():
            before = self.attempts
            super().send_hedged_request(ctx, t)
            self.budget_spent += (self.attempts - before) * _TOKEN

    def _has_retry_token(self) -> bool:
        return self.budget_spent <= (self.options.retry_budget.burst - 1) * _TOKEN

    def is_out_of_attempts(self) -> bool:
        """Return whether the attempt limit or the budget forbids another request."""
        exhausted = not self._has_retry_token()
        return super().is_out_of_attempts() or (exhausted and self.reason in (TIMEOUT, OVERLOADED))
