"""Two-phase commit over UDP.

Start each participant with `python commit.py`, and then the coordinator with their host names.
It has a common bug: a participant that has voted yes aborts if the decision is late.
"""

import itertools
import socket
import sys
import time
from contextlib import suppress

PORT = 7000
transactions = {}  # by id: PREPARED, COMMITTED or ABORTED
sock = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
sock.bind(("0.0.0.0", PORT))


def record(tx, state):
    transactions[tx] = state
    print(tx, state)


def coordinate(participants):
    sock.settimeout(0.2)
    for tx in map(str, itertools.count(1)):
        time.sleep(0.3)
        for host in participants:
            sock.sendto(f"{tx} PREPARED".encode(), (host, PORT))
        voters = set()
        with suppress(TimeoutError):
            while len(voters) < len(participants):
                vote, voter = sock.recvfrom(100)
                if vote.decode() == tx:
                    voters.add(voter)
        record(tx, "COMMITTED" if len(voters) == len(participants) else "ABORTED")
        for host in participants:
            sock.sendto(f"{tx} {transactions[tx]}".encode(), (host, PORT))


def participate():
    sock.settimeout(1)
    while True:
        try:
            data, coordinator = sock.recvfrom(100)
        except TimeoutError:
            for tx, state in transactions.items():
                if state == "PREPARED":
                    record(tx, "ABORTED")
            continue
        tx, state = data.decode().split()
        record(tx, state)
        if state == "PREPARED":
            sock.sendto(tx.encode(), coordinator)


if __name__ == "__main__":
    if sys.argv[1:]:
        coordinate(sys.argv[1:])
    else:
        participate()
