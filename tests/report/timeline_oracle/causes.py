"""The sentences that state the cause of a violation. Each is checked as of its time.

No check looks into a message for a transaction or a node: what a sentence denies must be true of
all messages.
"""

import re
from itertools import combinations, product

from tests.report.timeline_oracle.raft import refusals
from tests.report.timeline_oracle.sentences import TIME, is_span, nodes

_AT = r"([\d.]+)s"
_MESSAGE = (
    rf"(\w+) from (\w+), (arrived|was dropped|was sent) at {_AT}"
    r"(?: \(([\w ]+)\)| and not yet handled)?"
)


def is_at(text, event):
    return text == f"{event['t'] / 1e6:.3f}"


def sent(run, *links):
    """Return the messages on some links in order, as (step, receiver, value, arrival or loss)."""
    ends = {(e["cause"], e["index"]): e for e in run.of_kind("drop") + run.of_kind("message")}
    return [
        (event, effect["send"], effect["value"], ends.get((event["id"], index)))
        for event in run.events
        for index, effect in enumerate(event.get("effects", ()))
        if (event["node"], effect.get("send")) in links
    ]


def fate_of(message):
    return {None: "was sent", "message": "arrived", "drop": "was dropped"}[
        message[3] and message[3]["kind"]
    ]


def check_message(text, message):
    """Check the message with which a text begins, and return the rest of the text."""
    match, (step, _, value, end) = re.match(_MESSAGE, text), message
    name, src, fate, at, reason = match.groups()
    assert (name, src, fate) == (value["$"], step["node"], fate_of(message))
    assert is_at(at, end or step) and (fate != "was dropped" or end["reason"].startswith(reason))
    return text[match.end() :]


def status(run, node):
    """Return whether a node is up, down or paused, and the event since which it is."""
    found = "up", None
    for event in (event for event in run.events if event["node"] == node):
        now = {"crash": "down", "recover": "up", "pause": "paused", "resume": "up"}.get(
            event["kind"]
        )
        if now and (found[0] != "down" or event["kind"] == "recover"):
            found = now, event
    return found


def check_wait(run, node, peer, text, since_us, answerable_us, tx=None):
    """Return the form of a sentence on a wait, and whether it proves that the peer is to blame."""
    messages = [one for one in sent(run, (node, peer), (peer, node)) if one[0]["t"] >= since_us]
    count = len(messages)
    if tx is not None:
        messages = [one for one in messages if one[2].get("tx", tx) == tx]
    replies = [one for one in messages if one[1] == node]
    answers = [one for one in replies if answerable_us is not None and one[0]["t"] >= answerable_us]
    is_unanswered = all(one[3] for one in replies) and "arrived" not in map(fate_of, answers)
    state, since = status(run, peer)
    if match := re.fullmatch(rf", which has been (down|paused) since {_AT}", text):
        assert match[1] == state and is_at(match[2], since) and is_unanswered
        return match[1], True
    assert state == "up"
    scope = "apart from other transactions, " if len(messages) < count else ""
    text = re.fullmatch(rf", which is up; {scope}(.*)", text)[1]
    pattern = rf"{node} restarted at {_AT}, and neither has sent the other anything since"
    if match := re.fullmatch(pattern, text):
        restart = [event for event in run.of_kind("recover") if event["node"] == node][-1]
        assert is_at(match[1], restart) and messages[-1][0]["id"] < restart["id"]
        return "restarted", is_unanswered
    pattern = (
        rf"it has sent {node} nothing since {_AT}, although (\w+) from {node} arrived at {_AT}"
    )
    if match := re.fullmatch(pattern, text):
        arrivals = (e for e in run.of_kind("message") if (e["src"], e["node"]) == (node, peer))
        *_, request = (e for e in arrivals if tx is None or e["value"].get("tx", tx) == tx)
        assert match[2] == request["value"]["$"] and is_at(match[3], request)
        assert is_at(match[1], replies[-1][0] if replies else {"t": since_us})
        assert all(one[0]["id"] < request["id"] for one in replies)
        return "silent", is_unanswered
    if match := re.fullmatch(rf"its first message to {node} after [\w ]+, (.*)", text):
        assert not check_message(match[1], answers[0])
        return "first answer", False
    assert not check_message(text.removeprefix("their last message, "), messages[-1])
    return "last message", False


