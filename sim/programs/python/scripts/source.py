"""Compiles a command's modules, with preemption points and hooks on classes and assignments.

The hooks are built-in functions that `interpreter` defines. They register each new class, and keep
an assignment to a shared object, such as a library's module, from reaching other nodes.
"""

from __future__ import annotations

import ast
import warnings
from functools import lru_cache
from types import CodeType
from typing import Any, cast

from splitbrain.sim.programs.python.preemption import compile_preemptible

CLASS_HOOK = "__splitbrain_class__"
"""The built-in function that receives each new class, and returns the class to use."""
STORE_HOOK = "__splitbrain_store__"
"""Receives an object and the name of the attribute that is about to change; returns the object."""
SETTER_HOOK = "__splitbrain_setter__"
"""Receives the function that is called as ``setattr`` or ``delattr``; returns the one to call."""
RELEASE_HOOK = "__splitbrain_release__"
"""The built-in function that restores a class as it was written, before it is decorated."""


@lru_cache(maxsize=1024)
def compile_module(source: bytes, path: str, optimize: bool) -> CodeType:
    """Compile a module. ``optimize`` has the effect of ``python -O``."""
    # The result is cached, so a warning would appear only in the trace of a process's first run.
    with warnings.catch_warnings(action="ignore"):
        tree = ast.parse(source, path)
        if optimize:
            tree = _WithoutAssertions().visit(tree)
        _add_class_hooks(tree)
        _add_store_hooks(tree)
        return compile_preemptible(ast.fix_missing_locations(tree), path)


def _add_class_hooks(tree: ast.Module) -> None:
    """Pass the result of each class statement, and of calls that may make a class, to the hook."""

    def hook(place: ast.AST, name: str = CLASS_HOOK) -> ast.Name:
        return ast.copy_location(ast.Name(name, ast.Load()), place)

    classes = set()
    for node in list(ast.walk(tree)):
        if isinstance(node, ast.ClassDef):
            classes.add(node.name)
            first_line = node.decorator_list[0] if node.decorator_list else node
            node.decorator_list.insert(0, hook(first_line))  # the outermost decorator runs last
    for node in tree.body:
        match node:
            case ast.Assign(value=ast.Call(args=[ast.Constant(str()), _, *_]) as call):
                # This may be Entry = namedtuple("Entry", "term"). The hook ignores other values.
                node.value = ast.copy_location(ast.Call(hook(call), [call], []), call)
            case ast.Assign([ast.Name(name)], ast.Call(args=[ast.Name(given) as cls]) as call) if (
                name == given and name in classes
            ):  # Entry = decorator(Entry)
                call.args[0] = ast.copy_location(ast.Call(hook(cls, RELEASE_HOOK), [cls], []), cls)
                node.value = ast.copy_location(ast.Call(hook(call), [call], []), call)


def _add_store_hooks(tree: ast.Module) -> None:
    """Rewrite the target ``a.b`` as ``hook(a, "b").b``, so that Python still performs the store."""

    def hooked(hook: str, value: ast.expr, *more: ast.expr) -> ast.expr:
        return ast.copy_location(ast.Call(ast.Name(hook, ast.Load()), [value, *more], []), value)

    pending: list[tuple[ast.AST, ast.ClassDef | None]] = [(tree, None)]  # each with its class
    while pending:
        node, cls = pending.pop()
        for child in ast.iter_child_nodes(node):
            is_body = isinstance(node, ast.ClassDef) and isinstance(child, ast.stmt)
            pending.append((child, cast(ast.ClassDef, node) if is_body else cls))
        match node:
            case ast.Attribute(value=ast.Name("self")) if cls is not None and not cls.bases:
                # Skip the most frequent store, for speed. Only an enum member, a logger, a module
                # or a class can be shared, and the class of any of these has a base.
                pass
            case ast.Attribute(ctx=ast.Store() | ast.Del()):
                node.value = hooked(STORE_HOOK, node.value, ast.Constant(_mangle(node.attr, cls)))
            case ast.Call(func=ast.Name("setattr" | "delattr")):
                node.func = hooked(SETTER_HOOK, node.func)


def _mangle(name: str, cls: ast.ClassDef | None) -> str:
    """Mangle a private name as Python does: ``__term`` in class ``Raft`` is ``_Raft__term``."""
    prefix = "" if cls is None else cls.name.lstrip("_")
    is_private = name.startswith("__") and not name.endswith("__")
    return f"_{prefix}{name}" if prefix and is_private else name


class _WithoutAssertions(ast.NodeTransformer):
    def visit_Assert(self, node: ast.Assert) -> Any:
        return ast.copy_location(ast.Pass(), node)

    def visit_Name(self, node: ast.Name) -> Any:
        return ast.copy_location(ast.Constant(False), node) if node.id == "__debug__" else node
