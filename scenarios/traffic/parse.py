"""Parse the ``traffic`` section of a scenario."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import fields as fields_of
from fractions import Fraction
from functools import partial
from typing import Any, TypeGuard

from splitbrain.protocols.clients.policy import Backoff, ClientOptions
from splitbrain.protocols.clients.retry_budget import BudgetedOptions, RetryBudget
from splitbrain.protocols.machines import Machine
from splitbrain.protocols.values import NodeId
from splitbrain.scenarios.process.class_loading import hints_of
from splitbrain.scenarios.process.machines import (
    INITIAL_MACHINES,
    fits_bundled_model,
    is_bundled,
    machine_name,
    supports,
)
from splitbrain.scenarios.process.parameter_types import parse_as
from splitbrain.scenarios.traffic.client_nodes import NodeTraffic, with_defaults
from splitbrain.scenarios.traffic.generators import (
    COMMAND_GENERATORS,
    AnnotationGenerator,
    Commands,
    KeyDistribution,
    UniformKeys,
    Zipf,
    by_name,
)
from splitbrain.scenarios.traffic.maelstrom.spec import MaelstromTraffic, request_parsers, workloads
from splitbrain.scenarios.traffic.spec import COMMANDS, Burst, ScriptedCall, Traffic, count_clients
from splitbrain.sim.links.latency_syntax import parse_latency
from splitbrain.sim.units import parse_duration, parse_positive_duration, parse_probability
from splitbrain.sim.validation import (
    FieldError,
    Fields,
    parse_each,
    parse_flag,
    parse_integer,
    require_list,
    unknown_name_error,
)

# -- single values --------------------------------------------------------------------------------

# The factor that converts a rate per unit to a rate per second.
_PER: Mapping[str, Fraction] = {
    "ms": Fraction(1_000),
    "s": Fraction(1),
    "m": Fraction(1, 60),
    "h": Fraction(1, 3_600),
}
_RATE = re.compile(r"\s*([0-9]{1,9}(?:\.[0-9]{1,9})?)\s*/\s*(ms|s|m|h)\s*")


def parse_rate(value: object) -> Fraction:
    """Parse a positive rate such as "50/s" or "30/m" into calls per second, or raise FieldError."""
    match = _RATE.fullmatch(value) if isinstance(value, str) else None
    rate = Fraction(match[1]) * _PER[match[2]] if match is not None else Fraction()
    if rate:
        return rate
    number = isinstance(value, (int, float)) and not isinstance(value, bool)
    hint = f'add a unit: "{value}/s"' if number else ""
    raise FieldError(value, 'a rate per ms, s, m or h, above 0, such as "50/s"', hint=hint)


def _one_of(known: Iterable[str], what: str) -> Callable[[object], Any]:
    def parse(value: object) -> Any:
        if not isinstance(value, str) or value not in known:
            raise unknown_name_error(value, known, what)
        return value

    return parse


def parse_distribution(value: object) -> KeyDistribution:
    """Parse a key distribution ("uniform", "zipf" or {zipf: exponent}), or raise FieldError."""
    if isinstance(value, Mapping):
        fields = Fields(value, ("zipf",), "a distribution")
        distribution = fields.read_required("zipf", _parse_zipf, "an exponent such as 1.2")
        fields.raise_errors()
        return distribution
    by_name: Mapping[object, KeyDistribution] = {"uniform": UniformKeys(), "zipf": Zipf()}
    if isinstance(value, str):
        if value in by_name:
            return by_name[value]
        raise unknown_name_error(value, ("uniform", "zipf"), "a distribution")
    raise FieldError(value, "uniform, zipf or {zipf: exponent} such as {zipf: 1.2}")


def _parse_zipf(value: object) -> KeyDistribution:
    if isinstance(value, (int, float)) and not isinstance(value, bool):
        return Zipf(value)
    raise FieldError(value, "an exponent above 0 and at most 10, such as 1.2")


def _suffixes(value: object) -> tuple[str, ...]:
    suffixes = require_list(value, "[_ms, _s]")
    if not all(isinstance(one, str) and one for one in suffixes):
        raise FieldError(value, "a list of the endings of arguments' names, such as [_ms, _s]")
    return tuple(map(str, suffixes))


def _mix(value: object) -> tuple[tuple[str, float], ...]:
    if not isinstance(value, Mapping) or not value:
        raise FieldError(value, "a mapping of shares such as {get: 50%, put: 50%}")
    fields = Fields(value, tuple(value), "a mix")
    shares = [(str(word), fields.read_or_record_error(word, parse_probability)) for word in value]
    fields.raise_errors()
    return tuple(shares)


# -- scripted calls -------------------------------------------------------------------------------
# calls:
#   - {at: 1.2s, client: c1, put: [k1, v1]}
#   - {at: 1.3s, client: c2, server: leader, get: k1}
# Shrinking converts generated traffic to this form and keeps only the necessary calls.


def parse_calls(value: object, commands: Mapping[str, type] = COMMANDS) -> tuple[ScriptedCall, ...]:
    """Parse a list of scripted client calls, or raise FieldErrors with all validation errors."""
    parsers = {word: partial(_command, cls) for word, cls in commands.items()}
    return _parse_calls(parsers, value, keys=("at", "client", "server"))


_CommandParsers = Mapping[str, Callable[[object], Any]]


def _parse_calls(
    commands: _CommandParsers,
    value: object,
    client: Callable[[object], NodeId] | None = None,
    keys: tuple[str, ...] = ("at", "client"),
) -> tuple[ScriptedCall, ...]:
    if not isinstance(value, (list, tuple)):
        raise FieldError(value, "a list of calls such as {at: 1s, client: c1, put: [k1, v1]}")
    return parse_each(value, partial(_parse_call, commands, client or _client, keys))


def _parse_call(
    commands: _CommandParsers,
    parse_client: Callable[[object], NodeId],
    keys: tuple[str, ...],
    line: object,
) -> ScriptedCall:
    if not isinstance(line, Mapping):
        raise FieldError(line, "a call such as {at: 1s, client: c1, put: [k1, v1]}")
    words = [str(key) for key in line if key not in keys]
    if len(words) != 1:
        hint = "an entry with `invoke` belongs in the list `workload`" if "invoke" in words else ""
        if "node" in words and "server" in keys and not hint:
            hint = "write `server` for `node`"
        raise FieldError(words, f"one command in a call: {', '.join(commands)}", hint=hint)
    (word,) = words
    if word not in commands:
        raise unknown_name_error(word, commands, "a command", (word,))
    fields = Fields(line, (*keys, word), "a call")
    at_us = fields.read_required("at", parse_duration, 'a time such as "1s"')
    client = fields.read_required("client", parse_client, "a client such as c1")
    command = fields.read_or_record_error(word, commands[word])
    server = fields.read_optional("server", _server, None)
    fields.raise_errors()
    return ScriptedCall(at_us, client, command, server)


def is_client_name(value: object) -> TypeGuard[NodeId]:
    """Return whether a value is one of c1, c2, …"""
    return isinstance(value, str) and bool(re.fullmatch("c[1-9][0-9]{0,3}", value))


def _client(value: object) -> NodeId:
    if is_client_name(value):
        return value
    raise FieldError(value, "a client: c1, c2, …")


def _server(value: object) -> str:
    if isinstance(value, str) and value:
        return value
    raise FieldError(value, "a server or a role, such as n1 or leader")


def _command(cls: type, value: object) -> Any:
    """Build a command of class ``cls`` from a list of arguments or a single argument."""
    names = [field.name for field in fields_of(cls)]
    given = value if isinstance(value, (list, tuple)) else [value]
    if len(given) > len(names):
        raise FieldError(value, f"at most {len(names)} arguments: [{', '.join(names)}]")
    given = parse_each([*zip(names, given, strict=False)], lambda pair: _argument(cls, *pair))
    try:
        return cls(*given)
    except TypeError:
        raise FieldError(value, f"the arguments [{', '.join(names)}]") from None


def _argument(cls: type, name: str, value: object) -> object:
    if cls not in COMMANDS.values():
        duration = name.endswith("_us") and isinstance(value, str)
        return parse_as(hints_of(cls)[name], value, duration=duration)
    if not isinstance(value, (str, int, type(None))):
        hint = f'put it in quotes: "{value}"' if isinstance(value, float) else ""
        raise FieldError(value, "a string, a whole number or null", hint=hint)
    return value


# -- traffic --------------------------------------------------------------------------------------

Keys = Mapping[str, tuple[str, Callable[[object], Any]]]
"""Maps each YAML key to the corresponding option name and its parser."""


def _options(value: object, keys: Keys, what: str, make: Callable[..., Any]) -> Any:
    """Parse a mapping of options and return ``make(**options)``; raise FieldError if invalid."""
    if what == "a client" and isinstance(value, int):
        allowed = f"a mapping with the keys {', '.join(keys)}"
        raise FieldError(
            value, allowed, hint=f"to set the number of clients, write clients: {value}"
        )
    fields = Fields(value, keys, what)
    given = _parse_present(fields, keys)
    fields.raise_errors()
    try:
        return make(**given)
    except ValueError as error:
        raise FieldError(value, f"consistent options: {error}") from None


def _parse_present(fields: Fields, keys: Keys) -> dict[str, Any]:
    return {
        name: fields.read_or_record_error(key, read)
        for key, (name, read) in keys.items()
        if key in fields.value
    }


def _without(
    keys: Keys, omitted: tuple[str, ...]
) -> dict[str, tuple[str, Callable[[object], Any]]]:
    return {key: option for key, option in keys.items() if key not in omitted}


def _retry_budget(value: object) -> Any:
    if value == "unlimited":
        return None
    if not isinstance(value, Mapping):
        return RetryBudget(parse_probability(value))
    keys: Keys = {"ratio": ("ratio", parse_probability), "burst": ("burst", _COUNT)}
    return _options(value, keys, "a retry budget", RetryBudget)


def _client_options(retry_budget: RetryBudget | None = None, **options: Any) -> ClientOptions:
    if retry_budget is None:
        return ClientOptions(**options)
    return BudgetedOptions(retry_budget=retry_budget, **options)


def _idle_period(value: object) -> tuple[int, int]:
    return _read_period(Fields(value, ("from", "until"), "an idle period"))


def _bursts(value: object) -> tuple[Burst, ...]:
    if not isinstance(value, list | tuple):
        raise FieldError(value, "a list such as [{from: 2s, until: 5s, think: 10ms}]")
    return parse_each(value, _burst)


def _burst(value: object) -> Burst:
    fields = Fields(value, ("from", "until", "think"), "a burst")
    think_us = fields.read_required("think", parse_duration, 'a duration such as "10ms"')
    return Burst(*_read_period(fields), think_us)


def _read_period(fields: Fields) -> tuple[int, int]:
    from_us = fields.read_required("from", parse_duration, 'a time such as "2s"')
    until_us = fields.read_required("until", parse_duration, 'a time such as "5s"')
    fields.raise_errors()
    if until_us <= from_us:
        raise FieldError(fields.value["until"], "a time after `from`", path=("until",))
    return from_us, until_us


_COUNT = partial(parse_integer, minimum=1)
_BACKOFF: Keys = {
    "base": ("base_us", parse_duration),
    "factor": ("factor", _COUNT),
    "cap": ("cap_us", parse_duration),
    "jitter": ("jitter", parse_probability),
}
_CLIENT: Keys = {
    "timeout": ("timeout_us", parse_duration),
    "deadline": ("deadline_us", lambda value: None if value is None else parse_duration(value)),
    "backoff": ("backoff", partial(_options, keys=_BACKOFF, what="a backoff", make=Backoff)),
    "attempts": ("attempts_max", _COUNT),
    "retry-budget": ("retry_budget", _retry_budget),
    "hedge": ("hedge_us", parse_duration),
    "queue": ("queue_limit", parse_integer),
    "queue-time": ("queue_us", parse_duration),
    "network-duplicates": ("network_duplicates", parse_flag),
}
_KEYS: Keys = {
    "clients": ("clients", _COUNT),
    "loop": ("loop", _one_of(("closed", "open"), "a loop")),
    "think": ("think", parse_latency),
    "rate": ("rate", parse_rate),
    "arrivals": ("arrivals", _one_of(("poisson", "even"), "arrivals")),
    "operations": ("operations", parse_integer),
    "machine": ("machine", INITIAL_MACHINES.parse),
    "workload": ("workload", COMMAND_GENERATORS.parse),
    "keys": ("keys", _COUNT),
    "distribution": ("distribution", parse_distribution),
    "mix": ("mix", _mix),
    "unique": ("unique", parse_flag),
    "unusual": ("unusual", parse_probability),
    "time_units": ("time_units", _suffixes),
    "balance": ("balance", parse_integer),
    "amount": ("amount", _COUNT),
    "from": ("from_us", parse_duration),
    "until": ("until_us", lambda value: None if value is None else parse_duration(value)),
    "client": ("options", partial(_options, keys=_CLIENT, what="a client", make=_client_options)),
    "pinned": ("pinned", parse_flag),
    "idle": ("idle", _idle_period),
    "bursts": ("bursts", _bursts),
    "calls": ("calls", parse_calls),
    "also": ("also", parse_calls),
}
MAELSTROM_KEYS: Keys = {
    "maelstrom": ("maelstrom", lambda name: _one_of(workloads(), "a Maelstrom workload")(name)),
    **{key: _KEYS[key] for key in ("clients", "rate", "keys", "from", "until", "calls", "also")},
    "timeout": ("timeout_us", parse_positive_duration),
    "max_txn_length": ("max_txn_length", partial(_COUNT, maximum=10_000)),
    "max_writes_per_key": ("max_writes_per_key", _COUNT),
    "msg_ids": ("msg_ids", _one_of(("per-client", "global"), "a way to number requests")),
    "empty_polls": ("empty_polls", parse_flag),
}
TRAFFIC_KEYS = tuple(_KEYS)
"""The valid keys of a scenario's ``traffic`` section."""
_COMMAND_SOURCE = ("machine", "workload")
# key -> (another key, the value that it must have for the first key to apply)
_ONLY_WITH = {
    **dict.fromkeys(("rate", "arrivals"), ("loop", "open")),
    **dict.fromkeys(("think", "bursts"), ("loop", "closed")),
    "unique": ("machine", "kv"),
    **dict.fromkeys(("balance", "amount"), ("machine", "bank")),
}
# Each of those other keys -> (its default, its known values)
_CHOICES: Mapping[str, tuple[str, tuple[str, ...]]] = {
    "loop": ("closed", ("closed", "open")),
    "machine": ("kv", tuple(COMMAND_GENERATORS)),
}


