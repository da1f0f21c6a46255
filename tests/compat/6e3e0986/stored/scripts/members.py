"""Membership by heartbeats over UDP. On each machine: python members.py PEER_HOST PEER_HOST"""

import asyncio
import sys
import time

PORT, PERIOD_S, TIMEOUT_S = 7000, 0.2, 1
members = {}  # by address: the status, and the time of the last heartbeat


class Heartbeats(asyncio.DatagramProtocol):
    def datagram_received(self, data, address):
        if address not in members or members[address]["status"] != "up":
            print(address[0], "is up")
        members[address] = {"status": "up", "heard": time.monotonic()}


async def main(peers):
    loop = asyncio.get_running_loop()
    transport, _ = await loop.create_datagram_endpoint(Heartbeats, local_addr=("0.0.0.0", PORT))
    while True:
        for peer in peers:
            transport.sendto(b"heartbeat", (peer, PORT))
        for address, member in members.items():
            if member["status"] == "up" and time.monotonic() - member["heard"] > TIMEOUT_S:
                member["status"] = "down"
                print(address[0], "is down")
        await asyncio.sleep(PERIOD_S)


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1:]))
