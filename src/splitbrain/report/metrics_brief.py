"""Format a run's metrics in short: one line for each family, or one row for each detector."""

from __future__ import annotations

import textwrap
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from splitbrain._runtime.text import pluralize, truncate
from splitbrain.report.metrics import flatten_values
from splitbrain.report.number_format import NOTHING, duration, percent
from splitbrain.report.sanitize import one_line
from splitbrain.report.table import columns

_WIDTH = 100
_Found = Mapping[str, Any]


def brief_metric_lines(result: Mapping[str, Any]) -> Iterator[str]:
    """Yield the short form of each metric family in ``result``, which is `RunResult.to_json`."""
    skipped = result.get("skipped_metrics", {})
    for family, found in result["metrics"].items():
        if found and family in ("qos", "qos-over-seeds"):
            yield from _detector_table(found, result.get("verdict") == "violated")
        elif found or family not in skipped:
            yield truncate(one_line(_line(family, found)), _WIDTH)
        if family == "maelstrom":
            yield from (f"warning: {one_line(text)}" for text in found.get("warnings", ()))
        if family in skipped:  # wrapped, because the end says how to fix it
            why = f"{family}: {'incomplete' if found else 'not measured'}; expected "
            yield from textwrap.wrap(
                one_line(why + skipped[family]), _WIDTH, subsequent_indent="  "
            )


def _line(family: str, found: Any) -> str:
    if found and family in _LINES:
        return _LINES[family](found)
    if found == {}:
        return f"{family}: {_EMPTY.get(family, 'nothing to measure in this run')}"
    values = (
        f"{name.removesuffix('_us').replace('_', ' ')} {shown}".strip()
        for name, shown in flatten_values("", found)
    )
    return f"{family}: {', '.join(values)}"


def _straggler(metric: Mapping[str, Any]) -> str:
    """Name the rank that the others wait for, if its own wait is clearly the shortest."""
    if (rank := metric.get("waits_least")) is None:
        return ""
    wait_us = metric["ranks"][rank]["wait_us"]
    is_clear = wait_us < 0.9 * metric["mean_us"]
    return f"; {rank} arrives last and waits only {duration(wait_us)}" if is_clear else ""


def _detector_table(found: _Found, is_violated: bool) -> Iterator[str]:
    seeds = max(one.get("seeds", 1) for one in found.values())
    first = "detector" if seeds == 1 else f"detector ({seeds} seeds)"
    if seeds == 1 and is_violated:  # the timeline above it ends at the violation
        first = "detector (whole run)"
    rows = [(first, "detects a crash in", "false suspicions", "mean length")]
    for name, one in found.items():
        lasts = duration(one["t_m"] and one["t_m"]["value"])
        lasts = f"≥ {lasts} ({one['unfinished']:,} unfinished)" if one["unfinished"] else lasts
        rows.append((one_line(name), _detection(one), f"{one['mistakes']:,}", lasts))
    return (line.removeprefix("  ") for line in columns(rows, wrap=False))


def _detection(summary: _Found) -> str:
    t_d, missed = summary["t_d"], summary["undetected"]
    if t_d is None:
        return f"never ({missed:,} missed)" if missed else NOTHING
    mean, low, high = (duration(t_d[key]) for key in ("value", "smallest", "largest"))
    text = mean if low == high else f"{mean} ({low} to {high})"
    return f"{text}, {missed:,} missed" if missed else text


def _pairs(found: _Found) -> str:
    pairs = [(one["mistakes"], f"{d} {pair}") for d in found for pair, one in found[d].items()]
    most, worst = max(pairs, key=lambda pair: pair[0], default=(0, ""))
    wrong = sum(mistakes > 0 for mistakes, _ in pairs)
    text = f"false suspicions in {wrong:,} of {pluralize(len(pairs), 'monitored pair')}"
    return f"{text}, most in {worst} ({most:,})" if most > 0 else text


def _false_suspicions(found: _Found) -> str:
    times, worst = sum(one["times"] for one in found.values()), next(iter(found))
    total = f"{pluralize(times, 'false suspicion')} by {pluralize(len(found), 'node')}"
    return f"{total}, most by {worst} ({found[worst]['times']:,})"


def _gossip(found: _Found) -> str:
    worst = max(found.values(), key=lambda one: (one["residue"], one["t_last"]))
    reached = f"{round(worst['n'] * (1 - worst['residue'])):,} of {pluralize(worst['n'], 'node')}"
    subject = "the rumor" if len(found) == 1 else f"the worst of {len(found):,} rumors"
    text = f"{subject} reached {reached} in {duration(worst['t_last'])}"
    if (live := worst.get("live_nodes", worst["n"])) < worst["n"]:
        text += f" ({round(live * (1 - worst['live_residue'])):,} of {live:,} live)"
    traffic, total = worst["traffic"], worst.get("total_traffic")
    if traffic:
        text += f", in {traffic:.1f} messages per node"
        return text + (f" ({total:.1f} in all)" if total and total != traffic else "")
    return text + (f"; {total:.1f} messages per node in all" if total else "")


def _operations(found: _Found) -> str:
    total = sum(found[kind] for kind in ("ok", "fail", "info", "open"))
    text = f"{found['ok']:,} of {pluralize(total, 'operation')} succeeded"
    if found["ok"] > 0:
        text += f" (median {duration(found['latency_us']['p50'])})"
    if found["open"] > 0:
        text += f", {found['open']:,} unfinished"
    outage_us = found["unavailable"]["total_us"]
    if not outage_us:
        return text
    return f"{text}; unavailable for {duration(outage_us)}{_idle_part(found['unavailable'])}"


