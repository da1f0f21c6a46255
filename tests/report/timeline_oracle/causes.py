"""The sentences that state the cause of a violation. Each is checked as of its time."""

import re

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


def check_wait(run, node, peer, text, tx=None):
    state, since = status(run, peer)
    if match := re.fullmatch(rf", which has been (down|paused) since {_AT}", text):
        assert match[1] == state and is_at(match[2], since)
        return match[1]
    assert state == "up"
    last = [one for one in sent(run, (node, peer), (peer, node)) if one[2].get("tx") == tx][-1]
    text = re.fullmatch(r", which is up; their last message(?: about it)?, (.*)", text)[1]
    rest, *restarts = check_message(text, last).split("; ")
    is_unanswered = fate_of(last) == "arrived" and last[1] == peer
    assert rest == (" and got no answer" if is_unanswered else "")
    later = [e for e in run.events[last[0]["id"] :] if (e["node"], e["kind"]) == (node, "recover")]
    said = [f"{node} restarted at {e['t'] / 1e6:.3f}s and has not asked since" for e in later[-1:]]
    assert restarts == said
    return "restarted" if restarts else fate_of(last)


def check_stall(run, text, since_us):
    node, state, at = re.fullmatch(rf"(\w+) was (\w+)(?: down| from {_AT})", text).groups()
    if state == "slowed":
        assert any(node in e["text"] and "as long" in e["text"] for e in run.of_kind("fault"))
        return
    start, end = {"down": ("crash", "recover"), "paused": ("pause", "resume")}[state]
    began = next(e for e in run.of_kind(start) if e["node"] == node and is_at(at, e))
    ends = [e for e in run.of_kind(end) if e["node"] == node and e["id"] > began["id"]]
    assert not ends or ends[0]["t"] > since_us


def check_gap(run, whole, text, timeout_us):
    pattern = rf"(\w+) heard nothing from (\w+) for ({TIME}) in all, "
    pattern += rf"and its timeout was ({TIME}); (.*)"
    node, peer, gap, timeout, why = re.fullmatch(pattern, text).groups()
    step = run.observed("Suspect", node=node, peer=peer, t=run.now)[0]["step"]
    own = [e for e in whole.events if e["node"] == node and e["kind"] in ("message", "start")]
    heard = [e for e in own if e["id"] < step["id"] and e.get("src", peer) == peer][-1]
    later = [e["t"] for e in own if e["id"] > step["id"] and e.get("src") == peer]
    assert is_span(gap, [(later or [whole.now])[0] - heard["t"]])
    assert heard["kind"] == "start" or not timeout_us or is_span(timeout, [timeout_us])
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


def check_cause(run, whole, text, tx=None, timeout_us=None):
    """Check a sentence, and name its kind. ``whole`` is the run until its end."""
    pattern = r"(\w+) voted yes and waits for (?:(.*) \(in doubt too\) or )?the coordinator (\w+)"
    if match := re.match(f"{pattern}(.*)", text):
        node, others, peer, rest = match.groups()
        others = nodes(others) if others else set()
        links = ((node, other) for other in run.servers if other not in (node, peer))
        assert others == {one[1] for one in sent(run, *links) if one[2].get("tx") == tx}
        for voter in (node, *others):
            assert run.observed("Voted", node=voter, tx=tx, yes=True)
            assert not run.observed("Decided", node=voter, tx=tx)
        assert run.observed("Began", node=peer, tx=tx)
        return "in doubt", check_wait(run, node, peer, rest, tx)
    if match := re.match(r"the coordinator (\w+) has counted no yes from (\w+)(.*)", text):
        node, peer, rest = match.groups()
        assert peer in run.observed("Began", node=node, tx=tx)[0]["participants"]
        assert not run.observed("Counted", tx=tx, participant=peer)
        return "counting", check_wait(run, node, peer, rest, tx)
    if match := re.match(r"(\w+) waits for (\w+)(.*)", text):
        return "client", check_wait(run, *match.groups())
    if match := re.match(r"(\w+) still suspects (\w+), whose last message to it, (.*)", text):
        assert not check_message(match[3], sent(run, (match[2], match[1]))[-1])
        return "still suspects", True
    if match := re.match(rf"(\w+) refuses (to vote for|an append from) (\w+) at {_AT}: (.*)", text):
        (rule,) = {
            rule
            for event, rule, words in refusals(run)
            if (event["node"], event["src"], words) == match.group(1, 3, 5)
            if is_at(match[4], event) and ("entries" in event["value"]) == ("append" in match[2])
        }
        return "refusal", rule
    if match := re.match(r"(\w+) lacks the vote of (\w+)(: its request, )?(.*)", text):
        node, peer, is_lost, rest = match.groups()
        request = [one for one in sent(run, (node, peer)) if "last_log_term" in one[2]][-1]
        assert fate_of(request) == "was dropped"
        assert not check_message(rest, request) if is_lost else check_wait(run, node, peer, rest)
        return "lacks a vote", bool(is_lost)
    if match := re.match(r"(no node sent|the last message to) (\w+) .*?the rumor(?:, (.*))?", text):
        links = [(src, match[2]) for src in run.servers]
        carriers = [one for one in sent(run, *links) if "'news'" in repr(one[2])]
        assert not check_message(match[3], carriers[-1]) if match[3] else not carriers
        return "rumor", bool(carriers)
    if match := re.match(rf"(\w+) had accepted no heartbeat from (\w+) for ({TIME}), .*?; ", text):
        node, peer, gap = match.groups()
        arrived = [one for one in sent(run, (peer, node)) if fate_of(one) == "arrived"]
        step = run.observed("Suspect", node=node, peer=peer)[0]["step"]
        arrived = [one for one in arrived if one[3]["id"] < step["id"]]
        rest = check_message(text[match.end() :].removeprefix("the last message, "), arrived[-1])
        accepted = [one[3]["t"] for one in arrived if one[3].get("effects")]
        assert rest == " and did not renew the timer" and accepted[-1] < arrived[-1][3]["t"]
        assert is_span(gap, [run.now - accepted[-1]])
        return "gap", "ignored"
    pattern = rf"(\w+) had no news of (\w+) for ({TIME}) \(the last came from (\w+)\), .* ({TIME})"
    if match := re.fullmatch(rf"{pattern}(?:; (.*))?", text):
        node, peer, gap, relay, timeout, stall = match.groups()
        step = run.observed("Suspect", node=node, peer=peer, t=run.now)[0]["step"]
        own = (
            e
            for e in run.events[: step["id"]]
            if e["node"] == node and "watched" in e.get("delta", ())
        )
        *_, news = (e for e in own if peer in e["delta"]["watched"].get("~set", ()))
        assert news["src"] == relay and is_span(gap, [run.now - news["t"]])
        assert is_span(timeout, [timeout_us])
        if stall:
            check_stall(run, stall, news["t"])
        return "gap", "relayed"
    return "gap", check_gap(run, whole, text, timeout_us)
