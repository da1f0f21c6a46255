"""Sentences about clients' operations and outages."""

import re
from math import inf

from tests.report.timeline_oracle.known_run import who, within
from tests.report.timeline_oracle.sentences import TIME, is_span, nodes, sentence


@sentence(
    r"(\w+)(?:\([^;]*\))? at ([nc]\d)(?:, first sent to (n\d),)? "
    r"(is invoked|is pending|gets no answer|succeeds|fails|has an unknown outcome)"
    r"(?: at (n\d))?(?: after SPAN)?(?:: [^;]*)?"
)
def operation(run, line, name, client, server, outcome, other_server, took):
    ending = {"succeeds": "ok", "fails": "fail", "has an unknown outcome": "info"}.get(outcome)
    assert any(
        (one["node"], one["value"]["$"]) == (client, name)
        and (outcome == "is invoked" or one.get("outcome") == ending)
        and (not server or any(effect.get("send") == server for effect in one["effects"]))
        and (not server or ending != "ok" or answering_server(run, one) == (other_server or server))
        and (not took or is_span(took, [one["end"] - one["t"]]))
        for one in (within(line, run.replies()) if ending is None else dated(run, line))
    )


@sentence(
    r"(?:the write (\w+)=([^ ;]+)|the read of (\w+)) at (n\d) "
    r"(is invoked|is pending|gets no answer|succeeds|fails|is not confirmed)"
    r"(?: (?:after|within) SPAN)?(?:, so the client gives up|: [^;]*)?"
)
def pinned_operation(run, line, written, value, read, server, outcome, took):
    ending = {"succeeds": "ok", "fails": "fail", "is not confirmed": "info"}.get(outcome)
    assert any(
        (one["value"]["$"], one["value"]["key"]) == ("Put" if written else "Get", written or read)
        and (not written or str(one["value"]["value"]) == value)
        and any(effect.get("send") == server for effect in one["effects"])
        and (outcome == "is invoked" or one.get("outcome") == ending)
        and (not took or is_span(took, [one["end"] - one["t"]]))
        for one in (within(line, run.replies()) if ending is None else dated(run, line))
    )


def dated(run, line):
    """Return the operations that a line may tell of. An outcome stands at its own time.

    On a page, it may also replace "is pending", unless a fault began or ended meanwhile.
    """
    changes = [
        event["t"]
        for kind in ("crash", "recover", "pause", "resume")
        for event in run.of_kind(kind)
    ]
    return [
        one
        for one in run.replies()
        if line.from_us <= (one["t"] if one["end"] == inf else one["end"]) <= line.to_us
        or (
            not run.is_over
            and within(line, [one])
            and not any(one["t"] < at < one["end"] for at in changes)
        )
    ]


def answering_server(run, invocation):
    return next(
        event.get("src")
        for event in run.events
        if any(one.get("reply") == invocation["operation"] for one in event.get("effects", ()))
    )


def silences(line, own):
    """Return each period without a success that may be the one of a line, as (start, end).

    A line stands at the fault, if that came in the first tenth of the period.
    """
    successes = [one["end"] for one in own if one.get("outcome") == "ok"]
    ends = {one["end"] for one in own} | {inf}
    return [
        (start, end)
        for start in {*successes, *(one["t"] for one in own)}
        if start <= line.to_us
        for limit in [min((at for at in successes if at > start), default=inf)]
        for end in ends
        if start < end <= limit and line.from_us - start <= (end - start) / 10
    ]


def requests(run, name, names):
    own = [one for one in run.replies() if name in ("request", one["value"]["$"])]
    return [one for one in own if not names or one["node"] in nodes(names)]


IDLE = "(, but mostly none is pending)?"
UNASKED = "(?:, but none is pending in the last SPAN)?"


def mostly_idle(run, periods):
    """Select the periods in which no request is pending at half of a hundred moments, or nearly."""
    asked = [(one["t"], one["end"]) for one in run.replies()]

    def idle_moments(start, end):
        moments = (start + (end - start) * n / 100 for n in range(100))
        return sum(not any(begin <= at < until for begin, until in asked) for at in moments)

    return [(start, end) for start, end in periods if end < inf and idle_moments(start, end) > 45]