def _idle_part(outages: _Found) -> str:
    """Say, as a suffix, how much of the outages no client observed, if that is a tenth or more."""
    idle_us = outages.get("idle_us", 0)  # release 0.6 did not store it
    is_notable = 10 * idle_us >= outages["total_us"]
    return f", with no request pending for {duration(idle_us)} of that" if is_notable else ""


def _elections(found: _Found) -> str:
    none_us, several_us = (found[key]["total_us"] for key in ("leaderless", "several_leaders"))
    leaders = pluralize(found["elected"], "leader")
    text = f"{leaders} elected; no leader for {duration(none_us)} in all"
    if all(one["ended"] for one in found["leaderships"]):
        text += ", and none at the end"
    return f"{text}; several at once for {duration(several_us)}" if several_us else text


def describe_transactions(found: _Found) -> str:
    """Summarize the metric ``in-doubt``."""
    outcomes = {key: found.get(key, 0) for key in ("committed", "aborted", "split")}
    outcomes["undecided"] = found["transactions"] - sum(outcomes.values())
    text = ", ".join(f"{number:,} {outcome}" for outcome, number in outcomes.items() if number)
    doubt = f"in doubt for at most {duration(found['longest_us'])}"
    if found["still"]:
        doubt = f"{found['still']:,} still in doubt, the longest ≥ {duration(found['still_us'])}"
        if found["longest_us"] > found["still_us"]:
            doubt += f"; an earlier doubt lasted {duration(found['longest_us'])}"
    return f"transactions: {text}; {doubt if found['doubts'] else 'none in doubt'}"


def _broadcasts(found: _Found) -> str:
    broadcasts = pluralize(found["broadcasts"], "broadcast")
    text = f"{found['to_all']:,} of {broadcasts} reached every live node"
    if found["to_all"] > 0:
        text += f", in at most {duration(found['to_all_us']['max'])}"
    return f"{text}; {found['messages_each']} messages each" if found["broadcasts"] else text


def _decisions(found: _Found) -> str:
    text = f"{pluralize(found['learned_by'], 'node')} learned the decision"
    if found["learned_by"] > 0:
        text += f", the last at {duration(found['last_us'])}"
    return text


def _freshness(found: _Found) -> str:
    operations = pluralize(found["operations"], "operation")
    text = f"{percent(found['refused'])} of {operations} rejected or unanswered"
    if found["reads"] > 0:
        text += f"; {percent(found['stale'])} of {pluralize(found['reads'], 'read')} stale"
    return text


def _critical_sections(found: _Found) -> str:
    text = f"the critical section was entered {pluralize(found['entries'], 'time')}"
    if found["entries"] > 0:
        text += f", with {found['messages_per_entry']} messages per entry"
    return text


def _clocks(found: _Found) -> str:
    events = pluralize(found["events"], "event")
    text = f"{events}; {percent(found['concurrent'])} of pairs are concurrent"
    if found["ahead_us"]:
        text += f"; hybrid clocks ran up to {duration(found['ahead_us'])} ahead"
    return text


def _collectives(found: _Found) -> str:
    completed = pluralize(found["completed"], "all-reduce")
    text = f"{completed} completed, with a mean wait of {duration(found['mean_us'])}"
    text += _straggler(found)
    if unfinished := found.get("unfinished"):
        text += f"; {pluralize(unfinished, 'wait')} unfinished"
    return text


_EMPTY = {
    **dict.fromkeys(("qos", "qos-over-seeds", "qos-pairs"), "no detector was running"),
    "false-suspicions": "none",
    "gossip": "no rumor was published",
    "elections": "no leader was ever elected",
    "in-doubt": "no transaction began",
    "training": "expected exactly one node that reports the job's phases",
    "maelstrom": "the run has no Maelstrom workload",
}
_LINES: Mapping[str, Callable[[_Found], str]] = {
    "qos-pairs": _pairs,
    "false-suspicions": _false_suspicions,
    "gossip": _gossip,
    "operations": _operations,
    "elections": _elections,
    "in-doubt": describe_transactions,
    "broadcasts": _broadcasts,
    "bandwidth": lambda m: (
        f"a node sends {m['bytes_per_node_s']:,.0f} bytes/s in {m['messages_per_node_s']:,.1f} "
        f"messages/s on average, and the busiest {m['max_bytes_per_node_s']:,.0f} bytes/s"
    ),
    "goodput": lambda m: (
        f"{m['ok_per_s']:,.1f} of {m['offered_per_s']:,.1f} operations per second succeeded, "
        f"{m['final_ok_per_s']:,.1f} in the last quarter"
    ),
    "decisions": _decisions,
    "freshness": _freshness,
    "critical-sections": _critical_sections,
    "clocks": _clocks,
    "collectives": _collectives,
    "training": lambda m: (
        f"training was productive for {percent(m['goodput'])} of the time, with "
        + pluralize(m["interruptions"], "interruption")
    ),
    "maelstrom": lambda m: (
        f"{m['stats']['ok_count']:,} of {pluralize(m['stats']['count'], 'operation')} succeeded"
        + f"; {m['msgs_per_op']['servers'] or 0:.2f} messages between servers per operation"
    ),
}
