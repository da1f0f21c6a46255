"""Says how a command can give a check its input."""

from __future__ import annotations

import json
from collections.abc import Sequence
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
    given = {*scenario.kinds.watched, *("role" for one in protocols if one.logged_roles)}
    return bool(protocols) and not given.issuperset(keys)


def command_needs(run: RunResult, keys: Sequence[str]) -> str:
    """Say what would supply these keys of ``watch``. Return "" unless the servers are commands."""
    kinds = [kind for kind in run.scenario.kinds if kind.protocol.name != CLIENT]
    if not kinds or not all(issubclass(kind.protocol.cls, CommandKeys) for kind in kinds):
        return ""
    if not keys and any(kind.protocol.name != "command" for kind in kinds):
        return ""  # a driver can emit observations
    processes = {node: run.cluster.nodes[node].process for kind in kinds for node in kind.nodes}
    scripts = tuple(node for node, process in processes.items() if runs_in_process(process))
    if not scripts:
        if tuple(keys) == ("role",):
            return f"the parameter `{ROLES_EXAMPLE}`, with patterns for the lines of its log"
        return (
            "a check of what clients see, such as `linearizable`, or `eventual-leader` with "
            "`roles`: a traced command shows no variables"
        )
    if not keys:
        return "an invariant that reads `app` instead: a command cannot emit this check's input"
    # The browser can import this module, but not the host.
    from splitbrain.sim.programs.python.scripts.suggestions import VariableHistory

    history = run.cluster.get_or_create_shared_state(VariableHistory)
    entries, given = [], processes[scripts[0]].command_watch
    for key in keys:
        guesses = [*history.suggest(scripts, key), "EXPRESSION"]
        text = given.get(key, guesses[0])
        is_name = text.replace(".", "").isidentifier()
        entries.append(f"{key}: {text if is_name else json.dumps(text)}")
    return (
        f"a parameter that names its variables, such as `watch: {{{', '.join(entries)}}}` ({GUIDE})"
    )
