"""A bank state machine: transfers between accounts must conserve the total balance.

This is Jepsen's "bank" workload. A transfer that is not applied or read atomically shows up as a
wrong total.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any, ClassVar, Self

from splitbrain.protocols.api import Map, operation
from splitbrain.protocols.machines.machine import Machine, raise_unknown_command, split_into_chunks


@operation
class Transfer:
    """Move ``amount`` from ``src`` to ``dst``. Returns whether the transfer happened.

    It is rejected for an unknown account, a negative amount or insufficient funds.
    """

    src: str
    dst: str
    amount: int


@operation
class Balance:
    """Read the balance of ``account``. Returns None for an unknown account."""

    account: str


@operation
class Total:
    """Read the sum of all balances."""


@dataclass(frozen=True, slots=True)
class Bank(Machine):
    """A state machine of non-negative account balances whose total is invariant.

    The Transfer and Balance commands take effectively constant time. The Total command adds up all
    balances each time, so that it reveals any money lost or created.
    """

    accounts: Map[str, int] = field(default_factory=Map)

    commands: ClassVar[tuple[type, ...]] = (Transfer, Balance, Total)
    reads: ClassVar[tuple[type, ...]] = (Balance, Total)

    @classmethod
    def with_equal_balances(cls, accounts: Iterable[str], each: int) -> Self:
        """Create a bank whose accounts all hold ``each``. Raise ValueError if that is negative."""
        if each < 0:
            raise ValueError(f"the initial balance must be at least 0, got {each}")
        return cls(Map((account, each) for account in accounts))

    def apply(self, command: Any, now_us: int = 0) -> tuple[Self, Any]:
        """Apply ``command`` and return the new bank and the result."""
        match command:
            case Transfer(src, dst, amount):
                return self._transfer(src, dst, amount)
            case Balance(account):
                return self, self.accounts.get(account)
            case Total():
                return self, sum(held for _, held in self.accounts.raw_items())
        raise_unknown_command(self, command)

    def _transfer(self, src: str, dst: str, amount: int) -> tuple[Self, bool]:
        held = self.accounts.get(src)
        if held is None or dst not in self.accounts or not 0 <= amount <= held:
            return self, False
        paid = self.accounts.set(src, held - amount)
        return type(self)(paid.set(dst, paid[dst] + amount)), True

    def parts(self, size: int) -> tuple[Any, ...]:
        """Split the sorted (account, balance) pairs into chunks of ``size``."""
        return split_into_chunks(self.accounts.items(), size) or ((),)

    @classmethod
    def from_parts(cls, parts: Iterable[Any]) -> Self:
        """Rebuild the bank from its snapshot chunks."""
        return cls(Map(pair for part in parts for pair in part))
