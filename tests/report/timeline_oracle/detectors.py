"""Sentences about failure detectors."""

import re
from math import inf

from tests.report.timeline_oracle.sentences import TIME, is_span, nodes, sentence


def suspicions(run, line, is_down):
    found = run.observed("Suspect", line)
    return [one for one in found if run.is_down(one["peer"], one["step"]) == is_down]


def mistakes(run, line):
    return [s for s in suspicions(run, line, False) if not run.is_cut(s["node"], s["peer"], s["t"])]


def check_pairs(text, rows):
    """Check that the pairs in a text, such as "n1, n2 suspect n3, and n4 suspects n1", occurred."""
    pairs = set()
    for clause in text.split(", and "):
        subject, _, peers = re.split(r" (wrongly suspects?|suspects?|trusts?|forgets?) ", clause)
        sides = [nodes(side) for side in subject.split(" and ")]
        if peers != "each other":
            pairs |= {(a, b) for a in sides[0] for b in nodes(peers)}
        else:
            pairs |= {p for a in sides[0] for b in sides[-1] for p in ((a, b), (b, a)) if a != b}
    assert pairs and pairs <= {(row["node"], row["peer"]) for row in rows}
    return [row for row in rows if (row["node"], row["peer"]) in pairs]


def check_order(order, rows):
    assert not order or order.split(", then ") == [*{row["detector"]: None for row in rows}]


_ORDER = r"(?: \(([a-z, ]+)\))?"


@sentence(rf"([^;]* suspects? [^;]*?)(, who \w+ down| once more){_ORDER}")
def detection(run, line, pairs, circumstance, order):
    check_order(order, check_pairs(pairs, suspicions(run, line, True)))


@sentence(rf"([^;]* suspects? [^;]*) across the partition{_ORDER}")
def suspicion_across_a_partition(run, line, pairs, order):
    rows = [s for s in suspicions(run, line, False) if s not in mistakes(run, line)]
    check_order(order, check_pairs(pairs, rows))


@sentence(r"the partition is noticed within ([^;]*)")
def partition_by_detector(run, line, clauses):
    rows = [s for s in suspicions(run, line, False) if s not in mistakes(run, line)]
    ends = {event["fault"]: event["t"] for event in run.of_kind("heal")}

    def delay_of(row):
        return max(
            row["t"] - one["t"]
            for one in run.of_kind("fault")
            if one["t"] <= row["t"] < ends.get(one["fault"], inf)
            if any(row["node"] in src and row["peer"] in dst for src, dst in one.get("cut", ()))
        )

    for delay, name in (clause.removesuffix(")").split(" (") for clause in clauses.split(", ")):
        assert is_span(delay, [max(delay_of(row) for row in rows if row["detector"] == name)])


@sentence(rf"(\d+) suspicions? of NODES(, who \w+ down| across the partition){_ORDER}")
def counted_suspicions(run, line, count, peers, circumstance, order):
    rows = suspicions(run, line, "down" in circumstance)
    rows = [row for row in rows if row not in mistakes(run, line)]
    assert nodes(peers) <= {row["peer"] for row in rows} and int(count) <= len(rows)


@sentence(r"(?:([^;]* wrongly [^;]*)|live nodes are suspected): (\w+ makes [^;]*)")
def mistakes_by_detector(run, line, pairs, counts):
    rows = mistakes(run, line)
    if pairs:
        check_pairs(pairs, rows)
    said = {name: int(n) for name, n in re.findall(r"(\w+) (?:makes )?(\d+)", counts)}
    made = [row["detector"] for row in rows]
    assert said == {name: made.count(name) for name in made}
    assert all(name in counts for name in ("short", "phi"))


@sentence(
    r"(?:([^;]* wrongly [^;]*?)|(\d+) false suspicions?(?:, each)?)LASTING(?: \((\d+) times\))?"
)
def mistake(run, line, pairs, count, lasting, times):
    rows = check_pairs(pairs, mistakes(run, line)) if pairs else mistakes(run, line)
    assert int(count or times or 1) <= len(rows)
    lengths = []
    for row in rows:
        ends = run.observed("Trust", node=row["node"], peer=row["peer"])
        ends += [e for e in run.of_kind("crash") if e["node"] in (row["node"], row["peer"])]
        lengths.append(min((e["t"] for e in ends if e["t"] >= row["t"]), default=inf) - row["t"])
    for length in re.findall(TIME, lasting):
        assert any(is_span(length, [one]) for one in lengths)
    assert (inf in lengths) or (lasting and "until" not in lasting)


@sentence(r"([^;]* trusts? [^;]*) again(, although \w+ \w+ still down)?")
def trust(run, line, pairs, is_down):
    rows = run.observed("Trust", line)
    check_pairs(
        pairs, [row for row in rows if run.is_down(row["peer"], row["step"]) == bool(is_down)]
    )


@sentence(r"NODES \w+ trusted again")
def counted_trust(run, line, peers):
    assert nodes(peers) <= {row["peer"] for row in run.observed("Trust", line)}


@sentence(r"([^;]* forgets? [^;]*)")
def forgetting(run, line, pairs):
    check_pairs(pairs, run.observed("Forgot", line))


@sentence(
    r"(\w+) (?:detects a crash in SPAN and |does not react to a crash and )?"
    r"makes (no|\d+) mistakes?( apart from the partition)?"
)
def detector(run, line, name, delays, count, apart):
    assert count.replace("no", "0") == str(sum(s["detector"] == name for s in mistakes(run, None)))
    assert bool(apart) == (len(suspicions(run, None, False)) > len(mistakes(run, None)))
    last = {}
    for row in (row for row in suspicions(run, None, True) if row["detector"] == name):
        causes = [e["t"] for e in run.of_kind("crash") if e["node"] == row["peer"]]
        causes += [e["t"] for e in run.of_kind("start") if e["node"] == row["node"]]
        since = max(at for at in causes if at <= row["t"])
        last[row["node"], row["peer"], since] = row["t"] - since
    assert is_span(delays, last.values()) if delays else not last


@sentence(r"(\d+) cleanups? of NODES")
def counted_cleanups(run, line, count, peers):
    rows = run.observed("Forgot", line)
    assert int(count) <= len(rows) and nodes(peers) <= {row["peer"] for row in rows}
