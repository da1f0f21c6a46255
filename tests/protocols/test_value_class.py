"""Value classes behave as frozen dataclasses despite their optimizations."""

from dataclasses import FrozenInstanceError, field, replace

import pytest

from splitbrain.protocols.value_class import value_class


@value_class
class Tick:
    """A value class without fields."""


@value_class
class Tock:
    """A second value class without fields."""


@value_class
class Odd:
    """A value class with a custom hash."""

    def __hash__(self) -> int:
        return 7


@value_class
class Pair:
    """A value class with fields."""

    one: int
    two: tuple[int, ...] = ()


@value_class
class Made:
    """A value class with a custom ``__init__``."""

    one: int

    def __init__(self, *parts: int) -> None:
        object.__setattr__(self, "one", sum(parts))


def test_custom_init_is_preserved() -> None:
    assert Made(1, 2) == Made(3)


def test_default_factory_is_called_once_per_omitted_argument() -> None:
    numbers = iter(range(10))

    @value_class
    class Numbered:
        number: int | None = field(default_factory=numbers.__next__)

    made = [Numbered(), Numbered(None), Numbered(number=7), Numbered()]
    assert [one.number for one in made] == [0, None, 7, 1]


def test_fieldless_classes_have_distinct_hashes() -> None:
    """With equal hashes, all of a node's timers would collide in its timer table."""
    assert hash(Tick()) == hash(Tick()) != hash(Tock())
    assert {Tick(): 1, Tock(): 2}[Tick()] == 1
    assert Tick() != Tock()
    assert hash(Odd()) == 7


def test_value_classes_construct_compare_and_freeze_like_dataclasses() -> None:
    pair = Pair(1, two=(2,))
    assert pair == Pair(1, (2,)) != Pair(1)
    assert hash(pair) == hash((1, (2,)))
    assert replace(pair, one=3) == Pair(3, (2,))
    assert repr(pair) == "Pair(one=1, two=(2,))"
    with pytest.raises(FrozenInstanceError):
        pair.one = 2  # type: ignore[misc]
    with pytest.raises(TypeError):
        Pair()  # type: ignore[call-arg]
