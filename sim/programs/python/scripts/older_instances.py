"""Notices that a node runs several servers, of which ``watch`` reads only the newest.

A script that starts its whole cluster in one process gives every node a cluster of its own. Each of
those has a leader, so a violation says nothing about the program. A discarded instance is harmless,
and differs from a second server in that its watched values no longer change.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator
from enum import Enum
from itertools import islice
from types import CodeType
from typing import Any

from splitbrain._runtime.error_attribution import is_external_stop
from splitbrain.sim.programs.host.host import Host
from splitbrain.sim.programs.python.scripts.interpreter import interpreter_of
from splitbrain.sim.units import format_duration

_MAX_INSTANCES = 16  # of one class, which bounds the cost if it has thousands


def _has_constant_arguments(call: ast.Call) -> bool:
    return not call.keywords and all(isinstance(one, ast.Constant) for one in call.args)


def _attribute_chains(node: ast.AST) -> Iterator[tuple[str, ast.expr]]:
    """Yield (root name, chain) for each longest chain, such as ``Node.state['term']``."""
    root = node
    while True:
        if isinstance(root, ast.Attribute) or (
            isinstance(root, ast.Subscript) and isinstance(root.slice, ast.Constant)
        ):
            root = root.value
        elif isinstance(root, ast.Call) and _has_constant_arguments(root):
            root = root.func
        else:
            break
    if isinstance(root, ast.Name) and isinstance(node, ast.expr) and root is not node:
        yield root.id, node
        return
    for child in ast.iter_child_nodes(node):
        # In `Node.table.get(key)`, the value to follow is the table, and not its method.
        is_method = isinstance(node, ast.Call) and child is node.func
        yield from _attribute_chains(
            child.value if is_method and isinstance(child, ast.Attribute) else child
        )


def _summarize(value: Any) -> object:
    """Return something that changes with a value, but keeps none of the program's objects alive."""
    if isinstance(value, Enum):
        return value.name
    if value is None or isinstance(value, str | int):
        return value
    size = len(value) if hasattr(value, "__len__") else None
    return type(value).__name__, size


class OlderInstances:
    """Follows the watched values of all but the newest instance of each watched class."""

    def __init__(self, host: Host, expressions: Iterable[str]) -> None:
        interpreter = interpreter_of(host)
        assert interpreter is not None
        self._host, self._live = host, interpreter.instances.live
        self._chains: dict[str, tuple[str, CodeType]] = {}  # the class and the code, by text
        for text in expressions:
            for name, chain in _attribute_chains(ast.parse(text.strip(), mode="eval")):
                code = compile(ast.Expression(chain), "<watch>", "eval")
                self._chains[ast.unparse(chain)] = name, code
        # Maps (chain, id of an instance's weak reference) to (that reference, the last value). The
        # reference is stored so that its id cannot be reused.
        self._values: dict[tuple[str, int], tuple[object, object]] = {}

    def sample(self) -> None:
        """Withdraw the run's violations if an older instance has changed since the last call."""
        usage, before, self._values = self._host.app_usage, self._values, {}
        for text, (name, code) in self._chains.items():
            live = self._live.get(name, {})
            if len(live) < 2 or usage.why_ambiguous:
                continue
            for reference in list(islice(reversed(live.values()), 1, _MAX_INSTANCES)):
                try:
                    value = self._evaluate(code, {name: reference()})
                except (Exception, SystemExit) as error:  # it may still be in its constructor
                    if is_external_stop(error):
                        raise
                    continue
                key = text, id(reference)
                self._values[key] = reference, value
                if key in before and before[key][1] != value:
                    usage.why_ambiguous = usage.why_ambiguous or self._describe(name, text)

    def _evaluate(self, code: CodeType, scope: dict[str, object]) -> object:
        host, threads = self._host, self._host.threads
        # Clear the context and the current thread, so that the program's methods cannot be
        # preempted, block, print or send.
        before = host.ctx, threads.current, threads.budget
        host.ctx = threads.current = None
        try:
            return host.observe_app(lambda _: _summarize(eval(code, scope)))
        finally:
            host.ctx, threads.current, threads.budget = before

    def _describe(self, name: str, text: str) -> str:
        node, now = self._host.node.id, format_duration(self._host.cluster.now)
        return (
            f"{node} runs several instances of {name}: an older one changed `{text}` at {now}, "
            "but `watch` reads only the newest. Start one server on each node: pass the script "
            f"its id, as with `{{index}}`, or write a launcher that creates one {name} "
            "(docs/test-your-raft.md)"
        )
