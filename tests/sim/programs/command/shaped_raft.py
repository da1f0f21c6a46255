"""A Raft that shows its log in the shape that its environment selects, and prints the truth.

Usage: python shaped_raft.py NUMBER. The variables and their defaults are in `OPTIONS`.
"""

import asyncio
import json
import os
import random
import socket
import sys
import threading
import time
from dataclasses import dataclass, field

OPTIONS = {
    "CONTAINER": "list",  # or dict, or json for a dict whose keys are strings
    "ENTRY": "tuple",  # or dict, or object; those two have their own index
    "FIRST": "1",  # the index of the first entry
    "PLACEHOLDER": "",  # an entry before the first one, which later stands for the snapshot
    "NOOP": "",
    "SNAPSHOTS": "",
    "RUNTIME": "threads",  # or asyncio
    "STORES": "yes",
    "BUG": "",  # vote, match, commit, truncate or deaf
}
option = {name: os.environ.get(name, default) for name, default in OPTIONS.items()}
SHIFT = int(option["FIRST"]) - 1


@dataclass(slots=True)
class Entry:
    index: int
    term: int
    command: object
    waiter: object = field(default_factory=object, compare=False)


class Server:
    def __init__(self, me):
        self.me, self.peers = me, [peer for peer in (1, 2, 3) if peer != me]
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind(("", 7000))
        # entries[0] stands for everything up to the index `dropped`.
        self.term, self.vote, self.dropped, self.entries = 0, None, 0, [[0, None]]
        if os.path.exists("state"):
            with open("state") as file:
                self.term, self.vote, self.dropped, self.entries = json.load(file)
        self.role, self.committed, self.saved, self.outbox = "follower", 0, None, []
        self.restart_timer()

    @property
    def log(self):
        pairs = [*enumerate(self.entries, self.dropped + SHIFT)][
            0 if option["PLACEHOLDER"] else 1 :
        ]
        make = {
            "tuple": lambda index, term, command: (command, term),
            "dict": lambda index, term, command: {"idx": index, "term": term, "op": [command]},
            "object": Entry,
        }[option["ENTRY"]]
        if option["CONTAINER"] == "list":
            return [make(index, *entry) for index, entry in pairs]
        key = str if option["CONTAINER"] == "json" else int
        return {key(index): make(index, *entry) for index, entry in pairs}

    @property
    def commit_index(self):
        return self.committed + SHIFT

    @property
    def last(self):
        return self.dropped + len(self.entries) - 1

    def term_at(self, index):
        return self.entries[index - self.dropped][0]

    def restart_timer(self):
        self.due = time.monotonic() + random.uniform(0.3, 0.6)

    def send(self, to, kind, *arguments):
        self.outbox.append((to, [kind, self.me, self.term, *arguments]))

    def put(self, command):
        self.socket.sendto(json.dumps(["put", 0, 0, command]).encode(), (f"n{self.me}", 7000))

    async def propose(self, command):
        self.step(["put", 0, 0, command])

    def step(self, message):
        if message:
            kind, sender, term, *arguments = message
            if term > self.term:
                self.term, self.role, self.vote = term, "follower", None
            if term == self.term or kind == "put":
                getattr(self, f"on_{kind}")(sender, *arguments)
        elif time.monotonic() >= self.due:
            self.on_timeout()
        if option["SNAPSHOTS"] and self.committed >= self.dropped + 3:
            self.entries = [[self.term_at(self.committed), None], *self.after(self.committed)]
            self.dropped = self.committed
        self.save()
        while self.outbox:
            to, message = self.outbox.pop(0)
            self.socket.sendto(json.dumps(message).encode(), (f"n{to}", 7000))

    def after(self, index):
        return self.entries[index - self.dropped + 1 :]

    def save(self):
        print(json.dumps([self.dropped, self.entries[1:], self.committed]))
        state = json.dumps([self.term, self.vote, self.dropped, self.entries])
        if option["STORES"] and state != self.saved:
            with open("new", "w") as file:
                file.write(state)
                file.flush()
                os.fsync(file.fileno())
            os.replace("new", "state")
            os.fsync(folder := os.open(".", os.O_RDONLY))
            os.close(folder)
            self.saved = state

    def on_timeout(self):
        if self.role != "leader":
            self.term, self.role, self.vote = self.term + 1, "candidate", self.me
            self.restart_timer()
            for peer in self.peers:
                self.send(peer, "ask", [self.term_at(self.last), self.last])
            return
        self.due = time.monotonic() + 0.1
        for peer, index in self.sent.items():
            previous = max(index, self.dropped)
            kind = "append" if index == previous else "snapshot"
            entries = self.after(previous)[:2]
            self.send(peer, kind, previous, self.term_at(previous), entries, self.committed)

    def on_put(self, sender, command):
        if self.role == "leader":
            self.entries.append([self.term, command])

    def on_ask(self, sender, theirs):
        is_current = theirs >= [self.term_at(self.last), self.last] or option["BUG"] == "vote"
        if is_current and self.vote in (None, sender):
            self.vote = sender
            self.restart_timer()
            self.send(sender, "vote")

    def on_vote(self, sender):
        if self.role == "candidate":
            self.role, self.sent = "leader", dict.fromkeys(self.peers, self.last)
            if option["NOOP"]:
                self.entries.append([self.term, None])
            self.on_timeout()

    def on_snapshot(self, sender, index, term, entries, committed):
        if index > self.dropped and (index > self.last or self.term_at(index) != term):
            self.dropped, self.entries = index, [[term, None]]
        self.on_append(sender, index, term, entries, committed)

    def on_append(self, sender, previous, term, entries, committed):
        self.role = "follower"
        self.restart_timer()
        if option["BUG"] == "commit":
            self.committed = max(self.committed, min(committed, self.last))
        if previous < self.dropped:
            return self.send(sender, "accepted", self.dropped)
        if previous > self.last or (self.term_at(previous) != term and option["BUG"] != "match"):
            return self.send(sender, "refused", min(max(previous - 3, 0), self.last))
        if option["BUG"] == "truncate":  # even if the message is late, and nothing conflicts
            del self.entries[previous - self.dropped + 1 :]
        for index, entry in enumerate(entries, previous + 1):
            if index > self.last or self.term_at(index) != entry[0]:
                self.entries[index - self.dropped :] = [entry]
        self.committed = max(self.committed, min(committed, previous + len(entries)))
        self.send(sender, "accepted", previous + len(entries))

    def on_refused(self, sender, index):
        if self.role == "leader" and option["BUG"] != "deaf":
            self.sent[sender] = index

    def on_accepted(self, sender, index):
        if self.role == "leader":
            self.sent[sender] = index
            if index > max(self.committed, self.dropped) and self.term_at(index) == self.term:
                self.committed = index

    def run_threads(self):
        lock = threading.Lock()

        def tick():
            while True:
                time.sleep(0.05)
                with lock:
                    self.step(None)

        threading.Thread(target=tick, daemon=True).start()
        while True:
            data = self.socket.recv(65536)
            with lock:
                self.step(json.loads(data))

    async def run_asyncio(self):
        self.socket.setblocking(False)
        loop = asyncio.get_running_loop()
        loop.add_reader(self.socket, lambda: self.step(json.loads(self.socket.recv(65536))))
        while True:
            await asyncio.sleep(0.05)
            self.step(None)


if __name__ == "__main__":
    server = Server(int(sys.argv[1]))
    server.save()
    server.run_threads() if option["RUNTIME"] == "threads" else asyncio.run(server.run_asyncio())
