"""Compiles a command's modules, with preemption points and a hook on each class definition."""

from __future__ import annotations

import ast
import warnings
from functools import lru_cache
from types import CodeType
from typing import Any

from splitbrain.sim.programs.aio.threads.preemption import compile_preemptible

CLASS_HOOK = "__splitbrain_class__"
"""The built-in function that receives each new class, and returns the class to use."""


@lru_cache(maxsize=1024)
def compile_module(source: bytes, path: str, optimize: bool) -> CodeType:
    """Compile a module. ``optimize`` has the effect of ``python -O``."""
    # Only the first boot in a process compiles, so its warnings must not reach the trace.
    with warnings.catch_warnings(action="ignore"):
        tree = ast.parse(source, path)
        if optimize:
            tree = _WithoutAssertions().visit(tree)
        _add_class_hooks(tree)
        return compile_preemptible(ast.fix_missing_locations(tree), path)


def _add_class_hooks(tree: ast.Module) -> None:
    def hook(place: ast.AST) -> ast.Name:
        return ast.copy_location(ast.Name(CLASS_HOOK, ast.Load()), place)

    for node in list(ast.walk(tree)):
        if isinstance(node, ast.ClassDef):
            node.decorator_list.insert(0, hook([*node.decorator_list, node][0]))
    for node in tree.body:
        match node:
            case ast.Assign(value=ast.Call(args=[ast.Constant(str()), _, *_]) as call):
                # This may be Role = Enum("Role", "FOLLOWER LEADER"). The hook ignores other values.
                node.value = ast.copy_location(ast.Call(hook(call), [call], []), call)


class _WithoutAssertions(ast.NodeTransformer):
    def visit_Assert(self, node: ast.Assert) -> Any:
        return ast.copy_location(ast.Pass(), node)

    def visit_Name(self, node: ast.Name) -> Any:
        return ast.copy_location(ast.Constant(False), node) if node.id == "__debug__" else node
