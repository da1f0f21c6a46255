"""Printing and parsing of node lists."""

from random import Random

import pytest

from splitbrain.sim.faults.plan import parse_plan
from splitbrain.sim.node_lists import corrected_range, format_nodes, parse_node_list

SCHEMES = ("n{}", "node-{}", "dc1-n{}", "n{:02}", "s_{:03}", "n1-n{}", "r0{}", "and{}", "db{}a")


@pytest.mark.parametrize("scheme", SCHEMES)
def test_printed_sides_of_a_partition_parse_as_the_same_nodes(scheme):
    rng, ranges = Random(scheme), 0
    for _ in range(100):
        first = rng.choice((0, 1, 7, 97))
        nodes = [scheme.format(first + n) for n in range(rng.randint(2, 8))] + ["hub", "n2"]
        nodes = list(dict.fromkeys(nodes))
        cut = rng.randint(1, len(nodes) - 1)
        order = rng.sample(nodes, len(nodes)) if rng.random() < 0.5 else nodes
        sides = order[:cut], order[cut:]
        printed = [*map(format_nodes, sides)]
        if any(text.endswith(" nodes") for text in printed):  # counted, not named
            continue
        ranges += "–" in "".join(printed)
        (fault,) = parse_plan([{"at": "1s", "partition": " | ".join(printed)}], nodes=nodes)
        parsed = [sorted(target.name for target in group) for group in fault.groups]
        assert parsed == [*map(sorted, sides)], printed
    assert ranges or scheme == "db{}a"


@pytest.mark.parametrize(
    ("text", "names"),
    [
        ("n2..n4", "n2 n3 n4"),
        ("n2 - n4", "n2 n3 n4"),
        ("n0-n2", "n0 n1 n2"),
        ("w08..w11", "w08 w09 w10 w11"),
        ("node-9-node-11", "node-9 node-10 node-11"),
        ("n7 (leader), n1–n3", "n7 n1 n2 n3"),
        ("a, b and c", "a b c"),
    ],
)
def test_ranges_and_lists_are_expanded(text, names):
    assert parse_node_list(text) == names.split()


@pytest.mark.parametrize("word", ["n3..n1", "n1..n1", "n1-m3", "n1-3", "n01..n3", "n1..n999999999"])
def test_what_is_no_ascending_range_stays_one_word(word):
    assert parse_node_list(word) == [word]


def test_a_known_name_is_never_a_range():
    assert parse_node_list("n1-n3, n4-n5", {"n1-n3"}.__contains__) == ["n1-n3", "n4", "n5"]


@pytest.mark.parametrize("text", ["n2 to n12", "n2-12", "n12..n2", "n2...n12", "n2—n12", "2..12"])
def test_a_near_miss_is_corrected_to_the_whole_range(text):
    assert corrected_range(text) == "n2..n12"