def check_stall(run, text, since_us):
    pattern = rf"(\w+) was (\w+)(?: down| from {_AT}(?: to {_AT})?)"
    node, state, at, until = re.fullmatch(pattern, text).groups()
    if state == "slowed":
        assert any(node in e["text"] and "as long" in e["text"] for e in run.of_kind("fault"))
        return
    start, end = {"down": ("crash", "recover"), "paused": ("pause", "resume")}[state]
    began = next(e for e in run.of_kind(start) if e["node"] == node and is_at(at, e))
    ends = [e for e in run.of_kind(end) if e["node"] == node and e["id"] > began["id"]]
    assert not ends or ends[0]["t"] > since_us
    if until:
        assert is_at(until, ends[0])
    elif state == "down":
        assert not ends or ends[0]["t"] >= run.now


def news_of(run, node, peer):
    """Return the messages after which a detector's state shows a new sign of life of its peer."""
    return [
        event
        for event in run.of_kind("message")
        for field in ("watched", "heard_us")
        if event["node"] == node
        if peer in (change := event.get("delta", {}).get(field, {})).get("~set", change)
    ]


def check_relayed_gap(run, whole, match, timeout_us):
    node, peer, gap, relay, timeout, stall = match.groups()
    step = run.observed("Suspect", node=node, peer=peer, t=run.now)[0]["step"]
    starts = [event for event in run.of_kind("start") if event["node"] == node]
    news = sorted(news_of(whole, node, peer) + starts, key=lambda event: event["id"])
    *_, last = (event for event in news if event["id"] < step["id"])
    assert last.get("src") == relay and is_span(gap, [step["t"] - last["t"]])
    assert is_span(timeout, [timeout_us])
    arrived = [one for one in sent(run, (peer, node)) if fate_of(one) == "arrived"]
    if ignored := [one for one in arrived if last["id"] < one[3]["id"] < step["id"]]:
        latest = max(ignored, key=lambda one: one[3]["id"])
        rest = check_message(stall.removeprefix("the last message, "), latest)
        assert rest == " and did not renew the timer"
        return "relayed and ignored"
    if stall:
        check_stall(run, stall, last["t"])
    return "relayed"


def check_majority(run, text, since_us):
    """Check a sentence against the crashes and partitions, which must last from ``since_us`` on."""
    pattern = rf"no operation invoked from {_AT} to {_AT} succeeded in that time, and (.*)"
    start, end, why = re.fullmatch(pattern, text).groups()
    assert is_at(start, {"t": since_us}) and is_at(end, {"t": run.now})
    assert not [one for one in run.replies() if one["t"] >= since_us and one.get("outcome") == "ok"]
    for names, state in re.findall(r"([n\d, –]+) (?:was|were) (down|paused)", why):
        for node in nodes(names):
            assert status(run, node)[0] == state and status(run, node)[1]["t"] <= since_us
    up = sorted(node for node in run.servers if status(run, node)[0] == "up")
    paths = {(a, b) for a, b in product(up, up) if a == b or not run.is_cut(a, b, since_us)}
    for via, a, b in product(up, up, up):
        if (a, via) in paths and (via, b) in paths:
            paths.add((a, b))
    majority = len(run.servers) // 2 + 1
    if why.startswith(f"no majority of the {len(run.servers)} servers was up and connected: "):
        assert not any({*product(some, some)} <= paths for some in combinations(up, majority))
        return "split" if "separated" in why else "down"
    if match := re.match(r"the leader (\w+) could not hear a majority: .*from (.*) were dr", why):
        roles = [
            after[match[1]]["role"] for event, _, after in run.steps() if event["t"] >= since_us
        ]
        assert set(roles) == {"leader"}
        unheard = {node for node in up if (node, match[1]) not in paths}
        assert nodes(match[2]) == unheard and len(up) - len(unheard) < majority
        return "deaf leader"
    disks = dict(re.findall(rf"of (\w+) since {_AT}", why))
    assert "messages have waited for the disk" in why
    *_, (_, _, states) = run.steps()
    assert len(up) - len(disks) < majority or any(states[n]["role"] == "leader" for n in disks)
    for node, at in disks.items():
        own = sent(run, *((node, other) for other in (*run.servers, "c1", "c2")))
        unsent = [one for one in own if one[0]["t"] >= (float(at) - 0.0005) * 1e6]
        assert is_at(at, unsent[0][0]) and not any(one[3] for one in unsent)
    return "disks"


