"""Format a run's metrics as tables: failure detectors, gossip, client operations, elections."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence, Sized
from itertools import islice
from typing import Any

from splitbrain.report.maelstrom import maelstrom_lines
from splitbrain.report.number_format import (
    NOTHING,
    count,
    duration,
    format_timestamp,
    interval_of,
    percent,
    probability,
)
from splitbrain.report.table import table

_MAX_PAIRS = 40
_MAX_ROWS = 20
_MAX_NAMES = 5


def metric_lines(metrics: Mapping[str, Any], max_lines: int | None = None) -> Iterator[str]:
    """Yield a table of at most ``threshold`` lines for each group of metrics, such as gossip.

    The limit does not apply to the elections and Maelstrom tables, nor to the total unavailability.
    """
    for family, found in metrics.items():
        lines = [*_FAMILIES.get(family, _generic_table)(family, found)]
        shown = lines if family in ("elections", "maelstrom") else lines[:max_lines]
        if family == "operations" and (found["unavailable"]["windows"] or not found["ok"]):
            total = islice(_unavailable(found["unavailable"], found["ok"]), 1)
            shown += [line for line in total if line not in shown]
        yield from ("", *shown)
        if len(shown) < len(lines):
            yield f"  and more: see {family} in result.json"


# -- detectors ----------------------------------------------------------------------------------

_Formatter = Callable[[float | None], str]
_QOS: tuple[tuple[str, str, _Formatter], ...] = (
    ("t_d", "T_D   detection time", duration),
    ("t_mr", "T_MR  mistake recurrence time", duration),
    ("t_m", "T_M   mistake duration", duration),
    ("p_a", "P_A   query accuracy probability", probability),
)

_CENSORED_KEYS = {"t_d": "undetected", "t_m": "unfinished"}


def _qos(family: str, found: Mapping[str, Any]) -> Iterator[str]:
    if not found:
        yield "quality of service: no detector was running"
        return
    pooled = "all pairs" if family == "qos" else "all seeds of the scenario"
    yield f"quality of service of the detectors, {pooled} together"
    rows = [row for name, summary in found.items() for row in _qos_rows(name, summary)]
    header = ("detector", "metric", "mean", "95% interval", "n", "censored")
    yield from table(header, rows, right=(2, 4, 5))
    yield "  mistake: false suspicion; n: crashes or mistakes; censored: periods that were cut off"
    for name, summary in found.items():
        if summary["undetected"]:
            yield f"  {name}: T_D leaves out the undetected crashes, which are under censored"
        if interrupted := summary.get("interrupted"):
            yield f"  {name}: in {count(interrupted)} of the censored, the monitor crashed first"
        if inherited := summary.get("inherited_us"):
            yield f"  {name}: P_A includes {duration(inherited)} of suspicion after boots"
    if any(row[3] == NOTHING for row in rows):
        yield f"  {NOTHING}: too few independent samples"


def _qos_rows(name: str, summary: Mapping[str, Any]) -> Iterator[list[str]]:
    for key, text, show in _QOS:
        metric = summary[key]
        shown = name if key == _QOS[0][0] else ""
        if metric is None:
            cut_off = count(summary[_CENSORED_KEYS[key]]) if key in _CENSORED_KEYS else "0"
            yield [shown, text, NOTHING, NOTHING, "0", cut_off]
            continue
        interval = interval_of(metric, show)
        many = [count(metric["n"]), count(metric["censored"])]
        yield [shown, text, _mean(key, metric, show), interval, *many]


def _qos_pairs(_: str, found: Mapping[str, Any]) -> Iterator[str]:
    header = ("detector", "pair", "mistakes", *(key.upper() for key, _, _ in _QOS))
    rows = [
        [name, pair, count(summary["mistakes"]), *_values(summary)]
        for name, pairs in found.items()
        for pair, summary in pairs.items()
    ]
    yield "quality of service of each pair"
    yield from table(header, rows[:_MAX_PAIRS], right=range(2, 7))
    yield from _truncation_note(rows, "pairs", _MAX_PAIRS)


def _values(summary: Mapping[str, Any]) -> Iterator[str]:
    for key, _, show in _QOS:
        yield _mean(key, summary[key], show) if summary[key] else NOTHING


def _mean(key: str, metric: Mapping[str, Any], show: _Formatter) -> str:
    """Format a mean, marking a T_M that is a lower bound and a T_D that leaves out crashes."""
    text = show(metric["value"])
    marked = {"t_m": f"≥ {text}", "t_d": f"{text} if detected"}
    return marked.get(key, text) if metric["censored"] else text


def _false_suspicions(_: str, found: Mapping[str, Any]) -> Iterator[str]:
    if not found:
        yield "false positives: none"
        return
    yield "false positives: healthy nodes that were declared failed"
    rows = [
        [node, count(one["nodes"]), count(one["times"]), _most_suspected(one)]
        for node, one in found.items()
    ]
    yield from table(("by", "nodes", "times", "most often"), rows[:_MAX_ROWS], right=(1, 2))
    yield from _truncation_note(rows, "nodes", _MAX_ROWS)


def _most_suspected(found: Mapping[str, Any]) -> str:
    """Format the names of the nodes that were falsely suspected most often."""
    named = found["whom"][:_MAX_NAMES]
    more = found["nodes"] - len(named)
    return ", ".join(named) + (f" and {more} more" if more else "")


# -- gossip -------------------------------------------------------------------------------------


def _gossip(_: str, found: Mapping[str, Any]) -> Iterator[str]:
    if not found:
        yield "gossip: no rumor was published"
        return
    yield "how the rumors spread"
    rows = [[rumor, *_spread(stats)] for rumor, stats in list(found.items())[:_MAX_PAIRS]]
    header = ("rumor", "nodes", "residue", "messages/node", "mean delay", "last", "half", "99%")
    yield from table(header, rows, right=range(1, 8))
    yield "  residue: share of nodes never reached; half, 99%: time to reach that share of nodes"
    if total := next(iter(found.values())).get("total_traffic"):
        yield f"  messages/node: those that carry the rumor, out of {total:.2f} in all"
    for rumor, stats in list(found.items())[:_MAX_PAIRS]:
        if (live := stats.get("live_residue", stats["residue"])) != stats["residue"]:
            yield f"  {rumor}: the residue among the nodes that are up at the end is {live:.2%}"
    if any(stats["residue"] for stats in found.values()):
        yield "  mean delay and last cover only the nodes that were reached"
    yield from _truncation_note(found, "rumors", _MAX_PAIRS)


def _spread(stats: Mapping[str, Any]) -> list[str]:
    coverage, traffic = stats["coverage"], stats["traffic"]
    return [
        count(stats["n"]),
        f"{stats['residue']:.2%}",
        NOTHING if traffic is None else f"{traffic:.2f}",
        duration(stats["t_ave"]),
        duration(stats["t_last"]),
        duration(coverage["0.5"]),
        duration(coverage["0.99"]),
    ]


# -- clients and leaders ------------------------------------------------------------------------


def _operations(_: str, found: Mapping[str, Any]) -> Iterator[str]:
    yield "client operations"
    kinds: Mapping[str, Mapping[str, Any]] = found["by_operation"]
    rows = [[name, *_outcomes(stats)] for name, stats in kinds.items()]
    if len(kinds) != 1:
        rows.append(["all", *_outcomes(found)])
    header = ("", "ok", "fail", "info", "open", "median", "90%", "99%", "99.9%", "longest")
    yield from table(header, rows, right=range(1, 10))
    yield "  latencies cover successful operations only; info: may or may not have taken effect"
    if any(cell == NOTHING for row in rows for cell in row):
        yield f"  {NOTHING}: this percentile needs at least 10, 100 or 1,000 operations"
    yield from _reasons(kinds)
    yield from _unavailable(found["unavailable"], found["ok"])


def _outcomes(stats: Mapping[str, Any]) -> Iterator[str]:
    yield from (count(stats[kind]) for kind in ("ok", "fail", "info", "open"))
    yield from (duration(stats["latency_us"][p]) for p in ("p50", "p90", "p99", "p999", "max"))


def _reasons(kinds: Mapping[str, Mapping[str, Any]]) -> Iterator[str]:
    """Yield one line for each reason why client operations failed, with counts per type."""
    found: dict[tuple[str, str], dict[str, int]] = {}
    for name, stats in kinds.items():
        for outcome, reasons in stats["reasons"].items():
            for reason, number in reasons.items():
                found.setdefault((outcome, reason), {})[name] = number
    for (outcome, reason), numbers in sorted(found.items()):
        which = ", ".join(f"{count(number)} {name}" for name, number in numbers.items())
        yield f"  {outcome}, {reason or 'no reason given'}: {which}"


def _unavailable(found: Mapping[str, Any], ok: int) -> Iterator[str]:
    windows = found["windows"]
    gap, limit = duration(found["longest_gap_us"]), duration(found["threshold_us"])
    if not ok:
        yield "  no operation succeeded"
    elif not windows and found["threshold_us"]:
        rule = f"more than {limit} would count as unavailable"
        yield f"  longest gap between successes: {gap}; {rule}"
        if 2 * found["longest_gap_us"] > found["threshold_us"]:
            yield "  the scenario key unavailable_after sets this threshold"
    elif windows:
        total = f"{duration(found['total_us'])} ({found['share']:.2%} of the time under load)"
        yield f"  unavailable for {total}: no operation succeeded for more than {limit}"
        if idle_us := found.get("idle_us"):
            yield f"  no request was pending for {duration(idle_us)} of that time"
        rows = [
            [*_span(one), duration(one["to_us"] - one["from_us"]), count(one["waiting"])]
            for one in windows[:_MAX_ROWS]
        ]
        yield from table(("from", "until", "for", "waiting"), rows, right=range(4))
        yield from _truncation_note(windows, "intervals")


def _span(one: Mapping[str, Any]) -> Iterator[str]:
    yield from (format_timestamp(one[key]) for key in ("from_us", "to_us"))


def _truncation_note(rows: Sized, what: str, max_rows: int = _MAX_ROWS) -> Iterator[str]:
    if len(rows) > max_rows:
        yield f"  and {len(rows) - max_rows} more {what} in result.json"


def _elections(_: str, found: Mapping[str, Any]) -> Iterator[str]:
    if not found:
        yield "leaders: no leader was ever elected"
        return
    yield "leaders"
    led = found["leaderships"]
    rows = [
        [
            count(one["term"]),
            one["node"],
            *_span(one),
            duration(one["to_us"] - one["from_us"]),
            duration(one["leaderless_before_us"] or None),
            one["ended"] or "leads at the end",
        ]
        for one in led[:_MAX_ROWS]
    ]
    header = ("term", "leader", "from", "until", "for", "no leader before", "")
    yield from table(header, rows, right=(0, 2, 3, 4, 5))
    yield from _truncation_note(led, "leaders")
    yield f"  {_election_sums(found)}"


def _election_sums(found: Mapping[str, Any]) -> str:
    leaderless, several = found["leaderless"], found["several_leaders"]
    words = [f"no leader for {duration(leaderless['total_us'])}"]
    if len(leaderless["spans"]) > 1:
        words[0] += f" in total, {duration(leaderless['longest_us'])} at the longest"
    if all(one["ended"] for one in found["leaderships"]):
        words[0] += ", and still none at the end"
    if several["spans"]:
        total = duration(several["total_us"])
        nodes = dict.fromkeys(node for span in several["spans"] for node in span["nodes"])
        words.append(f"several nodes acted as leader for {total} ({', '.join(nodes)})")
    if unled := found["unled_terms"]:
        words.append(f"{count(unled)} term{'s' if unled > 1 else ''} without a leader")
    return "; ".join(words)


def _goodput(_: str, found: Mapping[str, Any]) -> Iterator[str]:
    yield (
        f"goodput: {found['ok_per_s']:,.1f}/s of {found['offered_per_s']:,.1f}/s offered; "
        f"{found['final_ok_per_s']:,.1f}/s in the last quarter; "
        f"{found['shed_messages']:,} messages shed"
    )


def _training(_: str, found: Mapping[str, Any]) -> Iterator[str]:
    if not found:
        yield "training: expected exactly one node that reports the job's phases"
        return
    yield f"training: goodput {found['goodput']:.1%}"
    yield f"  interruptions: {found['interruptions']:,}; MTTF: {duration(found['mttf_us'])}"
    rows = [[loss, f"{share:.1%}"] for loss, share in found["lost"].items()]
    yield from table(("lost to", "time"), rows, right=(1,))


def _freshness(_: str, found: Mapping[str, Any]) -> Iterator[str]:
    refused, stale = (percent(found[key]) for key in ("refused", "stale"))
    yield "availability and staleness"
    yield f"  {count(found['operations'])} operations: {refused} rejected or unanswered"
    reads = f"  {count(found['reads'])} reads: {stale} stale"
    yield f"{reads}, {percent(found['siblings'])} with several versions"


# -- others -------------------------------------------------------------------------------------


def _generic_table(family: str, found: Any) -> Iterator[str]:
    """Format a group of metrics that has no table layout of its own, one value per line."""
    yield family
    yield from table(("value", ""), [*flatten_values("", found)], right=(1,))
    if family == "in-doubt" and found.get("still"):
        yield "  longest_us and mean_us are lower bounds: some participants are still in doubt"
    elif family == "broadcasts" and found.get("to_all") != found.get("broadcasts"):
        yield "  the latencies leave out the deliveries that had not happened by the end"
    elif family == "collectives" and found.get("unfinished"):
        yield "  the means leave out the unfinished waits"


def flatten_values(name: str, found: Any) -> Iterator[tuple[str, str]]:
    """Yield the dotted path and the formatted value of everything in a group of metrics."""
    if isinstance(found, Mapping):
        for key, value in found.items():
            yield from flatten_values(f"{name}.{key}" if name else str(key), value)
    elif isinstance(found, Sequence) and not isinstance(found, str):
        yield name, ", ".join(map(str, found))
    elif isinstance(found, (int, float)) and not isinstance(found, bool):
        shown = f"{found:,.3g}" if isinstance(found, float) and abs(found) < 1 else f"{found:,}"
        yield name, duration(found) if name.endswith("_us") else shown
    else:
        yield name, NOTHING if found is None else str(found)


_FAMILIES: Mapping[str, Callable[[str, Any], Iterator[str]]] = {
    "qos": _qos,
    "qos-over-seeds": _qos,
    "qos-pairs": _qos_pairs,
    "false-suspicions": _false_suspicions,
    "gossip": _gossip,
    "operations": _operations,
    "elections": _elections,
    "goodput": _goodput,
    "training": _training,
    "freshness": _freshness,
    "maelstrom": maelstrom_lines,
}
