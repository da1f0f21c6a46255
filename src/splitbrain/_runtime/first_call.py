"""Reports the first call of a function, and costs nothing afterwards.

Suppose that a user overrides ``install_snapshot``, and we want to know whether a run calls it. A
wrapper would slow every call, and a trace function every other function too, besides displacing a
debugger or coverage.py. So we replace the function's ``__code__`` by a *stub*, which reports the
call, puts the real code back and calls it. Handler tables, properties and ``super()`` all hold the
same function object, so they all reach the stub.

Only a function without `line_probes` needs this, such as one that has no source.
"""

from __future__ import annotations

import inspect
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from types import CodeType, FunctionType

from splitbrain._runtime.line_probes import without_probes

_SUSPENDS = inspect.CO_GENERATOR | inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR
# The stub must have as many free variables as the function has cells in its closure. It removes its
# own frame from a traceback, so that a failure reads the same in the first call as in any other.
_STUB_SOURCE = """
def enclosing({variables}):
    def stub(*arguments, **keywords):
        if False:
            ({variables})
        try:
            return "hook".fire()(*arguments, **keywords)
        except BaseException as error:
            error.with_traceback(error.__traceback__.tb_next)
            raise
    return stub
"""


def can_watch(function: FunctionType) -> bool:
    """Return whether the stub can stand in for a function, which it cannot for a generator."""
    return not function.__code__.co_flags & _SUSPENDS


def real_code(function: FunctionType) -> CodeType:
    """Return a function's own code, even while it is being watched."""
    code = function.__code__
    hook = _hook_in(code)
    return without_probes(function, code if hook is None else hook.code)


@contextmanager
def watch_first_call(function: FunctionType, called: set[FunctionType]) -> Iterator[None]:
    """Add ``function`` to ``called`` if it is called inside the block. Blocks may overlap."""
    hook = _hook_in(function.__code__) or _Hook(function)
    token = object()
    hook.waiting[token] = called
    function.__code__ = hook.stub
    try:
        yield
    finally:
        hook.waiting.pop(token, None)
        if not hook.waiting:
            hook.restore()


class _Hook:
    """The stub of one function, and the sets to which its next call adds it."""

    def __init__(self, function: FunctionType) -> None:
        self.function = function
        self.code = function.__code__
        self.waiting: dict[object, set[FunctionType]] = {}
        template = _compile_stub(len(self.code.co_freevars))
        constants = [self if one == "hook" else one for one in template.co_consts]
        # With the real code as a constant, a scan for the names that the function uses finds them.
        self.stub = template.replace(co_consts=(*constants, self.code))

    def fire(self) -> FunctionType:
        """Report a call, and return the function with its own code."""
        self.restore()
        for token in list(self.waiting):
            self.waiting.pop(token, set()).add(self.function)
        return self.function

    def restore(self) -> None:
        if self.function.__code__ is self.stub:  # otherwise a later hook has taken over
            self.function.__code__ = self.code


def _hook_in(code: CodeType) -> _Hook | None:
    return next((one for one in code.co_consts if isinstance(one, _Hook)), None)


@cache
def _compile_stub(cell_count: int) -> CodeType:
    variables = "".join(f"cell{number}, " for number in range(cell_count))
    namespace: dict[str, FunctionType] = {}
    # coverage.py does not look for the source of a file whose name is in angle brackets.
    exec(compile(_STUB_SOURCE.format(variables=variables), "<first call>", "exec"), namespace)
    stub: FunctionType = namespace["enclosing"](*range(cell_count))
    return stub.__code__
