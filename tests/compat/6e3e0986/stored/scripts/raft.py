"""Raft's leader election over UDP. In three terminals: python raft.py PORT PEER_PORT PEER_PORT

It has a common bug: the term and the vote are kept only in memory.
"""

import json
import random
import socket
import sys
import threading
import time
from enum import Enum

State = Enum("State", "FOLLOWER CANDIDATE LEADER")


class Node:
    def __init__(self, port, peers):
        self.port, self.peers = port, peers
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind(("127.0.0.1", port))
        self.lock = threading.Lock()
        self.state, self.current_term = State.FOLLOWER, 0
        self.voted_for, self.votes = None, set()
        self.reset_timer()

    def reset_timer(self):
        self.deadline = time.monotonic() + random.uniform(0.3, 0.6)

    def send(self, kind, *ports):
        for port in ports:
            self.socket.sendto(json.dumps([kind, self.current_term]).encode(), ("127.0.0.1", port))

    def run_timers(self):
        while True:
            time.sleep(0.05)
            with self.lock:
                if self.state is State.LEADER:
                    self.send("heartbeat", *self.peers)
                elif time.monotonic() > self.deadline:
                    self.current_term += 1
                    self.state, self.voted_for, self.votes = State.CANDIDATE, self.port, {self.port}
                    self.reset_timer()
                    self.send("request-vote", *self.peers)

    def receive(self, kind, term, sender):
        if term > self.current_term:
            self.current_term = term
            print(f"follows in term {term}")
            self.state, self.voted_for = State.FOLLOWER, None
        if term < self.current_term:
            return
        if kind == "heartbeat":
            self.state = State.FOLLOWER
            self.reset_timer()
        elif kind == "request-vote" and self.voted_for in (None, sender):
            self.voted_for = sender
            self.reset_timer()
            self.send("vote", sender)
        elif kind == "vote" and self.state is State.CANDIDATE:
            self.votes.add(sender)
            if 2 * len(self.votes) > len(self.peers) + 1:
                self.state = State.LEADER
                print(f"leads term {term}")

    def run(self):
        threading.Thread(target=self.run_timers, daemon=True).start()
        while True:
            data, (_, sender) = self.socket.recvfrom(1000)
            with self.lock:
                self.receive(*json.loads(data), sender)


if __name__ == "__main__":
    port, *peers = map(int, sys.argv[1:])
    Node(port, peers).run()
