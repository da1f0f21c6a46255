"""Reads the option ``except`` of ``replicated-log``, which leaves out rules of standard Raft."""

from __future__ import annotations

from splitbrain.sim.check.replicated_log.quorums import QUORUMS_INTERSECT
from splitbrain.sim.check.replicated_log.rule_names import current_rule_name
from splitbrain.sim.check.replicated_log.watcher import RULES
from splitbrain.sim.validation import FieldError, did_you_mean

_EXPECTED = "the name of a rule of standard Raft, as a report prints it (docs/checkers.md)"
_BY_NAME = {rule.name: rule for rule in RULES if rule.source}


def parse_excepted(value: object) -> tuple[str, ...]:
    """Return the names of the rules in a list, or of a single rule.

    Raises:
        FieldError: If a name is unknown, or that of an invariant which is always checked.
    """
    given = value if isinstance(value, list | tuple) else [value]
    return tuple(dict.fromkeys(map(_parse_name, given)))


def _parse_name(given: object) -> str:
    if not isinstance(given, str):
        raise FieldError(given, _EXPECTED)
    # A report follows the name with its source, and few keyboards have "≤".
    name = current_rule_name(given.partition(" (")[0].replace("<=", "≤"))
    rule = _BY_NAME.get(name)
    if rule is not None and not rule.is_guarantee:
        return name
    if rule is not None:
        hint = "this is a guarantee, which every variant of Raft must keep"
    elif name == QUORUMS_INTERSECT.name:
        hint = "this replaces an excepted majority rule, and cannot be excepted itself"
    elif name == "all":
        hint = "name each rule that your variant breaks, because the others still find bugs"
    else:
        hint = did_you_mean(name, [one.name for one in _BY_NAME.values() if not one.is_guarantee])
    raise FieldError(given, _EXPECTED, hint=hint)
