"""Records whether the nodes of each of a user's classes ever leave their initial state.

Suppose that a shop sells nothing until it gets a certain code, and that no drawn call has it. Every
handler runs, and every invariant holds, but only of the state in which the nodes began.

The state is compared after each step, since a lock that is taken and released ends as it began.
The first change in a class ends that, so a class that does anything pays for a few steps only.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING

from splitbrain._runtime.first_call import real_code
from splitbrain._runtime.introspection.methods import function_of
from splitbrain._runtime.introspection.none_analysis import is_bundled
from splitbrain.protocols.process_state import field_names, snapshot
from splitbrain.scenarios.process.ignore_comments import is_definition_silenced
from splitbrain.sim.programs.lifecycle import ProgramNode

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster
    from splitbrain.sim.cluster.node import Node


class StateChanges:
    """A cluster's shared state, which is empty unless `watch` is called before the run starts.

    Attributes:
        has_changed: For each class of the user's that has state fields, whether a step changed one.
    """

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self.has_changed: dict[type, bool] = {}

    def watch(self) -> None:
        """Compare each node with its present state from now on."""
        for node in self._cluster.nodes.values():
            cls = type(node.process)
            is_own_process = not (is_bundled(cls) or issubclass(cls, ProgramNode))
            if is_own_process and field_names(node.process):
                self.has_changed[cls] = False
                node.watch = self._after_step_callback(node)

    def _after_step_callback(self, node: Node) -> Callable[[Node], None]:
        previous, cls, initial = node.watch, type(node.process), snapshot(node.process)
        has_changed = self.has_changed

        def after_step(node: Node) -> None:
            if previous is not None:
                previous(node)
            if has_changed[cls] or snapshot(node.process) != initial:
                has_changed[cls] = True
                if node.watch is after_step:  # otherwise a later callback calls this one
                    node.watch = previous

        return after_step


def may_stay_unchanged(cls: type) -> bool:
    """Return whether the ``class`` line of a class or of a base has ``# splitbrain: ignore``."""
    return any(_is_silenced(base) for base in cls.__mro__[:-1] if not is_bundled(base))


def _is_silenced(cls: type) -> bool:
    # Only its methods know the notebook cell that has defined a class.
    functions = filter(None, map(function_of, vars(cls).values()))
    codes = (real_code(one) for one in functions)
    files = [one.co_filename for one in codes if one.co_qualname.startswith(f"{cls.__qualname__}.")]
    with suppress(TypeError, OSError):
        file = files[0] if files else inspect.getfile(cls)
        first_line = vars(cls).get("__firstlineno__")
        return first_line is not None and is_definition_silenced(file, first_line)
    return False
