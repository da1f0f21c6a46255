"""A type of message keeps its colour, and the types of one run can be told apart."""

from __future__ import annotations

import pytest

import splitbrain as sb
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.spec import spec_of
from splitbrain.scenarios.process.registry import PROTOCOLS
from splitbrain.views.message_colours import message_colours

pytestmark = pytest.mark.moderate


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_a_bundled_type_has_its_colour_whatever_else_is_sent(protocol: str) -> None:
    spec = spec_of(PROTOCOLS[protocol].cls)
    handled = {message.__name__ for message in spec.handlers}
    if Request in spec.handlers or spec.client:
        handled.add("Response")
    types = handled - {"Put", "Get"}  # a run has either these or a client's Request
    together = message_colours([*types, *(f"Another{number}" for number in range(8))])
    assert all(message_colours([name])[name].colour == together[name].colour for name in types)
    assert len({together[name].colour for name in types}) == min(len(types), 8)
    assert len(set(together.values())) == len(together)


def test_eight_types_of_a_user_get_eight_colours_in_any_order() -> None:
    types = ["Bid", "Win", "Lose", "Open", "Close", "Pay", "Ship", "Refund"]
    assert message_colours(types) == message_colours(reversed(types))
    assert sorted(message_colours(types).values()) == [(colour, 0) for colour in range(8)]


@pytest.mark.slow
def test_two_diagrams_give_a_type_one_colour() -> None:
    pytest.importorskip("matplotlib")
    run = sb.run({"protocol": "raft", "nodes": 3, "duration": "1s"})

    def legend(window: str) -> dict[str, str]:
        figure = sb.figure(run, "spacetime", window=window)
        (box,) = filter(None, [*figure.legends, *(axes.get_legend() for axes in figure.axes)])
        return {line.get_label(): line.get_color() for line in box.get_lines()}

    election, later = legend("0s..500ms"), legend("800ms..1s")
    assert "RequestVote" in election.keys() - later.keys()
    assert election["AppendEntries"] == later["AppendEntries"] != election["RequestVote"]
