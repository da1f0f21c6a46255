"""Parsing of scenario parameters by type annotation."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.protocols.values import SECOND
from tests.scenarios.process.building import NODES, made, mistakes


def test_every_supported_annotation_is_parsed(own: str) -> None:
    process = made(
        f"{own}:Own",
        {
            **{"count": 3, "pause": "2s", "share": "25%", "loud": True, "kind": 3},
            **{"start": "leader", "wait": "1s..2s", "waits": ["1s", 0], "pair": [2, "y"]},
            **{"friends": ["n1"], "weights": {"a": 1}},
        },
    )
    assert (process.nodes, process.peers) == (NODES, ("n1", "n3", "n4"))
    assert (process.count, process.pause_us, process.share) == (3, 2 * SECOND, 0.25)
    assert (process.loud, process.kind, process.start.name) == (True, 3, "LEADER")
    assert (process.wait_us, process.waits_us) == ((SECOND, 2 * SECOND), (SECOND, 0))
    assert (process.pair, process.friends) == ((2, "y"), frozenset({"n1"}))
    assert dict(process.weights.items()) == {"a": 1.0}


@pytest.mark.parametrize(
    ("parameters", "said"),
    [
        ({"count": "3"}, "count: given '3', allowed: a whole number"),
        ({"count": "3ms"}, "count: given '3ms', allowed: a whole number; a duration is for"),
        ({"count": True}, "count: given True, allowed: a whole number"),
        ({"pause": 2}, "pause: given 2, allowed: a duration with a unit"),
        ({"share": "half"}, "share: given 'half', allowed: a number such as 0.5 or a percentage"),
        ({"loud": "yes"}, "loud: given 'yes', allowed: true or false"),
        ({"kind": "c"}, "kind: given 'c', allowed: one of: a, b, 3"),
        ({"start": "king"}, "start: given 'king', allowed: a Role: follower, leader"),
        ({"wait": "2s..1s"}, "wait: given '2s..1s', allowed: a duration"),
        ({"wait": ["1s"]}, "wait: given ['1s'], allowed: a duration"),
        ({"waits": ["1s", 5]}, "waits[1]: given 5, allowed: a duration"),
        ({"waits": "1s"}, "waits: given '1s', allowed: a list"),
        ({"pair": [1]}, "pair: given [1], allowed: a list of 2 values"),
        ({"friends": ["n1", 4]}, "friends[1]: given 4, allowed: a string"),
        ({"weights": {"a": "b"}}, "weights.a: given 'b', allowed: a number"),
        ({"odd": 1}, "odd: given 1, allowed: a type that scenario files cannot express (complex)"),
        ({"me": "n1"}, "me: given 'me', allowed: the parameters of"),
        ({"role": 1}, "role is state, not a parameter"),
        ({"pause_us": 5}, "write pause: with a duration"),
        ({"cuont": 5}, "did you mean 'count'?"),
    ],
)
def test_values_of_the_wrong_type_are_rejected(
    own: str, parameters: dict[str, Any], said: str
) -> None:
    full = {"count": 3, "pause": "1s", **parameters}
    (mistake,) = mistakes(f"{own}:Own", full)
    assert said in mistake


def test_unresolvable_annotations_are_reported(own: str) -> None:
    (mistake,) = mistakes(f"{own}:Unreadable", {})
    assert "NameError: name 'Missing' is not defined" in mistake
