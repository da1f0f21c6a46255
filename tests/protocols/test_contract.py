"""``sb.contract`` declares roles, and rejects a declaration that would have no effect."""

from __future__ import annotations

import pytest

import splitbrain as sb
from splitbrain.protocols.contract import declaration_of, field_of, kind_of


def make_process():
    @sb.process
    class Server:
        epoch: int = sb.durable(3)
        members: int = sb.volatile(7)

    return Server


def make_observation():
    @sb.observation
    class Down:
        node: str

    return Down


def test_declared_roles_are_readable_and_inherited() -> None:
    base = sb.contract(current_term="epoch", members=None, emits="Voted")(make_process())
    derived = sb.contract(emits=("Decided",))(sb.process(type("Derived", (base,), {})))
    assert (field_of(derived(), "current_term"), field_of(derived(), "members")) == (3, None)
    assert declaration_of(derived).emits == {"Voted", "Decided"}
    assert declaration_of(base).emits == {"Voted"}


def test_observation_takes_the_declared_kind() -> None:
    down = sb.contract("Suspect", peer="node")(make_observation())("n2")
    assert (kind_of(down), down.peer) == ("Suspect", "n2")


@pytest.mark.parametrize(
    ("make", "kind", "more", "message"),
    [
        (make_observation, "Suspected", {}, "did you mean 'Suspect'"),
        (make_observation, "Suspect", {"peers": "node"}, "did you mean 'peer'"),
        (make_observation, "Suspect", {"emits": "Trust"}, "is an observation"),
        (
            make_process,
            "",
            {"curent_term": "epoch"},
            "did you mean 'current_term'",
        ),  # codespell:ignore
        (make_process, "", {"monitor": None}, "did you mean 'monitors'"),
        (make_process, "", {"emits": ("Vote",)}, "did you mean 'Voted'"),
        (make_process, "", {"monitors": "monitors"}, "has no field 'monitors'"),
        (make_process, "Suspect", {}, "did you mean emits="),
    ],
)
def test_mistaken_declaration_is_an_error(make, kind, more, message) -> None:
    with pytest.raises(TypeError, match=message):
        sb.contract(kind, **more)(make())