def check_gap(run, whole, text, timeout_us):
    pattern = rf"(\w+) had heard nothing from (\w+) for ({TIME})"
    pattern += rf"(?:, and its timeout was ({TIME}))?; (.*)"
    node, peer, gap, timeout, why = re.fullmatch(pattern, text).groups()
    step = run.observed("Suspect", node=node, peer=peer, t=run.now)[0]["step"]
    own = [e for e in whole.events if e["node"] == node and e["kind"] in ("message", "start")]
    heard = [e for e in own if e["id"] < step["id"] and e.get("src", peer) == peer][-1]
    later = [e["t"] for e in own if e["id"] > step["id"] and e.get("src") == peer]
    assert is_span(gap, [step["t"] - heard["t"]])
    assert (
        heard["kind"] == "start" or not (timeout and timeout_us) or is_span(timeout, [timeout_us])
    )
    # The gap in the direct messages must also be the gap in the news.
    news = [e["t"] for e in news_of(whole, node, peer) if e["id"] > heard["id"]]
    assert not news or (later and news[0] >= later[0])
    first = heard["cause"] + 1 if "src" in heard else heard["id"]
    missing = [one for one in sent(run, (peer, node)) if first <= one[0]["id"] < step["id"]]
    missing = [(*m[:3], m[3] if m[3] and m[3]["id"] < step["id"] else None) for m in missing]
    why, _, stall = why.partition(", and ")
    if stall:
        assert stall.startswith(node if missing else peer)
        check_stall(run, stall, heard["t"])
    if not missing:
        assert why == f"{peer} sent it nothing more before the suspicion"
        return "not sent"
    rest = check_message(why.removeprefix("the next message, "), missing[0])
    alike = sum(fate_of(one) == fate_of(missing[0]) for one in missing[1:])
    assert re.findall(r"\d+", rest) == ([str(alike)] if alike else [])
    return fate_of(missing[0])


def first_time(observations):
    return observations[0]["t"] if observations else None


