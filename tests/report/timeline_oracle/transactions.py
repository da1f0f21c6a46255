"""Sentences about atomic commit."""

import re

from tests.report.timeline_oracle.known_run import who, within
from tests.report.timeline_oracle.sentences import check_line, is_span, nodes, sentence


@sentence(r"(n\d) begins (T\d+) with NODES")
def begin(run, line, node, name, participants):
    (began,) = within(line, run.transaction(name)["Began"])
    assert (began["node"], {*began["participants"]}) == (node, nodes(participants))


@sentence(r"T(\d+) does not begin: (n\d) is down")
def refusal(run, line, number, node):
    at, invoked_at, _ = run.invocations[int(number) - 1]
    assert invoked_at == node and line.from_us <= at <= line.to_us
    assert run.is_down(node, {"id": sum(event["t"] <= at for event in run.events)})


def first_decision(run, line, name, commit):
    own = run.transaction(name)
    first = own["Decided"][0]
    assert first["commit"] == commit and within(line, [first])
    return own, own["Began"][0], first


@sentence(r"(T\d+) commits: NODES voted yes")
def commit(run, line, name, voters):
    own, began, _ = first_decision(run, line, name, True)
    assert nodes(voters) == who(v for v in own["Voted"] if v["yes"]) == {*began["participants"]}


@sentence(
    r"(T\d+) aborts: NODES votes? no(?:, because (T\d+) holds the lock on (\S+)(?: at (n\d))?)?"
)
def no_vote(run, line, name, voters, holder, key, where):
    votes = [vote for vote in run.transaction(name)["Voted"] if not vote["yes"]]
    assert within(line, votes[:1])
    assert nodes(voters) == who(vote for vote in votes if vote["t"] == votes[0]["t"])
    locks = {
        vote["node"]: locks_in_the_way(run, vote) for vote in votes if vote["t"] == votes[0]["t"]
    }
    if holder:
        assert (run.transaction(holder)["Began"][0]["tx"], key) in locks[where or voters]
    else:
        assert not any(locks.values())


@sentence(r"NODES votes? no on (T\d+)(?:, because (T\d+) holds the lock on (\S+)(?: at (n\d))?)?")
def no_vote_without_an_abort(run, line, voters, name, *lock):
    no_vote(run, line, name, voters, *lock)
    assert all(one["commit"] for one in run.transaction(name)["Decided"])


def locks_in_the_way(run, vote):
    """Return the (transaction, key) of each lock that a vote needed, judging by the operations."""

    def keys_of(tx):
        call = run.observed("Began", tx=tx)[0]["step"]["value"]
        return {key for key in call["add"] if key.startswith(vote["node"])}

    own = [o for o in run.observed("Voted", node=vote["node"], yes=True) if is_before(o, vote)]
    ended = [o["tx"] for o in run.observed("Decided", node=vote["node"]) if is_before(o, vote)]
    holders = [one["tx"] for one in own if one["tx"] not in ended]
    # A crash erases an abort that was only buffered, and the locks come back.
    for doubt in (o for o in run.observed("InDoubt", node=vote["node"]) if is_before(o, vote)):
        ends = run.observed("Decided", node=vote["node"], tx=doubt["tx"])
        if not any(is_before(doubt, end) and is_before(end, vote) for end in ends):
            holders.append(doubt["tx"])
    return [(tx, key) for tx in holders for key in keys_of(tx) & keys_of(vote["tx"])]


def is_before(one, other):
    return one["step"]["id"] < other["step"]["id"]


@sentence(r"(T\d+) aborts: (n\d) crashed before it decided")
def abort_after_a_crash(run, line, name, node):
    _, began, first = first_decision(run, line, name, False)
    between = run.events[began["step"]["id"] : first["step"]["id"]]
    assert node == began["node"] and any((e["node"], e["kind"]) == (node, "crash") for e in between)


@sentence(r"(T\d+) aborts: no vote from NODES within the vote timeout \(SPAN\)")
def abort_after_a_timeout(run, line, name, silent, timeout):
    _, began, first = first_decision(run, line, name, False)
    assert first["step"]["value"]["$"] == "VotesDue" and is_span(timeout, [run.vote_timeout_us])
    between = run.events[began["step"]["id"] : first["step"]["id"]]
    votes = [e for e in between if e["kind"] == "message" and e["value"]["$"] == "Vote"]
    heard = {event["src"] for event in votes if event["value"]["tx"] == began["tx"]}
    assert nodes(silent) == {*began["participants"]} - heard - {began["node"]}


@sentence(r"(T\d+) aborts: (n\d) has not voted yet when it hears from (n\d), who is in doubt")
def abort_on_an_inquiry(run, line, name, node, src):
    own, _, first = first_decision(run, line, name, False)
    assert (first["node"], first["step"]["src"], first["step"]["value"]["$"]) == (
        node,
        src,
        "Inquire",
    )
    assert node not in who(own["Voted"])


