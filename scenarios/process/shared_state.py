"""Finds out whether nodes communicate through a global variable.

Suppose that the replicas of a store keep their data in one global dict. They are then trivially
linearizable, and the checks say nothing about the protocol. But a global that a run changes may
also be a log or a cache, which does no harm, and the code does not show which it is.

So we simulate the seed twice more, from the values that the variables had before the first run. In
one run all nodes share them. In the other each process has its own copy, and loses it in a crash,
as on real machines. If the two runs differ, one process has used what another one wrote.

A process's copy of a `functools.cache` starts empty. An object that cannot be copied, such as a
generator, allows no such experiment, so a change to one rules out a pass.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from types import FunctionType, ModuleType
from typing import TYPE_CHECKING, Any

from splitbrain._runtime.error_attribution import RunError
from splitbrain._runtime.introspection.methods import names_used
from splitbrain.protocols.deferred_names import global_value
from splitbrain.protocols.step import dispatch, snapshot

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster

SHARED_STATE = "shared-state"
"""The rule by which such a run is inconclusive."""


class Variable:
    """A name in a module's globals, or an attribute of a class, a function or a closure's cell."""

    def __init__(self, owner: Any, name: str) -> None:
        self._owner, self._name = owner, name
        self.key = id(owner), name

    def read(self) -> object:
        """Return the value, or None if it has none."""
        if isinstance(self._owner, dict):
            return global_value(self._owner, self._name)
        if isinstance(self._owner, type):  # `getattr` would unwrap a static method
            return vars(self._owner).get(self._name)
        with suppress(AttributeError, ValueError):  # the latter is an empty cell
            return getattr(self._owner, self._name)
        return None

    def write(self, value: object) -> None:
        """Bind the name to another object."""
        if isinstance(self._owner, dict):
            self._owner[self._name] = value
        else:
            setattr(self._owner, self._name, value)


Values = Mapping[Variable, object]


@dataclass(frozen=True, slots=True)
class SharedState:
    """The globals through which processes may have communicated.

    Attributes:
        names: Those that processes mutate, and the caches that hold mutable results.
        uncopied: Those of the ``names`` of which a process cannot get its own copy.
        initial: The variables that may hold them, with their values before the first run.
        copy: Copies a list of such values.
    """

    names: list[str]
    uncopied: list[str]
    initial: Values
    copy: Callable[[list[object]], list[object]]


def variables_of(
    function: FunctionType, modules: Iterable[ModuleType], is_users: Callable[[str], bool]
) -> Iterator[Variable]:
    """Yield the variables that outlive a call.

    Args:
        function: The function.
        modules: Those that it imports itself.
        is_users: Selects the modules to look into.
    """
    names = names_used(function)
    namespaces = [function.__globals__, *(vars(one) for one in modules if is_users(one.__name__))]
    for namespace in namespaces:  # a worklist, for names such as `package.module.TABLE`
        for name in sorted(names & namespace.keys()):
            variable = Variable(namespace, name)
            value = variable.read()
            if not isinstance(value, ModuleType):
                yield variable
            elif is_users(value.__name__) and not any(vars(value) is one for one in namespaces):
                namespaces.append(vars(value))
    yield from (Variable(cell, "cell_contents") for cell in function.__closure__ or ())
    yield from (Variable(function, name) for name in ("__defaults__", "__kwdefaults__", "__dict__"))


def describe_sharing(state: SharedState, set_up: Callable[[], Cluster], until_us: int) -> str:
    """Return why a run says nothing because of its globals, or "" if they are harmless."""
    consequence = (
        "real nodes would neither share nor keep in a crash; use a volatile(…) or durable(…) field"
    )
    if state.uncopied:
        return (
            f"the nodes may pass data through {' or '.join(state.uncopied)}, which cannot be "
            f"copied for each node to test that, and which {consequence}"
        )
    if state.names and _depends_on_sharing(state, set_up, until_us):
        return f"the nodes pass data through {' or '.join(state.names)}, which {consequence}"
    return ""


def _depends_on_sharing(state: SharedState, set_up: Callable[[], Cluster], until_us: int) -> bool:
    """Return whether a run changes if no two processes share any variable."""

    def behaviour(*, is_shared: bool) -> list[object]:
        current = {variable: variable.read() for variable in state.initial}
        cluster = set_up()
        try:
            return _record_steps(cluster, until_us, state, is_shared=is_shared)
        finally:
            cluster.close()
            _assign(current)

    shared = behaviour(is_shared=True)
    # The last run rules out that they differ by chance, because the code uses `random`.
    return shared != behaviour(is_shared=False) and shared == behaviour(is_shared=True)


def _record_steps(
    cluster: Cluster, until_us: int, state: SharedState, *, is_shared: bool
) -> list[object]:
    """Simulate a cluster, and return its steps, its observations and its history."""
    initial = state.initial
    steps: list[object] = []
    values_by_owner: dict[int, Values] = {}
    processes = []  # keeps those that have crashed alive, so that their ids stay unique

    def take_step(process: Any, event: Any, context: Any) -> None:
        owner = 0 if is_shared else id(process)
        if owner not in values_by_owner:
            processes.append(process)
            copies = state.copy([*initial.values()])  # all at once, since two may be one object
            values_by_owner[owner] = dict(zip(initial, copies, strict=True))
        _assign(values_by_owner[owner])
        dispatch(process, event, context)
        values_by_owner[owner] = {variable: variable.read() for variable in initial}
        steps.append((cluster.now, event, snapshot(process)))

    for node in cluster.nodes:
        cluster.instrument_node(node).dispatch = take_step
    cluster.observers.append(lambda *observation: steps.append(observation))
    with suppress(RunError):  # the missing steps show it
        cluster.start()
        cluster.run_until(until_us)
    return [*steps, *(call.outcome for call in cluster.history)]


def _assign(values: Values) -> None:
    for variable, value in values.items():
        variable.write(value)