def parse_traffic(value: object, own: Machine | None = None) -> Traffic:
    """Parse a scenario's ``traffic`` section. Omitted keys take the defaults of `Traffic`.

    Example::

        {clients: 5, loop: closed, think: 10ms, machine: kv, keys: 10, distribution: zipf,
         mix: {get: 50%, put: 50%}, unique: true, operations: 100, from: 1s, until: 20s,
         client: {timeout: 100ms, deadline: 2s, hedge: 50ms, attempts: 5, queue: 100,
                  queue-time: 1s, network-duplicates: false,
                  backoff: {base: 10ms, factor: 2, cap: 1s, jitter: 50%}}}

    Scripted ``calls`` replace the loop, while those under ``also`` run alongside it. An open loop
    takes ``rate`` and ``arrivals``; the bank machine takes ``balance`` and ``amount``. ``deadline``
    may be null. ``own`` is the servers' own machine, which is the default of ``machine``.

    Raises:
        FieldErrors: With all validation errors.
    """
    if isinstance(value, Traffic):
        return value
    if isinstance(value, Mapping) and "maelstrom" in value:
        return _parse_maelstrom(value)
    fields = Fields(value, _KEYS, "traffic", {"client": _CLIENT})
    given = _command_source(fields, own)
    keys = _without(_KEYS, _COMMAND_SOURCE)
    if not fields.errors:
        commands = {**COMMANDS, **by_name(Commands(**given).commands)}
        keys |= {key: (key, partial(parse_calls, commands=commands)) for key in ("calls", "also")}
    given |= _parse_present(fields, keys)
    fields.errors += _inapplicable_keys({"machine": given.get("machine", "kv"), **fields.value})
    if given.get("unusual") and not fields.errors and not _draws_from_annotations(given):
        allowed = "unusual only with a machine of your own, and without `workload`"
        fields.errors.append(FieldError(fields.value["unusual"], allowed, path=("unusual",)))
    return fields.build_or_raise_errors(lambda: Traffic(**_with_implied_clients(given)))


