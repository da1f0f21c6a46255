"""Says how a command can give a check its input.

A command is a program that a node starts from a command line. It emits no observations. Instead,
its parameter ``watch`` maps keys such as ``role`` and ``term`` to the program's variables.
"""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from splitbrain.scenarios.process.client_settings import CLIENT
from splitbrain.sim.programs.command.keys import CommandKeys, runs_in_process
from splitbrain.sim.programs.command.watch import GUIDE, ROLES_EXAMPLE

if TYPE_CHECKING:
    from splitbrain.scenarios.model import Scenario
    from splitbrain.scenarios.runs.result import RunResult


def lacks_watch_keys(scenario: Scenario, keys: Sequence[str]) -> bool:
    """Return whether the scenario has commands, and they lack one of these keys of ``watch``."""
    protocols = [kind.protocol for kind in scenario.kinds if kind.protocol.name == "command"]
    if not protocols:
        return False
    given = set(scenario.kinds.watched)
    if any(protocol.logged_roles for protocol in protocols):
        given.add("role")
    return not given.issuperset(keys)


def command_needs(run: RunResult, keys: Sequence[str]) -> str:
    """Say what would supply these keys of ``watch``. Return "" unless the servers are commands.

    Empty ``keys`` mean that no key of ``watch`` can supply the check's input.
    """
    kinds = [kind for kind in run.scenario.kinds if kind.protocol.name != CLIENT]
    if not kinds or not all(issubclass(kind.protocol.cls, CommandKeys) for kind in kinds):
        return ""
    if not keys and any(kind.protocol.name != "command" for kind in kinds):
        return ""  # a driver can emit observations
    processes = {node: run.cluster.nodes[node].process for kind in kinds for node in kind.nodes}
    # Only the variables of a Python script that runs inside the simulator can be read.
    script_nodes = tuple(node for node, process in processes.items() if runs_in_process(process))
    if not script_nodes:
        if tuple(keys) == ("role",):
            return f"the parameter `{ROLES_EXAMPLE}`, with patterns for the lines of its log"
        return (
            "a check of what clients see, such as `linearizable`, or `eventual-leader` with "
            "`roles`: a traced command shows no variables"
        )
    if not keys:
        return "an invariant that reads `app` instead: a command cannot emit this check's input"
    given = processes[script_nodes[0]].command_watch
    example = _suggest_watch(run, script_nodes, keys, given)
    return f"a parameter that names its variables, such as `watch: {example}` ({GUIDE})"


def _suggest_watch(
    run: RunResult, script_nodes: tuple[str, ...], keys: Sequence[str], given: Mapping[str, str]
) -> str:
    """Write a value for ``watch`` in YAML, with a guess for each key that is not ``given``."""
    # The browser can import this module, but not the code that hosts scripts.
    from splitbrain.sim.programs.python.scripts.suggestions import VariableHistory

    history = run.cluster.get_or_create_shared_state(VariableHistory)
    entries = []
    for key in keys:
        guesses = list(history.suggest(script_nodes, key))
        best_guess = guesses[0] if guesses else "EXPRESSION"
        expression = given.get(key, best_guess)
        is_dotted_name = expression.replace(".", "").isidentifier()
        if not is_dotted_name:
            expression = json.dumps(expression)
        entries.append(f"{key}: {expression}")
    return "{" + ", ".join(entries) + "}"