def assert_lengths(lasting, periods):
    for length in re.findall(TIME, lasting):
        assert any(is_span(length, [end - start]) for start, end in periods)
    if "until the end" in lasting or not lasting:
        assert any(end == inf for _, end in periods)


def check_errors(run, periods, times, counts):
    """Check the requests that failed, or have an unknown outcome, in one of some periods."""
    said = [int(count or 0) for count in counts]
    found = [
        [
            sum(
                one.get("outcome") == kind and start <= one["t"] <= one["end"] <= end
                for one in run.replies()
            )
            for kind in ("fail", "info")
        ]
        for start, end in periods
    ]
    if any(said) and int(times or 1) == 1:
        assert said in found
    elif any(said):
        assert all(n <= int(times) * max(column) for n, *column in zip(said, *found, strict=True))


COUNTS = r"(?: \((?:(\d+) times)?(?:, )?(?:(\d+) failed)?(?:, )?(?:(\d+) unknown)?\))?"


@sentence(r"no (\w+)(?: at NODES)? succeedsLASTING" + COUNTS + IDLE + UNASKED)
def outage(run, line, name, names, lasting, times, failed, unknown, idle, unasked):
    if unasked:
        last_pending = max(one.get("lost", one["end"]) for one in run.replies())
        assert is_span(unasked, [run.now - last_pending])
    periods = silences(line, requests(run, name, names))
    assert_lengths(lasting, mostly_idle(run, periods) if idle else periods)
    check_errors(run, periods, times, (failed, unknown))
    assert int(times or 1) <= len({start for start, _ in periods})


@sentence(r"(\d+) outagesLASTING" + COUNTS + IDLE + UNASKED)
def counted_outages(run, line, count, lasting, _, failed, unknown, idle, unasked):
    periods = silences(line, run.replies())
    check_errors(run, periods, count, (failed, unknown))
    assert_lengths(lasting, mostly_idle(run, periods) if idle else periods)
    assert int(count) <= len({start for start, _ in periods})


@sentence(r"(\d+) requests? succeeds?, but takes? SPAN")
def slow_requests(run, line, count, took):
    served = [one for one in within(line, run.replies()) if one.get("outcome") == "ok"]
    latencies = sorted(one["end"] - one["t"] for one in served)
    # Quicker ones are not counted, nor are those that waited for a fault or an election.
    assert int(count) <= len(latencies)
    assert any(
        is_span(took, [shortest, longest])
        for first, shortest in enumerate(latencies)
        for longest in latencies[first + int(count) - 1 :]
    )


@sentence(r"(\d+) requests in a row at NODES do not succeed, within SPAN")
def failures_in_a_row(run, line, count, names, span):
    own = requests(run, "request", names)
    counts = [
        sum(one.get("outcome") != "ok" and start <= one["t"] <= one["end"] <= end for one in own)
        for start, end in silences(line, own)
        if is_span(span, [end - start])
    ]
    assert int(count) in counts


@sentence(
    r"some requests(?: at (?:NODES|(\d+) clients))? stop succeedingLASTING, while others succeed"
)
def some_requests_fail(run, line, names, count, lasting):
    subjects = [("request", client) for client in who(run.replies())]
    subjects += [(name, "") for name in {one["value"]["$"] for one in run.replies()}]
    periods = [period for one in subjects for period in silences(line, requests(run, *one))]
    assert_lengths(lasting, periods)
    served = [one for one in run.replies() if one.get("outcome") == "ok"]
    overtaken = who(
        one
        for one in run.replies()
        if one.get("outcome") != "ok" and one["end"] >= line.from_us
        if any(other["t"] > one["t"] or other["end"] > line.from_us for other in served)
    )
    assert nodes(names or "") <= overtaken and int(count or 1) <= len(overtaken)


@sentence(r"(\d+) operations: ([^;]*)")
def counted_operations(run, line, total, counts):
    words = {"ok": "succeeded", "fail": "failed", "info": "unknown", None: "unanswered"}
    outcomes = [words[one.get("outcome")] for one in dated(run, line)]
    said = {word: int(count) for count, word in map(str.split, counts.split(", "))}
    assert int(total) == sum(said.values())
    assert all(count <= outcomes.count(word) for word, count in said.items())
