"""The table of sentences, and parsers for the nodes, ranges and durations in them."""

import re
from collections import namedtuple

Line = namedtuple("Line", "from_us to_us text")
SENTENCES = {}
_NODE = r"[nc]\d(?:–[nc]\d)?(?: \(\w+\))?"
TIME = r"[\d.]+(?:us|ms|s)"
_PLACEHOLDERS = {
    "NODES": rf"({_NODE}(?:, {_NODE})*)",
    "SPAN": rf"((?:about )?{TIME}(?: to {TIME})?)",
    "LASTING": rf"((?: for (?:about )?{TIME}(?: to {TIME})?)?(?:(?:, or)? until the end)?)",
    "TRANSACTIONS": r"(T\d+(?:, T\d+)*|\d+ transactions)",
    "TERMS": r"terms? (\d+(?:–\d+)?)",
}


def sentence(pattern):
    for name, expansion in _PLACEHOLDERS.items():
        pattern = pattern.replace(name, expansion)

    def register(check):
        SENTENCES[check.__name__] = re.compile(pattern), check
        return check

    return register


_TIE = re.compile(r"([^;]*): (the|each|some|\d+) heartbeats? came just as the timeout expired")


def check_ties(run, line, count):
    """Check that the line's period has so many suspicions that ended as they began."""
    trusted = {(row["t"], row["node"], row["peer"]) for row in run.observed("Trust")}
    begun = [(row["t"], row["node"], row["peer"]) for row in run.observed("Suspect")]
    ties = [one for one in begun if one in trusted and line.from_us <= one[0] <= line.to_us]
    assert len(ties) >= (int(count) if count.isdecimal() else 1)


def _with_length_of_zero(run, text):
    """Reword the suspicions of a tie as the sentence that gives their length."""
    if run.has_qos_table:
        return text
    if " wrongly " not in text:
        return f"{text}, each for 0s"
    pairs, parenthesis, times = text.partition(" (")
    return f"{pairs} for 0s{parenthesis}{times}"


def check_line(run, line):
    """Check a line, or else each of its clauses. Return the names of the sentences."""
    if tie := _TIE.fullmatch(line.text):
        check_ties(run, line, tie[2])
        return check_line(run, line._replace(text=_with_length_of_zero(run, tie[1])))
    for name, (pattern, check) in SENTENCES.items():
        if match := pattern.fullmatch(line.text):
            check(run, line, *match.groups())
            return {name}
    assert "; " in line.text, "no such sentence"
    return set().union(*(check_line(run, line._replace(text=t)) for t in line.text.split("; ")))


def nodes(text):
    ranges = re.findall(r"([nc])(\d)(?:–[nc](\d))?", text)
    return {f"{x}{n}" for x, low, high in ranges for n in range(int(low), int(high or low) + 1)}


def bounds(text):
    return int(text.split("–")[0]), int(text.split("–")[-1])


def is_span(text, lengths):
    """Return whether a text gives the shortest and the longest of some durations."""
    units = {"us": 1, "ms": 1e3, "s": 1e6}
    said = [float(n) * units[unit] for n, unit in re.findall(r"([\d.]+)(us|ms|s)", text)]
    slack = 0.06 if "about" in text else 0.011
    pairs = (said[0], min(lengths)), (said[-1], max(lengths))
    return all(abs(one - true) <= slack * one for one, true in pairs)