@sentence(
    r"(\d+) transactions: (\d+) commit, (\d+) abort"
    r"(?: \((\d+) lock conflicts?\)| \(([^;]*)\))?(?:, (\d+) cannot begin)?"
)
def counted_outcomes(run, line, total, commits, aborts, conflicts, reason, refused):
    first = {}
    for one in sorted(
        run.observed("Decided") + run.observed("Voted", yes=False), key=lambda o: o["t"]
    ):
        first.setdefault(str(one["tx"]), one)
    outcomes = [one.get("commit", False) for one in within(line, first.values())]
    assert [int(commits), int(aborts)] == [outcomes.count(True), outcomes.count(False)]
    assert int(total) == len(outcomes) + int(refused or 0)
    no_votes = [one for one in within(line, first.values()) if one["$"] == "Voted"]
    assert not conflicts or int(conflicts) == sum(bool(locks_in_the_way(run, v)) for v in no_votes)
    for one in within(line, first.values()):
        if reason and not one.get("commit"):
            (began,) = run.observed("Began", tx=one["tx"])
            name = f"T{began['step']['operation'] + 1}"
            check_line(run, line._replace(text=f"{name} aborts: {reason}"))


@sentence(r"(\d+) transactions cannot begin: NODES (?:is|are) down")
def counted_refusals_to_begin(run, line, count, names):
    refused = [
        node
        for at, node, _ in run.invocations
        if line.from_us <= at <= line.to_us
        if run.is_down(node, {"id": sum(event["t"] <= at for event in run.events)})
    ]
    assert (int(count), nodes(names)) == (len(refused), {*refused})


def doubts_about(run, text):
    names = re.findall(r"T\d+", text)
    if not names:
        names = [f"T{one['step']['operation'] + 1}" for one in run.observed("Began")]
        assert int(text.split()[0]) <= len(names)
    return [row for name in names for row in run.doubts(name)]


@sentence(r"NODES (?:is|are) in doubt about TRANSACTIONSLASTING")
def doubt(run, line, names, transactions, lasting):
    rows = doubts_about(run, transactions)
    rows = [
        (vote, end)
        for vote, end in rows
        if vote["node"] in nodes(names) and vote["t"] <= line.to_us
        if end is None or end["t"] >= line.from_us
    ]
    if "for" in lasting:
        assert is_span(lasting, [end["t"] - vote["t"] for vote, end in rows if end])
    else:
        rows = [(vote, end) for vote, end in rows if end is None]
    assert who(vote for vote, _ in rows) == nodes(names)


@sentence(
    r"NODES (?:learns? from (n\d) that )?(?:(commit|abort|decide)s? )?"
    r"TRANSACTIONS(?: (committed|aborted))?, after SPAN in doubt"
)
def end_of_doubt(run, line, names, src, verb, transactions, outcome, length):
    rows = doubts_about(run, transactions)
    rows = [
        (v, end) for v, end in rows if end and within(line, [end]) and v["node"] in nodes(names)
    ]
    assert who(vote for vote, _ in rows) == nodes(names)
    assert verb == "decide" or is_span(length, [end["t"] - vote["t"] for vote, end in rows])
    for _, end in rows if verb != "decide" else ():
        assert end["commit"] == (verb or outcome).startswith("commit")
        assert not src or (end["step"]["src"], end["step"]["value"]["$"]) == (src, "Decide")


@sentence(r"NODES never asked (n\d), which knew the outcome")
def unasked(run, line, names, voter):
    votes = [one for one in run.observed("Voted") if one["t"] <= line.to_us]
    for node in nodes(names):
        sends = [
            event["t"]
            for event in run.events
            if event["node"] == node and event["t"] <= line.to_us
            if any(effect.get("send") == voter for effect in event.get("effects", ()))
        ]
        assert any(
            max(sends, default=-1) < yes["t"]
            for yes in votes
            for no in votes
            if (yes["node"], yes["yes"], no["node"], no["yes"]) == (node, True, voter, False)
            if yes["tx"] == no["tx"]
        )


@sentence(r"NODES learns? that (T\d+) (committed|aborted)")
def prompt_learner(run, line, names, name, outcome):
    ends = [end for _, end in run.doubts(name) if end and end["commit"] == (outcome == "committed")]
    assert nodes(names) <= who(within(line, ends))
    assert who(vote for vote, _ in run.doubts(name)) - nodes(names)


@sentence(
    r"(?:the next )?(\w+)(?: message)? from (n\d) to (n\d) is lost(?:, but it reaches NODES)?"
)
def lost_message(run, line, name, src, dst, reached):
    if line.text.startswith("the next"):
        assert any(line.text in one["text"] for one in run.of_kind("fault", line))
        return
    drops = run.of_kind("drop", line)
    (drop,) = [e for e in drops if (e["value"]["$"], e["src"], e["node"]) == (name, src, dst)]
    assert nodes(reached or "") == who(
        e for e in run.of_kind("message") if e["cause"] == drop["cause"]
    )


@sentence(r"(n\d) resends (\w+) to NODES")
def resend(run, line, node, name, receivers):
    def sends(events):
        own = (one for event in events if event["node"] == node for one in event.get("effects", ()))
        return [one for one in own if "send" in one and one["value"]["$"] == name]

    earlier = sends(event for event in run.events if event["t"] < line.from_us)
    repeated = [one for one in sends(run.of_kind("timer", line)) if one in earlier]
    assert nodes(receivers) <= {one["send"] for one in repeated}
