"""Which options a failure is said to need, given the runs that had them."""

from __future__ import annotations

from fractions import Fraction

from splitbrain.search.option_evidence import OptionEvidence

A, B, C = range(3)
ALL = frozenset({A, B, C})


def evidence() -> OptionEvidence:
    return OptionEvidence(dict.fromkeys(ALL, Fraction(1, 5)), causes=ALL, first=ALL)


def needed(found: OptionEvidence) -> list[tuple[int, ...]]:
    return [need.options for need in found.needs(0.85)]


def test_one_rerun_that_passes_names_nothing() -> None:
    found = evidence()
    found.reruns.passes[ALL - {A}] += 1
    assert needed(found) == []


def test_passes_without_an_option_name_nothing_if_the_seed_passes_with_it_too() -> None:
    found = evidence()
    found.reruns.passes.update({ALL - {A}: 10, ALL: 10})
    assert needed(found) == []


def test_failures_with_an_option_and_passes_without_it_name_it() -> None:
    found = evidence()
    found.reruns.failures[ALL] += 4
    found.reruns.passes[ALL - {A}] += 4
    assert needed(found) == [(A,)]


def test_one_failure_without_an_option_outweighs_any_number_of_passes() -> None:
    found = evidence()
    found.seeds.failures[ALL] += 5_000
    found.seeds.passes[ALL - {A}] += 5_000
    found.reruns.failures[ALL - {A}] += 1
    assert (A,) not in needed(found)


def test_a_failure_can_need_two_options_together() -> None:
    found = evidence()
    found.seeds.failures[frozenset({A, B})] += 6
    found.seeds.passes.update({ALL - {A}: 6, ALL - {B}: 6})
    assert needed(found) == [(A,), (B,)]


def test_a_failure_can_need_either_of_two_options() -> None:
    found = evidence()
    found.seeds.failures.update({frozenset({A}): 5, frozenset({B}): 5})
    found.seeds.passes[frozenset({C})] += 6
    assert needed(found) == [(A, B)]


def search(fails) -> tuple[list[tuple[int, ...]], int]:
    """Make the reruns that the evidence asks for, and return its finding and their number."""
    found, count = evidence(), 0
    while (off := found.next_to_switch_off(found.reruns, ALL)) is not None:
        outcomes = found.reruns.failures if fails(ALL - off) else found.reruns.passes
        outcomes[ALL - off] += 1
        count += 1
    return needed(found), count


def test_the_chosen_reruns_find_the_option_and_then_end() -> None:
    finding, count = search(lambda on: B in on)
    assert finding == [(B,)]
    assert count <= 12


def test_a_failure_that_needs_nothing_costs_few_reruns() -> None:
    finding, count = search(lambda on: True)
    assert finding == []
    assert count <= 3
