"""Identifies the executables and files of a scenario's traced commands, without starting them."""

from __future__ import annotations

import glob
import os
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any

from splitbrain._user_warnings import warn_user
from splitbrain.protocols.spec import spec_of
from splitbrain.scenarios.process.command_scenarios import Raw, command_kinds, values_under
from splitbrain.sim.programs.command.keys import Launch
from splitbrain.sim.programs.command.python_entry import is_python_program
from splitbrain.sim.programs.program_files import file_sha256

EXECUTABLES = "executables"
"""The key under which a trace header, a run's result and a campaign describe the executables."""

_LAUNCH_KEYS = ("command", "directory", "env", "runtime", "files", "setup")
_ADMIN_KEYS = ("bootstrap", "run_at")
_KEYS = (*_LAUNCH_KEYS, *_ADMIN_KEYS)


def has_traced_commands(raw: Raw) -> bool:
    """Return whether some nodes run a command under ptrace."""
    return any(_traced_launches(raw))


def describe_executables(raw: Raw) -> dict[str, list[dict[str, Any]]]:
    """Return ``{EXECUTABLES: […]}`` with their hashes and environments, or {} without any."""
    by_name_and_hash: dict[tuple[str, str], dict[str, Any]] = {}
    for launch in _traced_launches(raw):
        from splitbrain.sim.programs.linux.tracer.executable import find_executable

        # Validation reports a missing executable if a node runs it.
        with suppress(ValueError, OSError):
            executable = find_executable(launch)
            name = launch.words[0]
            sha256 = file_sha256(executable.outside_path(executable.path))
            described = {
                "name": name,
                "path": executable.path,
                "sha256": sha256,
                "env": dict(executable.env),
            }
            by_name_and_hash.setdefault((name, sha256), described)
    return {EXECUTABLES: list(by_name_and_hash.values())} if by_name_and_hash else {}


def traced_command_digests(raw: Raw) -> Iterator[str]:
    """Yield a hash of each executable, and of each file that a command or ``files`` names."""
    for executable in describe_executables(raw).get(EXECUTABLES, ()):
        yield executable["sha256"]
    paths: list[str] = []
    for launch in _traced_launches(raw):
        for word in (*launch.words, *launch.files):
            paths += _matching_files(_in_directory(word), launch.directory)
    for path in dict.fromkeys(paths):
        with suppress(OSError):
            yield file_sha256(path)


def _in_directory(word: str) -> str:
    """Return the path in a word such as ``--config=a.conf``, relative to ``directory``."""
    from splitbrain.sim.programs.linux.tracer.executable import PROJECT

    path = word.rpartition("=")[2].removeprefix(f"{PROJECT}/")
    return "" if os.path.isabs(path) else path  # the node has its own /data, /tmp and /proc


def executable_changes(stored: Mapping[str, Any], current: Mapping[str, Any]) -> list[str]:
    """Describe how the executables of a stored run or campaign differ from the current ones."""
    executables = current.get(EXECUTABLES, ())
    changes = []
    with suppress(LookupError, TypeError, AttributeError):  # the stored file may have been edited
        for old in stored.get(EXECUTABLES, ()):
            same_name = [new for new in executables if new["name"] == old["name"]]
            same_hash = [new for new in same_name if new["sha256"] == old["sha256"]]
            if same_name and not same_hash:
                changes.append(
                    f"the executable {old['name']} has changed: it was {_identify(old)}, "
                    f"and is now {_identify(same_name[0])}"
                )
            elif same_hash:
                new_env = same_hash[0]["env"]
                if new_env != old["env"]:
                    differing = old["env"].items() ^ new_env.items()
                    names = ", ".join(sorted({name for name, _ in differing}))
                    changes.append(f"the environment of {old['name']} has changed: {names}")
    return changes


def warn_of_changed_executables(stored: Mapping[str, Any], raw: Raw) -> None:
    """Warn if a stored failure is about to be repeated with other executables."""
    for change in executable_changes(stored, describe_executables(raw)):
        warn_user(f"{change}. The stored failure may not recur")


def _identify(executable: Mapping[str, Any]) -> str:
    return f"{executable['path']} (SHA-256 {executable['sha256'][:12]})"


