"""The parts of a check's name, which is one string in the API, in JSON and in options."""

from __future__ import annotations

from typing import NamedTuple


class CheckName(NamedTuple):
    """The name of one result of a check, such as ``progress`` or ``always[bank:no_overdraft]``.

    Attributes:
        id: The check's key in the registry, or the path of a user's check function.
        subject: What tells several results of the check apart: the path of a predicate, a
            detector, a rumor or a workload. None if the check has only one result.
    """

    id: str
    subject: str | None = None

    @classmethod
    def parse(cls, name: str) -> CheckName:
        """Parse the output of `str`. Split at the first bracket: only a subject can contain one."""
        check, bracket, rest = name.partition("[")
        return cls(check, rest.removesuffix("]") if bracket else None)

    def __str__(self) -> str:
        return self.id if self.subject is None else f"{self.id}[{self.subject}]"

    @property
    def function(self) -> str:
        """The subject without its module, if it is the path of a predicate; otherwise ""."""
        return (self.subject or "").partition(":")[2]

    def without_module(self) -> str:
        """Return the name with only the function of a predicate, as in ``always[no_overdraft]``."""
        return str(self._replace(subject=self.function) if self.function else self)
