"""``KIND=module:Class`` for each kind of node, in place of a scenario."""

from __future__ import annotations

import json
import shlex

import pytest

import splitbrain as sb
from tests.scenarios.searches import general_protocols as own

pytestmark = pytest.mark.moderate

BUYER, OFFICE = f"buyer={own.__name__}:Buyer", f"office={own.__name__}:BoxOffice"
FORGETFUL = f"office={own.__name__}:ForgetsSales"


def test_a_dict_of_classes_is_the_search_that_the_command_line_names():
    classes = {"buyer": own.Buyer, "office": own.BoxOffice}
    expected = sb.load("fuzz-any", protocol=classes).raw
    assert sb.load(classes).raw == sb.load(f"{BUYER} {OFFICE}").raw == expected


def test_a_kind_of_a_bundled_protocol_gets_that_search():
    scenario = sb.load("master=chain-master server=chain-replication")
    assert scenario.name == "hunt-chain"


def test_explore_convicts_only_the_class_with_the_bug(splitbrain):
    bounds = ("--crashes", 1, "--timeouts", 0, "--messages", 2)
    assert splitbrain("explore", BUYER, OFFICE, *bounds).exit_code == 0
    found = splitbrain("explore", BUYER, FORGETFUL, *bounds, "--out", "found")
    assert found.exit_code == 1 and "sold_once" in found.stdout
    assert splitbrain("replay", "found").exit_code == 0


def test_explore_prints_a_command_that_works(splitbrain):
    # The gossip never ends, so the search stops after it has completed the bound of no timeouts.
    kinds = (f"one={own.__name__}:Shard", f"other={own.__name__}:Shard", "--nodes", "one=2,other=1")
    cut = json.loads(splitbrain("explore", *kinds, "--calls", 1, "--states", 150, "--json").stdout)
    again = splitbrain(*shlex.split(cut["completed"]["command"])[1:])
    assert again.exit_code == 0 and "nodes 3" in again.stdout


def test_explore_asks_for_a_count_of_each_kind(splitbrain):
    done = splitbrain("explore", BUYER, OFFICE, "--nodes", 2)
    assert done.exit_code == 2 and "--nodes buyer=2,office=1" in done.stderr


def test_explore_takes_a_dict_of_classes():
    classes = {"buyer": own.Buyer, "office": own.ForgetsSales}
    result = sb.explore(classes, nodes={"office": 1, "buyer": 2}, crashes=1, timeouts=0, messages=2)
    assert result.run.on == "simulator"  # a script has the calls, with their records and bytes
    assert result.verdict.verdict == "violated"
    assert result.run.scenario.kinds.named == {"office": ("n1",), "buyer": ("n2", "n3")}


@pytest.mark.parametrize("command", ["fuzz", "explore"])
@pytest.mark.parametrize(
    ("words", "advice"),
    [
        ([BUYER, "mine:Office"], "KIND=mine:Office"),
        (["mine:Buyer", OFFICE], f"KIND=mine:Buyer {OFFICE}"),
        (["mine:Buyer", "mine:Office"], "KIND=mine:Buyer KIND=mine:Office"),
        ([BUYER, OFFICE, FORGETFUL], "office already runs"),
        ([BUYER, OFFICE, "nodes=4"], "--set nodes=4"),
        (["mine:Buyer", "protocol=mine:Office"], "--set protocol=mine:Office"),
        ([BUYER, "office="], "server=mine:Server"),
        ([BUYER, f"{OFFICE}s"], "BoxOffice"),
        ([BUYER, OFFICE.replace("office=", "all=")], "a node kind name"),
    ],
)
def test_a_mistake_in_the_arguments_says_what_to_write(splitbrain, command, words, advice):
    done = splitbrain(command, *words)
    assert done.exit_code == 2 and advice in done.stderr


@pytest.mark.parametrize("nodes", ["0", "65", "x", "buyer=2,1", "buyer=1,buyer=2", "buyer=", "1,2"])
def test_explore_refuses_an_invalid_number_of_nodes(splitbrain, nodes):
    done = splitbrain("explore", BUYER, OFFICE, "--nodes", nodes)
    assert done.exit_code == 2 and "client=2,server=1" in done.stderr
