"""Reads the annotations and signatures of the user's code.

Suppose that a module imports ``Sequence`` under ``if TYPE_CHECKING:``. Python evaluates an
annotation only on demand, so ``items: Sequence[int]`` is legal, but reading it raises NameError. To
draw an operation's arguments we need the real type. So we run the statement that defines the name,
and lend the result to the module while the annotation is evaluated. It is taken away again,
because a handler that uses the name must fail here as it would on a real node.
"""

from __future__ import annotations

import ast
import inspect
import traceback
from annotationlib import Format, get_annotations
from collections.abc import Callable, Mapping
from types import ModuleType
from typing import Any, NewType, TypeAliasType, TypeVar, get_args, get_origin, get_type_hints

from splitbrain.protocols.deferred_names import checker_definition, statements_of


class Unavailable(type):
    """The class of a type that only a type checker can import, such as one from a stub."""

    def __getitem__(cls, arguments: object) -> Unavailable:
        return cls

    def __getattr__(cls, name: str) -> Unavailable:
        if name.startswith("_"):  # `typing` probes for such attributes
            raise AttributeError(name)
        return Unavailable(f"{cls.__name__}.{name}", (), {})


def own_annotations(owner: Any) -> dict[str, Any]:
    """Return the annotations of a function, or in a class's body, without requiring any name."""
    return get_annotations(owner, format=Format.FORWARDREF)


def signature_of(function: Callable[..., Any]) -> inspect.Signature:
    """Return a function's signature, without requiring the names in its annotations."""
    return inspect.signature(function, annotation_format=Format.FORWARDREF)


def type_hints(
    owner: Any, namespace: Mapping[str, Any] | None = None, *, include_extras: bool = False
) -> dict[str, Any]:
    """Evaluate the annotations of a function, or of a class and its bases.

    Args:
        owner: What has the annotations.
        namespace: Further names that they may use.
        include_extras: Whether to keep `Annotated`.

    Raises:
        NameError: If a name is not defined even for type checkers.
    """

    def read() -> dict[str, Any]:
        names = None if namespace is None else {**vars(inspect.getmodule(owner)), **namespace}
        return get_type_hints(owner, names, include_extras=include_extras)

    return _evaluate(read, *getattr(owner, "__mro__", (owner,)))


def expanded(annotation: Any) -> Any:
    """Return what an alias, a `NewType` or a type parameter's default stands for, or else None."""
    origin = get_origin(annotation) or annotation
    if isinstance(origin, NewType):
        return origin.__supertype__
    if isinstance(origin, TypeAliasType):
        return substitute(_evaluate(lambda: origin.__value__, origin), type_arguments(annotation))
    if isinstance(origin, TypeVar) and origin.has_default():
        return _evaluate(lambda: origin.__default__)
    return None


def allowed_types(variable: TypeVar) -> tuple[Any, ...]:
    """Return the constraints of a type parameter, or else its bound."""
    return _evaluate(lambda: variable.__constraints__ or (variable.__bound__ or Any,))


def type_arguments(generic: Any) -> dict[Any, Any]:
    """Return the type of each parameter of an alias or a class: the given one, or its default."""
    variables = getattr(get_origin(generic) or generic, "__parameters__", ())
    arguments = dict(zip(variables, get_args(generic), strict=False))
    for variable in variables[len(arguments) :]:
        if (default := expanded(variable)) is not None:
            arguments[variable] = substitute(default, arguments)  # as in `[K, V = K]`
    return arguments


def substitute(hint: Any, arguments: Mapping[Any, Any]) -> Any:
    """Replace the type parameters in a hint by their `type_arguments`."""
    if isinstance(hint, TypeVar):
        return arguments.get(hint, hint)
    if variables := get_origin(hint) and getattr(hint, "__parameters__", ()):
        return hint[tuple(arguments.get(one, one) for one in variables)]
    return hint


def _evaluate[T](read: Callable[[], T], *owners: object) -> T:
    """Call ``read``, and lend the modules of ``owners`` the names that they lack at run time."""
    lent: list[tuple[ModuleType, str]] = []
    try:
        while True:
            try:
                return read()
            except NameError as error:
                name, count = error.name or "", len(lent)
                for module in _modules_lacking(error, owners):
                    if name not in vars(module) and (found := _checker_value(module, name)):
                        (vars(module)[name],) = found
                        lent.append((module, name))
                if len(lent) == count:
                    raise
    finally:
        for module, name in lent:
            del vars(module)[name]


def _modules_lacking(error: NameError, owners: tuple[object, ...]) -> list[ModuleType]:
    """Return the modules that may have written the annotation which raised an error."""
    *_, (frame, _) = traceback.walk_tb(error.__traceback__)
    # An annotation in quotes is not evaluated in a frame of its module.
    modules = map(inspect.getmodule, (frame, *owners))
    return [module for module in modules if module and module.__name__ != "builtins"]


def _checker_value(module: ModuleType, name: str) -> tuple[object, ...]:
    """Return what a name means to a type checker, in a tuple that is empty if it means nothing."""
    if (statements := statements_of(module)) is None:  # as in a notebook
        return (Unavailable(name, (), {}),)
    if (definition := checker_definition(statements, name)) is None:
        return ()
    if isinstance(definition, ast.ClassDef):  # no value can be an instance of it
        return (Unavailable(name, (), {}),)
    code = compile(ast.Module([definition], []), module.__name__, "exec", dont_inherit=True)
    defined: dict[str, object] = {}
    try:
        _evaluate(lambda: exec(code, vars(module), defined), module)
        return (defined[name],)
    except Exception:  # it may name a stub, or a package that only developers install
        return (Unavailable(name, (), {}),)