def check_cause(run, whole, text, tx=None, timeout_us=None, invoked_us=None):
    """Check a sentence. Return its kind, its form, and whether it may be called the cause.

    ``whole`` is the run until its end.
    """
    awaited = r"(?:(.*) \(in doubt too\) or )?the coordinator (\w+)"
    pattern = rf"(\w+) voted yes and has no outcome from {awaited}"
    if match := re.match(f"{pattern}(.*)", text):
        node, others, peer, rest = match.groups()
        others = nodes(others) if others else set()
        links = ((node, other) for other in run.servers if other not in (node, peer))
        voted_us = first_time(run.observed("Voted", node=node, tx=tx))
        assert others == {one[1] for one in sent(run, *links) if one[0]["t"] >= voted_us}
        for voter in (node, *others):
            assert run.observed("Voted", node=voter, tx=tx, yes=True)
            assert not run.observed("Decided", node=voter, tx=tx)
        (began,) = run.observed("Began", node=peer, tx=tx)
        decided_us = first_time(run.observed("Decided", node=peer, tx=tx))
        return "in doubt", *check_wait(run, node, peer, rest, began["t"], decided_us, tx)
    if match := re.match(r"the coordinator (\w+) has counted no yes from (\w+)(.*)", text):
        node, peer, rest = match.groups()
        (began,) = run.observed("Began", node=node, tx=tx)
        assert peer in began["participants"]
        assert not run.observed("Counted", tx=tx, participant=peer)
        voted_us = first_time(run.observed("Voted", node=peer, tx=tx))
        return "counting", *check_wait(run, node, peer, rest, began["t"], voted_us, tx)
    if match := re.match(r"(\w+) waits for (\w+)(.*)", text):
        node, peer, rest = match.groups()
        requests = sent(run, *((node, server) for server in run.servers))
        assert {one[1] for one in requests if one[0]["t"] >= invoked_us} == {peer}
        form, is_proved = check_wait(run, node, peer, rest, invoked_us, requests[-1][0]["t"])
        if form == "silent":
            current = [one for one in requests if one[0]["t"] >= invoked_us]
            arrival = min(one[3]["id"] for one in current if fate_of(one) == "arrived")
            onward = sent(run, *((peer, other) for other in run.servers if other != peer))
            is_proved = is_proved and all(one[0]["id"] < arrival for one in onward)
        return "client", form, is_proved
    if text.startswith("no operation"):
        is_raft = any("voted_for" in event.get("delta", ()) for event in run.events)
        return "majority", check_majority(run, text, invoked_us), is_raft
    if match := re.match(r"(\w+) still suspects (\w+), whose last message to it, (.*)", text):
        assert not check_message(match[3], sent(run, (match[2], match[1]))[-1])
        return "still suspects", "last message", False
    if match := re.match(rf"(\w+) refuses (to vote for|an append from) (\w+) at {_AT}: (.*)", text):
        (rule,) = {
            rule
            for event, rule, words in refusals(run)
            if (event["node"], event["src"], words) == match.group(1, 3, 5)
            if is_at(match[4], event) and ("entries" in event["value"]) == ("append" in match[2])
        }
        return "refusal", rule, None  # it is the cause only of a lost election
    if match := re.match(r"(\w+) asked for the vote of (\w+)(, but its request, )?(.*)", text):
        node, peer, is_lost, rest = match.groups()
        request = [one for one in sent(run, (node, peer)) if "last_log_term" in one[2]][-1]
        assert fate_of(request) == "was dropped"
        if is_lost:
            assert not check_message(rest, request)
            return "vote", "was dropped", True
        return "vote", *check_wait(run, node, peer, rest, run.now + 1, None)
    pattern = r"the last message (?:to (\w+) )?that names the rumor"
    if match := re.fullmatch(rf"{pattern}(?: and that (\w+) has handled)?, (.*)", text):
        links = [(src, match[1] or match[2]) for src in run.servers]
        carriers = [one for one in sent(run, *links) if "'news'" in repr(one[2])]
        handled = [one for one in carriers if fate_of(one) == "arrived"]
        shown = (handled or carriers)[-1]
        assert not check_message(match[3], shown) and bool(match[1]) == (shown is carriers[-1])
        return "rumor", "last message", False
    if match := re.fullmatch(r"no node has sent (\w+) any message after learning the rumor", text):
        for learned in run.observed("Learned"):
            own = sent(run, (learned["node"], match[1]))
            assert all(one[0]["id"] < learned["step"]["id"] for one in own)
        return "rumor", "not sent", True
    if match := re.match(rf"(\w+) had accepted no heartbeat from (\w+) for ({TIME}), .*?; ", text):
        node, peer, gap = match.groups()
        arrived = [one for one in sent(run, (peer, node)) if fate_of(one) == "arrived"]
        step = run.observed("Suspect", node=node, peer=peer)[0]["step"]
        arrived = [one for one in arrived if one[3]["id"] < step["id"]]
        rest = check_message(text[match.end() :].removeprefix("the last message, "), arrived[-1])
        accepted = [one[3]["t"] for one in arrived if one[3].get("effects")]
        assert rest == " and did not renew the timer" and accepted[-1] < arrived[-1][3]["t"]
        assert is_span(gap, [run.now - accepted[-1]])
        return "gap", "ignored", True
    pattern = rf"(\w+) had accepted no news of (\w+) for ({TIME})"
    pattern += rf"(?: \(the last came from (\w+)\))?, and its timeout was ({TIME})(?:; (.*))?"
    if match := re.fullmatch(pattern, text):
        return "gap", check_relayed_gap(run, whole, match, timeout_us), True
    return "gap", check_gap(run, whole, text, timeout_us), True
