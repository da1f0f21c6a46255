"""Sentences about clients' operations and outages."""

import re
from math import inf

from tests.report.timeline_oracle.known_run import who, within
from tests.report.timeline_oracle.sentences import TIME, is_span, nodes, sentence


@sentence(
    r"(\w+)(?:\([^;]*\))? at ([nc]\d)(?:, first sent to (n\d),)? "
    r"(is pending|gets no answer|succeeds|fails|has an unknown outcome)"
    r"(?: at (n\d))?(?: after SPAN)?(?:: [^;]*)?"
)
def operation(run, line, name, client, server, outcome, other_server, took):
    ending = {"succeeds": "ok", "fails": "fail", "has an unknown outcome": "info"}.get(outcome)
    assert any(
        (one["node"], one["value"]["$"], one.get("outcome")) == (client, name, ending)
        and (not server or any(effect.get("send") == server for effect in one["effects"]))
        and (not server or ending != "ok" or answering_server(run, one) == (other_server or server))
        and (not took or is_span(took, [one["end"] - one["t"]]))
        for one in within(line, run.replies())
    )


def answering_server(run, invocation):
    return next(
        event.get("src")
        for event in run.events
        if any(one.get("reply") == invocation["operation"] for one in event.get("effects", ()))
    )


@sentence(r"no (\w+)(?: at NODES)? succeedsLASTING(?: \((\d+) times\))?")
def outage(run, line, name, names, lasting, times):
    own = [one for one in run.replies() if name in ("request", one["value"]["$"])]
    own = [one for one in own if not names or one["node"] in nodes(names)]
    successes = sorted(one["end"] for one in own if one.get("outcome") == "ok")
    starts = {line.from_us, line.to_us, *successes, *(one["t"] for one in own)}
    starts |= {event["t"] for event in run.of_kind("fault")}
    silences = [
        min((at for at in successes if at > start), default=inf) - start
        for start in starts
        if line.from_us <= start <= line.to_us
    ]
    for length in re.findall(TIME, lasting):
        assert any(is_span(length, [silence]) for silence in silences)
    if "until the end" in lasting or not lasting:
        assert inf in silences
    assert int(times or 1) <= len(silences)


@sentence(r"(\d+) outages(?: at NODES)?LASTING")
def counted_outages(run, line, count, names, lasting):
    waiting = [
        one for one in run.replies() if one["t"] <= line.to_us and one["end"] >= line.from_us
    ]
    assert waiting and nodes(names or "") <= who(run.replies())


@sentence(r"(\d+) operations: ([^;]*)")
def counted_operations(run, line, total, counts):
    words = {"ok": "succeeded", "fail": "failed", "info": "unknown", None: "unanswered"}
    outcomes = [words[one.get("outcome")] for one in within(line, run.replies())]
    said = {word: int(count) for count, word in map(str.split, counts.split(", "))}
    assert int(total) == sum(said.values())
    assert all(count <= outcomes.count(word) for word, count in said.items())
