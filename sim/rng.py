"""Independent named RNG streams derived from one seed. Drawing from one never affects another.

The streams are ``network`` (latency, loss), ``faults`` (fault rules), ``nemesis`` (random targets
and plans), ``workload``, ``tie-break`` and ``node/<id>`` (timer delays and choices).
"""

from __future__ import annotations

from collections.abc import Sequence
from random import Random


class Streams:
    """The RNG streams of one run, each created on first use: ``streams["network"]``.

    ``seed`` remains the run's original seed after :meth:`reseed_for_branch`.
    """

    __slots__ = ("_made", "_private", "_root", "seed")

    def __init__(self, seed: int) -> None:
        self.seed = seed
        self._root = f"splitbrain/{seed}"
        self._made: dict[str, Random] = {}
        self._private: list[Random] = []

    def __getitem__(self, name: str) -> Random:
        stream = self._made.get(name)
        if stream is None:
            # A str seed goes through SHA-512: the same under any PYTHONHASHSEED and version.
            stream = self._made[name] = Random(f"{self._root}/{name}")
        return stream

    def new_child_stream(self, parent: Random) -> Random:
        """Create an unnamed RNG stream seeded from ``parent``, for example for one client."""
        stream = Random(parent.getrandbits(64))
        self._private.append(stream)
        return stream

    def reseed_for_branch(self, name: str, *, keep: Sequence[str] = ()) -> None:
        """Reseed the RNG streams so that the run continues with different random choices.

        The new seeds depend on ``name``, and also apply to streams created later. Streams listed in
        ``keep`` are not reseeded.

        Streams are reseeded in place, so existing references and samplers stay valid.
        """
        self._root = f"splitbrain/{self.seed}/branch {name}"
        for own, stream in self._made.items():
            if own not in keep:
                stream.seed(f"{self._root}/{own}")
        for number, stream in enumerate(self._private):
            stream.seed(f"{self._root}/private/{number}")

    def for_node(self, node: str) -> Random:
        """Return the RNG stream of one node."""
        return self[f"node/{node}"]
