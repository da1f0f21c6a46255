"""Publishes to a stream and reads it back. As a script, it creates the stream."""

import asyncio
import sys

import nats


async def connect(server):
    return await nats.connect(server, allow_reconnect=False, max_reconnect_attempts=1)


async def add(connection, element):
    await connection.jetstream().publish("elements", element.encode())


async def read(connection):
    stream = connection.jetstream()
    # The acknowledgement of a marker gives the stream's end, and proves that its leader is current.
    last = (await stream.publish("elements", b"marker")).seq
    messages = [stream.get_msg("elements", number) for number in range(1, last)]
    return {message.data for message in await asyncio.gather(*messages)} - {b"marker"}


async def create_stream(server):
    stream = (await connect(server)).jetstream(timeout=1)
    while True:  # until the servers have elected a leader
        try:
            return await stream.add_stream(name="elements", num_replicas=3)
        except nats.errors.Error:
            await asyncio.sleep(0.2)


if __name__ == "__main__":
    asyncio.run(create_stream(sys.argv[1]))
