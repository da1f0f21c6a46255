"""The base class of inner processes that make calls on behalf of their outer process."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from splitbrain.protocols.api import Context, ProtocolError, process, volatile
from splitbrain.protocols.client import Outcome
from splitbrain.protocols.step import InnerContext

Callback = Callable[[Context, Any, Outcome], None]
"""A method of the outer process that takes a context, the request and its outcome."""


@process
class Component:
    """An inner process that knows its own field, so its methods can take the outer context.

    Callbacks are stored by method name, which keeps the state immutable and hashable.
    """

    part: str = ""
    issued: int = volatile(0)
    """The number of calls in this incarnation."""

    def _embed_in(self, part: str) -> None:
        self.part = part

    def _build_inner_context(self, outer_ctx: Context) -> Context:
        if not self.part:
            raise self._not_embedded_error()
        return InnerContext(None, self.part, outer_ctx)

    def _require_inner_context(self, ctx: Context) -> InnerContext:
        if not isinstance(ctx, InnerContext):
            raise self._not_embedded_error()
        return ctx

    def _not_embedded_error(self) -> ProtocolError:
        name = type(self).__name__
        return ProtocolError(f"{name} must be an inner process: inner(lambda outer: {name}(…))")

    def _validated_callback_name(self, then: Callback | None) -> str:
        name, owner = getattr(then, "__name__", ""), getattr(then, "__self__", None)
        if then is None or (getattr(owner, self.part, None) is self and hasattr(owner, name)):
            return name
        raise ProtocolError(
            f"then={name or then!r}: expected a method of the process, such as then=self.done"
        )

    def _invoke_callback(self, ctx: Context, name: str, request: object, outcome: Outcome) -> None:
        if name:
            embedding = self._require_inner_context(ctx)
            getattr(embedding.outer, name)(embedding.outer_ctx, request, outcome)