def _draws_from_annotations(given: Mapping[str, Any]) -> bool:
    source = {key: given[key] for key in (*_COMMAND_SOURCE, "initial") if key in given}
    return Commands(**source).caller is AnnotationGenerator


def _with_implied_clients(given: dict[str, Any]) -> dict[str, Any]:
    return {"clients": count_clients(given.get("calls", ())) or 1, **given}


def parse_node_traffic(value: object, callers: tuple[NodeId, ...]) -> Traffic:
    """Parse the traffic that the nodes ``callers`` of ``protocol: client`` perform."""
    # `nodes` gives their number, and they never retry.
    keys = _without(_KEYS, ("clients", "balance", "amount"))
    timeout = {"timeout": _CLIENT["timeout"]}
    keys["client"] = "options", partial(_options, keys=timeout, what="options", make=ClientOptions)
    value = with_defaults(value) if isinstance(value, Mapping) else value
    fields = Fields(value, keys, "the traffic of `protocol: client`", {"client": timeout})
    given = _command_source(fields, None)
    fields.raise_errors()
    classes = by_name(Commands(**given).commands)
    commands = {word: partial(_command, cls) for word, cls in classes.items()}
    scripted = partial(_parse_calls, commands, client=_one_of(callers, "a client"))
    keys |= {key: (key, scripted) for key in ("calls", "also")}
    given |= _parse_present(fields, _without(keys, _COMMAND_SOURCE))
    fields.errors += _inapplicable_keys({"machine": given.get("machine", "kv"), **fields.value})
    return fields.build_or_raise_errors(lambda: NodeTraffic(callers=callers, **given))


