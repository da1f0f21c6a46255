"""The state of a run at one moment, computed from its trace."""

from math import inf
from types import MappingProxyType


class KnownRun:
    """The events of a run up to the time ``now``, without any later ones."""

    initial_logs = MappingProxyType({})
    vote_timeout_us = 500_000
    has_qos_table = False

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
        empty["voted_for"] = None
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

    def reconfigurations(self):
        return [event for event in self.events if "configurations" in event.get("delta", ())]

    def voters(self, node, at):
        """Return the incoming and the outgoing voters of the newest configuration in a log."""
        own = [one for one in self.reconfigurations() if one["node"] == node and one["t"] <= at]
        _, newest = own[-1]["delta"]["configurations"][-1]
        return {*newest["voters"]}, {*newest["voters_outgoing"]}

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
        """Return each period in doubt, as its yes vote or recovery and its decision or None."""
        own, periods = self.transaction(name), {}
        votes = [vote for vote in own["Voted"] if vote["yes"]]
        recoveries = self.observed("InDoubt", tx=own["Began"][0]["tx"]) if votes else []
        for start in [*votes, *recoveries]:
            later = (one for one in own["Decided"] if one["step"]["id"] >= start["step"]["id"])
            end = next((one for one in later if one["node"] == start["node"]), None)
            periods.setdefault((start["node"], end and end["step"]["id"]), (start, end))
        return list(periods.values())

    def replies(self):
        """Return the operations, each with the time and outcome of its reply, if it has one."""
        found = {event["operation"]: {**event, "end": inf} for event in self.of_kind("operation")}
        for number, (at, node, name) in enumerate(self.invocations):
            if at <= self.now and number not in found:  # its node was down or paused
                found[number] = {"t": at, "node": node, "value": {"$": name}, "end": inf}
                if self.is_down(node, {"id": sum(event["t"] <= at for event in self.events)}):
                    found[number] |= {"end": at, "outcome": "fail"}
                else:  # it waits for a paused node, and is lost if that crashes
                    crashes = [one["t"] for one in self.of_kind("crash") if one["node"] == node]
                    found[number]["lost"] = min((t for t in crashes if t >= at), default=inf)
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
