"""Reads the timeline's sentences, and checks each against a trace. It imports nothing of ours.

A sentence is a pattern and a function, which gets the run as known at one moment, the line, and the
pattern's groups. In a pattern, NODES is a list of nodes, and SPAN a duration or a range of them.
"""

import re
from collections import namedtuple
from math import inf
from types import MappingProxyType

Line = namedtuple("Line", "from_us to_us text")
SENTENCES = {}
_NODE = r"[nc]\d(?:–[nc]\d)?(?: \(\w+\))?"
_TIME = r"[\d.]+(?:us|ms|s)"
_PLACEHOLDERS = {
    "NODES": rf"({_NODE}(?:, {_NODE})*)",
    "SPAN": rf"((?:about )?{_TIME}(?: to {_TIME})?)",
    "LASTING": rf"((?: for (?:about )?{_TIME}(?: to {_TIME})?)?(?:(?:, or)? until the end)?)",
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


def check_line(run, line):
    """Check a line, or else each of its clauses. Return the names of the sentences."""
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


class KnownRun:
    """What had happened in a run by the time ``now``. Later events are out of reach."""

    initial_logs = MappingProxyType({})

    def __init__(self, events, servers, invocations, now):
        self.events = [event for event in events if event["t"] <= now]
        self.servers, self.invocations, self.now = set(servers), invocations, now
        self._observed = [
            {**effect["observe"], "t": event["t"], "node": event["node"], "step": event}
            for event in self.events
            for effect in event.get("effects", ())
            if "observe" in effect
        ]

    def of_kind(self, kind, line=None):
        return within(line, [event for event in self.events if event["kind"] == kind])

    def observed(self, kind, line=None, **fields):
        found = [
            one for one in self._observed if one["$"] == kind and fields.items() <= one.items()
        ]
        return within(line, found)

    def is_down(self, node, step):
        own = [e["kind"] for e in self.events[: step["id"]] if e["node"] == node]
        return [kind for kind in own if kind in ("crash", "recover")][-1:] == ["crash"]

    def cuts(self, at):
        healed = {event["fault"] for event in self.of_kind("heal") if event["t"] <= at}
        begun = (event for event in self.of_kind("fault") if event["t"] <= at)
        return [one["cut"] for one in begun if "cut" in one and one["fault"] not in healed]

    def is_cut(self, a, b, at):
        return any(a in src and b in dst for cut in self.cuts(at) for src, dst in cut)

    def steps(self):
        """Yield each event of a server, with the Raft state of all servers before and after it."""
        empty = {"role": "follower", "current_term": 0, "commit_index": 0, "log": ()}
        states = {n: empty | {"log": tuple(self.initial_logs.get(n, ()))} for n in self.servers}
        for event in (event for event in self.events if event["node"] in self.servers):
            delta, old = event.get("delta", {}), states[event["node"]]
            new = {name: delta.get(name, value) for name, value in old.items()}
            if event["kind"] == "crash":
                new |= {"role": "down", "commit_index": 0}
            elif event["kind"] == "recover":
                new["role"] = "follower"
            if isinstance(log := delta.get("log"), list):
                new["log"] = tuple(entry["term"] for entry in log[1:])
            elif log:
                kept = old["log"][: log["~from"] - 1]
                new["log"] = (*kept, *(entry["term"] for entry in log["~entries"]))
            before, states = states, states | {event["node"]: new}
            yield event, before, states

    def entered(self, role, line=None):
        return [
            (event, after)
            for event, before, after in self.steps()
            if within(line, [event]) and (new := after[event["node"]])["role"] == role
            if (role, new["current_term"])
            != (before[event["node"]]["role"], before[event["node"]]["current_term"])
        ]

    def transaction(self, name):
        """Return the observations of a transaction, by kind. T1 is the first that was invoked."""
        number = int(name[1:]) - 1
        (began,) = [one for one in self.observed("Began") if one["step"]["operation"] == number]
        kinds = "Began", "Voted", "Counted", "Decided"
        return {kind: self.observed(kind, tx=began["tx"]) for kind in kinds}

    def doubts(self, name):
        """Return each yes voter's vote and its first decision, or None."""
        own = self.transaction(name)
        return {
            vote["node"]: (
                vote,
                next((d for d in own["Decided"] if d["node"] == vote["node"]), None),
            )
            for vote in reversed(own["Voted"])
            if vote["yes"]
        }

    def replies(self):
        """Return the operations, each with the time and outcome of its reply, if it has one."""
        found = {event["operation"]: {**event, "end": inf} for event in self.of_kind("operation")}
        for number, (at, node, name) in enumerate(self.invocations):
            if at <= self.now and number not in found:  # its node was down or paused
                found[number] = {"t": at, "node": node, "value": {"$": name}, "end": inf}
                if self.is_down(node, {"id": sum(event["t"] <= at for event in self.events)}):
                    found[number] |= {"end": at, "outcome": "fail"}
            elif number in found:
                found[number]["t"] = at
        for event in self.events:
            for effect in (one for one in event.get("effects", ()) if "reply" in one):
                found[effect["reply"]] |= {"end": event["t"], "outcome": effect["outcome"]}
        return [*found.values()]


def within(line, rows):
    return [row for row in rows if line is None or line.from_us <= row["t"] <= line.to_us]


def who(rows):
    return {row["node"] for row in rows}


# -- faults ---------------------------------------------------------------------------------------

_KINDS = {"crash": "crash", "pause": "pause", "restart": "recover", "resume": "resume"}


def check_roles(run, line, text):
    for node, role in re.findall(r"(n\d) \((\w+)\)", text):
        if role == "leader":
            roles = ((e["t"], old[node]["role"], new[node]["role"]) for e, old, new in run.steps())
            assert (
                any("leader" in pair for t, *pair in roles if line.from_us <= t <= line.to_us)
                or [new[node]["role"] for e, _, new in run.steps() if e["t"] <= line.from_us][-1]
                == "leader"
            )
        elif role == "origin":
            assert run.observed("Learned")[0]["node"] == node


@sentence(r"NODES (crash|pause|restart|resume)e?s?(?:, (?:down )?for SPAN)?")
def node_fault(run, line, names, verb, length):
    events = [event for event in run.of_kind(_KINDS[verb], line) if event["node"] in nodes(names)]
    assert who(events) == nodes(names)
    check_roles(run, line, names)
    if length:
        ends = run.of_kind("recover" if verb == "crash" else "resume")
        pairs = ((a, b) for a in events for b in ends if a["node"] == b["node"])
        assert any(is_span(length, [b["t"] - a["t"]]) for a, b in pairs)


@sentence(r"partition: NODES \| NODES(?:, for SPAN)?")
def partition(run, line, one, other, length):
    faults = [event for event in run.of_kind("fault", line) if "cut" in event]
    sides = [nodes(one), nodes(other)]
    faults = [
        e
        for e in faults
        if all({*side} & run.servers in sides for side, _ in e["cut"] if {*side} & run.servers)
    ]
    assert faults
    check_roles(run, line, f"{one} {other}")
    if length:
        pairs = ((a, b) for a in faults for b in run.of_kind("heal") if a["fault"] == b["fault"])
        assert any(is_span(length, [b["t"] - a["t"]]) for a, b in pairs)


@sentence(r"the partition(?: that began at SPAN)? heals")
def heal(run, line, since):
    healed = {event["fault"] for event in run.of_kind("heal", line)}
    starts = [e["t"] for e in run.of_kind("fault") if "cut" in e and e["fault"] in healed]
    assert any(not since or is_span(since, [at]) for at in starts)


@sentence(r"((?:\d+ (?:crash|pause|partition)e?s?(?:, )?)+)")
def counted_faults(run, line, counts):
    for count, noun in re.findall(r"(\d+) (crash|pause|partition)", counts):
        if noun == "partition":  # one that blocked nothing is left out
            assert 0 < int(count) <= sum("cut" in event for event in run.of_kind("fault", line))
        else:
            assert int(count) == len(run.of_kind(noun, line))


@sentence(r"(\d+) (?:more fault|faults end)")
def further_faults(run, line, count):
    kinds = ("heal", "recover", "resume") if line.text.endswith("end") else ("fault",)
    assert int(count) <= sum(len(run.of_kind(kind, line)) for kind in kinds)


# -- leaders and logs -----------------------------------------------------------------------------


@sentence(r"(?:(\d+) elections; after the last, )?(n\d) leads term (\d+)(?:, but NODES still .*)?")
def leader(run, line, count, node, term, rivals):
    won = run.entered("leader", line)
    (states,) = [s for e, s in won if (e["node"], s[node]["current_term"]) == (node, int(term))]
    assert {n for n in states if states[n]["role"] == "leader"} == {node, *nodes(rivals or "")}
    assert not count or (int(count), node) == (len(won), won[-1][0]["node"])


@sentence(r"NODES steps? down(?: on seeing term (\d+) from (n\d))?")
def step_down(run, line, names, term, src):
    steps = [
        event
        for event, before, after in run.steps()
        if (before[event["node"]]["role"], after[event["node"]]["role"]) == ("leader", "follower")
    ]
    steps = [event for event in within(line, steps) if event["node"] in nodes(names)]
    assert who(steps) == nodes(names)
    assert not term or any(
        (e.get("src"), e["value"].get("term")) == (src, int(term)) for e in steps
    )


@sentence(r"NODES stands? for election in TERMS")
def candidacy(run, line, names, terms):
    stood = [(e["node"], s[e["node"]]["current_term"]) for e, s in run.entered("candidate", line)]
    low, high = bounds(terms)
    assert nodes(names) <= {node for node, term in stood if low <= term <= high}


@sentence(r"NODES starts? (\d+) elections? without a winner \(TERMS\)")
def failed_elections(run, line, names, count, terms):
    won = {states[e["node"]]["current_term"] for e, states in run.entered("leader")}
    stood = [(e["node"], s[e["node"]]["current_term"]) for e, s in run.entered("candidate", line)]
    low, high = bounds(terms)
    lost = [(node, term) for node, term in stood if term not in won and low <= term <= high]
    assert nodes(names) <= {node for node, _ in lost}
    assert {low, high} <= {term for _, term in lost}
    # A page leaves out a term that is still undecided, or that will have a winner after all.
    exact = len({term for _, term in lost})
    assert int(count) == exact if run.is_over else int(count) <= exact


def removals(run, line):
    """Yield (event, index, term, whether it was committed, copies) for each removed entry."""
    committed = set()
    for event, before, after in run.steps():
        old, new = before[event["node"]]["log"], after[event["node"]]["log"]
        if within(line, [event]):
            for index, term in enumerate(old, 1):
                if new[index - 1 : index] != (term,):
                    copies = sum(s["log"][index - 1 : index] == (term,) for s in before.values())
                    yield event, index, term, (index, term) in committed, copies
        committed.update(enumerate(new[: after[event["node"]]["commit_index"]], 1))


@sentence(
    r"(n\d) overwrites entr\w+ ([\d–]+) of TERMS at NODES "
    r"\(uncommitted(?:, but on (\d) of (\d) nodes)?\)"
)
def overwrite(run, line, src, indexes, terms, names, copies, size):
    for node in nodes(names):
        own = [row for row in removals(run, line) if (row[0]["node"], row[0]["src"]) == (node, src)]
        assert (own[0][1], own[-1][1]) == bounds(indexes)
        assert (own[0][2], own[-1][2]) == bounds(terms)
        assert not any(is_committed for *_, is_committed, _ in own)
    if copies:
        first = next(row for row in removals(run, line) if row[1] == bounds(indexes)[1])
        assert (int(copies), int(size)) == (first[4], len(run.servers))


@sentence(r"(n\d) copies entry (\d+) to a majority, but in term (\d+) cannot commit .* term (\d+)")
def late_copy(run, line, src, index, term, entry_term):
    index, term, entry_term = int(index), int(term), int(entry_term)

    def has_majority(states):
        copies = sum(s["log"][index - 1 : index] == (entry_term,) for s in states.values())
        return 2 * copies > len(states)

    assert entry_term < term
    assert any(
        event.get("src") == src and has_majority(after) and not has_majority(before)
        for event, before, after in run.steps()
        if within(line, [event]) and after[event["node"]]["current_term"] == term
    )
    states = (after[src] for _, _, after in run.steps())
    assert all(one["commit_index"] < index for one in states if one["current_term"] == term)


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


@sentence(r"NODES overwrites? (\d+) entr\w+ at NODES \(uncommitted\)")
def counted_overwrites(run, line, senders, count, names):
    rows = [*removals(run, line)]
    assert (nodes(senders), nodes(names)) == ({r[0]["src"] for r in rows}, who(r[0] for r in rows))
    assert int(count) == len({row[1:3] for row in rows})
    assert not any(row[3] for row in rows)


@sentence(r"NODES \w+ up, but ends? far behind, with (?:at most )?(\d+) of (\d+) entries committed")
def lag(run, line, names, index, ahead):
    *_, (_, _, states) = run.steps()
    assert all(states[node]["role"] != "down" for node in nodes(names))
    assert int(index) == max(states[node]["commit_index"] for node in nodes(names))
    assert int(ahead) == max(state["commit_index"] for state in states.values())


# -- operations -----------------------------------------------------------------------------------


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
    for length in re.findall(_TIME, lasting):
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


# -- failure detectors ----------------------------------------------------------------------------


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
    for length in re.findall(_TIME, lasting):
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


# -- rumors ---------------------------------------------------------------------------------------


@sentence(r"the rumor “(\w+)” starts at (n\d)(?:, on the partition's side with (\d) nodes?)?")
def rumor_start(run, line, rumor, node, size):
    first = run.observed("Learned", rumor=rumor)[0]
    assert first["node"] == node and within(line, [first])
    sides = [side for cut in run.cuts(first["t"]) for side, _ in cut if node in side]
    assert not size or [int(size)] == [len(side) for side in sides]


@sentence(r"the rumor “(\w+)” reaches (?:all|(\d+) of) (\d+) (live )?nodes")
def spread(run, line, rumor, count, total, live):
    learned = [one for one in run.observed("Learned", rumor=rumor) if one["t"] <= line.to_us]
    up = {node for node in run.servers if not run.is_down(node, learned[-1]["step"])}
    assert (int(count or total), int(total)) == (len(who(learned) & up), len(up))
    assert bool(live) == (up != run.servers) and count != total


@sentence(r"the rumor “(\w+)” dies out after reaching (\d+) of (\d+) nodes")
def extinction(run, line, rumor, count, total):
    informed = who(run.observed("Learned", rumor=rumor))
    assert int(count) == len(informed) < int(total) == len(run.servers)
    assert informed <= who(run.observed("Removed", rumor=rumor)) | who(run.of_kind("crash"))


# -- transactions ---------------------------------------------------------------------------------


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


@sentence(r"(T\d+) aborts: NODES votes? no")
def no_vote(run, line, name, voters):
    votes = [vote for vote in run.transaction(name)["Voted"] if not vote["yes"]]
    assert within(line, votes[:1])
    assert nodes(voters) == who(vote for vote in votes if vote["t"] == votes[0]["t"])


@sentence(r"(T\d+) aborts: (n\d) crashed before it decided")
def abort_after_a_crash(run, line, name, node):
    _, began, first = first_decision(run, line, name, False)
    between = run.events[began["step"]["id"] : first["step"]["id"]]
    assert node == began["node"] and any((e["node"], e["kind"]) == (node, "crash") for e in between)


@sentence(r"(T\d+) aborts: no vote from NODES within the vote timeout \(SPAN\)")
def abort_after_a_timeout(run, line, name, silent, waited):
    _, began, first = first_decision(run, line, name, False)
    assert first["step"]["value"]["$"] == "VotesDue" and is_span(waited, [first["t"] - began["t"]])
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


@sentence(r"(\d+) transactions: (\d+) commit, (\d+) abort(?:, (\d+) cannot begin| \(.*\))?")
def counted_outcomes(run, line, total, commits, aborts, refused):
    first = {}
    for one in sorted(
        run.observed("Decided") + run.observed("Voted", yes=False), key=lambda o: o["t"]
    ):
        first.setdefault(str(one["tx"]), one)
    outcomes = [one.get("commit", False) for one in within(line, first.values())]
    assert [int(commits), int(aborts)] == [outcomes.count(True), outcomes.count(False)]
    assert int(total) == len(outcomes) + int(refused or 0)


def doubts_about(run, text):
    names = re.findall(r"T\d+", text)
    if not names:
        names = [f"T{one['step']['operation'] + 1}" for one in run.observed("Began")]
        assert int(text.split()[0]) <= len(names)
    return [row for name in names for row in run.doubts(name).values()]


@sentence(r"NODES (?:is|are) in doubt about TRANSACTIONSLASTING")
def doubt(run, line, names, transactions, lasting):
    rows = doubts_about(run, transactions)
    rows = [
        (vote, end)
        for vote, end in rows
        if vote["node"] in nodes(names) and vote["t"] <= line.to_us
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