def _parse_maelstrom(value: Mapping[object, object]) -> Traffic:
    fields = Fields(value, MAELSTROM_KEYS, "Maelstrom traffic")
    workload = fields.read_or_record_error(*MAELSTROM_KEYS["maelstrom"])
    fields.raise_errors()
    scripted = partial(_parse_calls, request_parsers(workload))
    keys: Keys = {**MAELSTROM_KEYS, "calls": ("calls", scripted), "also": ("also", scripted)}
    given = _parse_present(fields, keys)
    return fields.build_or_raise_errors(lambda: MaelstromTraffic(**_with_implied_clients(given)))


def _command_source(fields: Fields, own: Machine | None) -> dict[str, Any]:
    """Parse ``machine`` and ``workload``. The machine defaults to the workload's, then ``own``."""
    given = _parse_present(fields, {key: _KEYS[key] for key in _COMMAND_SOURCE})
    if "machine" in given:
        return given
    if given.get("workload") and (name := COMMAND_GENERATORS[given["workload"]].machine):
        given["machine"] = fields.read_or_record_error(
            "workload", lambda _: INITIAL_MACHINES.parse(name)
        )
    elif own is not None and own.commands and not _extends_kv(own):
        given |= {"machine": machine_name(own), "initial": None if is_bundled(own) else own}
    return given


def _extends_kv(machine: Machine) -> bool:
    """Return whether the default traffic and its model suit ``machine``."""
    return supports(machine, INITIAL_MACHINES["kv"]) and fits_bundled_model(machine, "kv")


def _inapplicable_keys(value: Mapping[object, object]) -> Iterator[FieldError]:
    """Yield an error for each ``traffic`` key that the other settings make meaningless.

    Examples are ``rate`` for closed-loop clients, and ``balance`` for a workload other than bank.
    """
    for key, (other, needed) in _ONLY_WITH.items():
        usual, words = _CHOICES[other]
        given = value.get(other, usual)
        if key in value and given in words and given != needed:
            yield FieldError(value[key], f"{key} only with {other}: {needed}", path=(key,))
