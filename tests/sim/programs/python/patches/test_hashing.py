"""Sets of the objects that Python creates in C iterate in the same order in every run."""

import asyncio
import subprocess
from types import CoroutineType, GeneratorType

import grpc
import pytest

import splitbrain as sb

pytestmark = pytest.mark.moderate


PROGRAM = """
import asyncio

async def answer(number):
    print("coroutine", number)

class Promise(asyncio.Future):
    pass

async def main():
    for next_answer in asyncio.as_completed([answer(number) for number in range(20)]):
        await next_answer
    for create in (
        lambda: asyncio.gather(asyncio.sleep(0)),
        lambda: (letter for letter in "ab"),
        asyncio.Future,
        Promise,
        lambda: asyncio.Task(asyncio.sleep(0)),
    ):
        objects = [create() for _ in range(20)]
        print([objects.index(one) for one in set(objects)])
        await asyncio.sleep(0.001)
"""
PRINT_OUTPUT = """
import asyncio, splitbrain as sb
before = asyncio.Future.__hash__, (generator := (x for x in "")).__hash__()
for _, _, seen, _ in sb.run({"protocol": "sets:main", "nodes": 1, "duration": "1s"}).observations:
    print(seen.text)
assert before == (asyncio.Future.__hash__, hash(generator))
"""
# The numbers are consecutive, and a set of 20 has 128 slots. The tasks get 120 to 139, and so wrap.
IN_ORDER, WRAPPED = str([*range(20)]), str([*range(8, 20), *range(8)])
EXPECTED = [*(f"coroutine {number}" for number in range(20)), *[IN_ORDER] * 4, WRAPPED]


def output(protocol):
    run = sb.run({"protocol": protocol, "nodes": 1, "duration": "1s"})
    return [seen.text for _, _, seen, _ in run.observations]


def test_coroutines_generators_and_futures_hash_in_order_of_first_use(tmp_path, monkeypatch):
    (tmp_path / "sets.py").write_text(PROGRAM)
    monkeypatch.syspath_prepend(tmp_path)
    assert output("sets:main") == EXPECTED


@pytest.mark.slow
def test_order_is_the_same_on_every_python(tmp_path, every_interpreter):
    (tmp_path / "sets.py").write_text(PROGRAM)
    command = [every_interpreter, "-c", PRINT_OUTPUT]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
    assert (done.returncode, done.stdout.splitlines()) == (0, EXPECTED), done.stderr


async def hash_generator():
    print(hash(letter for letter in ""))


def test_built_in_types_are_restored_after_a_run():
    assert output(hash_generator) == ["0"]
    for cls in (CoroutineType, GeneratorType, asyncio.Future):
        assert cls.__hash__ is object.__hash__
        with pytest.raises(TypeError, match="immutable"):
            cls.attribute = 1


async def hash_calls():
    async with grpc.aio.insecure_channel("n1:1") as channel:
        calls = [channel.unary_unary("/a/b")(b"") for _ in range(3)]
        print([hash(call) - hash(calls[0]) for call in calls], hash(calls[0]) < 100)


def test_grpc_calls_hash_in_order_of_first_use():
    assert output(hash_calls) == ["[0, 1, 2] True"]
