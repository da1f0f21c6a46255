"""A program that returns a value which nobody wrote."""

import asyncio

import splitbrain as sb


async def invented_read(node):
    print("\x1b[1;32mINFO\x1b[0m <b>up</b>")
    await asyncio.sleep(0.5)
    await node.record("get", "x", call=asyncio.sleep(0, "invented"))


def failing_run():
    faults = [{"at": "100ms", "for": "10ms", "crash": "n1"}]
    scenario = {"protocol": invented_read, "nodes": 1, "faults": faults, "duration": "1s"}
    return sb.run(scenario, checks=["linearizable"], trace=True)