def _traced_launches(raw: Raw) -> Iterator[Launch]:
    """Yield each traced command and setup command, with its placeholders unexpanded.

    The ``files`` of these launches are the templates that they read.
    """
    for keys in _with_admin_commands(_parameter_sets(raw)):
        words = _words(keys.get("command"))
        directory = str(keys["directory"])
        if not words:
            continue
        if keys.get("runtime") != "ptrace" and is_python_program(words[0], directory):
            continue
        env = {name: str(value) for name, value in sorted((keys.get("env") or {}).items())}
        templates = dict.fromkeys(values_under(keys.get("files"), ("from",)), "")
        setup = keys.get("setup")
        setup_commands = setup if isinstance(setup, list | tuple) else [setup]
        for command in (words, *map(_words, setup_commands)):
            if not command:
                continue
            for name in _executable_names(command[0], directory):
                yield Launch((name, *command[1:]), directory, env, (), templates)


def _with_admin_commands(sets: Iterator[dict[str, Any]]) -> Iterator[dict[str, Any]]:
    """Yield each set of keys, and then a copy for each of its ``bootstrap`` and ``run_at``."""
    for keys in sets:
        yield keys
        timed = keys["run_at"] if isinstance(keys.get("run_at"), Mapping) else {}
        timed_commands = [timed[at] for at in sorted(timed, key=str)]
        for command in (keys.get("bootstrap"), *timed_commands):
            yield {**keys, "command": command, "files": None, "setup": None}


def _words(command: object) -> Sequence[str]:
    if isinstance(command, str):  # a placeholder may contain spaces and quotes
        # A word is in single quotes, in double quotes, or bare. The two other groups stay empty.
        matches = re.findall(r"'([^']*)'|\"([^\"]*)\"|(\S+)", command)
        return ["".join(groups) for groups in matches]
    return [str(word) for word in command] if isinstance(command, list | tuple) else []


def _executable_names(word: str, directory: str) -> list[str]:
    if "{" not in word:
        return [word]
    folders = [directory] if "/" in word else os.get_exec_path()
    return [path for folder in folders for path in _matching_files(word, folder)]


def _matching_files(word: str, directory: str) -> list[str]:
    """Return the files that a word with placeholders may name."""
    # Everything from the first placeholder to the last becomes one wildcard.
    pattern = re.sub(r"\{.*\}", "*", glob.escape(word))
    paths = [] if pattern == "*" else glob.glob(os.path.join(glob.escape(directory), pattern))
    return sorted(filter(os.path.isfile, paths))


def _parameter_sets(raw: Raw) -> Iterator[dict[str, Any]]:
    """Yield the keys of each kind of command, alone and with each override that may apply."""
    parameters = raw.get("parameters") or {}
    for kind in command_kinds(raw):
        cls = kind.protocol.cls
        params = spec_of(cls).params
        own = {
            **_keys_in(params),
            **_keys_in(parameters),
            **_keys_in(parameters.get(kind.name) or {}),
        }
        class_defaults = {key: getattr(cls, key, None) for key in _LAUNCH_KEYS}
        sections = [raw.get(key) for key in ("node_parameters", "faults", "draw")]
        overridden = [{**own, **override} for override in _overrides(sections)]
        for keys in (own, *overridden):
            # A driver's own `files` or `setup` may mean something else, and selects no runtime.
            if any(key in keys and key not in params for key in ("files", "setup")):
                keys = {"runtime": "ptrace", **keys}
            # Its own `bootstrap` is likely to be an address.
            keys = {
                key: value
                for key, value in keys.items()
                if not (key in _ADMIN_KEYS and key in params)
            }
            yield {**class_defaults, **keys}


def _keys_in(parameters: Mapping[str, Any]) -> dict[str, Any]:
    """Return those of `_KEYS` that are set, with or without the prefix ``command_``."""
    named = {name.removeprefix("command_"): value for name, value in parameters.items() if value}
    return {key: named[key] for key in _KEYS if key in named and named[key] != "auto"}


def _overrides(value: object) -> Iterator[dict[str, Any]]:
    """Yield the keys of commands at any depth. `draw` gives dotted paths and alternatives."""
    if isinstance(value, list | tuple):
        for item in value:
            yield from _overrides(item)
    elif isinstance(value, Mapping):
        keys = _keys_in({_last_key(path): item for path, item in value.items()})
        fixed: dict[str, Any] = {}
        alternatives: dict[str, Any] = {}
        for key, setting in keys.items():
            if isinstance(setting, Mapping) and "one_of" in setting:
                alternatives[key] = setting["one_of"]
            else:
                fixed[key] = setting
        if fixed:
            yield fixed
        for key, options in alternatives.items():
            for option in options:
                yield {**fixed, key: option}
        for path, item in value.items():
            if _last_key(path) not in _KEYS:
                yield from _overrides(item)


def _last_key(dotted_path: str) -> str:
    return dotted_path.rpartition(".")[2]
