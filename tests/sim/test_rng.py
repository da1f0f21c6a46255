"""Each RNG stream depends only on the seed and its name."""

from __future__ import annotations

from random import Random

from splitbrain.sim.rng import Streams


def test_a_draw_in_one_stream_never_shifts_another() -> None:
    alone, beside = Streams(7), Streams(7)
    beside["faults"].random()
    beside.for_node("n1").random()
    assert alone["network"].random() == beside["network"].random()
    assert alone["network"] is alone["network"]
    assert Streams(7).for_node("n2").random() == Random("splitbrain/7/node/n2").random()


def test_branch_reseeds_every_stream() -> None:
    """Includes node streams, client streams and streams created after the branch."""

    def draws(*branches: str) -> list[float]:
        streams = Streams(7)
        old, client = streams["network"], streams.new_child_stream(streams["traffic"])
        old.gauss(0, 1)  # keeps a second number for later
        for name in branches:
            streams.reseed_for_branch(name)
        assert streams.seed == 7 and streams["network"] is old
        return [old.gauss(0, 1), client.random(), streams.for_node("n1").random()]

    assert draws("a") == draws("b", "a")
    every = [*draws(), *draws("a"), *draws("b")]
    assert len(dict.fromkeys(every)) == len(every)


def test_a_private_stream_is_seeded_by_its_parent() -> None:
    assert (
        Streams(7).new_child_stream(Random(1)).random()
        == Random(Random(1).getrandbits(64)).random()
    )


def test_a_branch_may_keep_some_streams() -> None:
    streams, same = Streams(7), Streams(7)
    assert streams["nemesis"].random() == same["nemesis"].random()
    streams.reseed_for_branch("a", keep=("nemesis",))
    assert streams["nemesis"].random() == same["nemesis"].random()
    assert streams["faults"].random() != same["faults"].random()
