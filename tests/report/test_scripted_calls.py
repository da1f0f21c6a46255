"""A scripted call reads the same in the terminal and on a page, and shows what it read."""

import random
import re

import pytest

import splitbrain as sb
from splitbrain.report.run_timeline.narration import narrate
from splitbrain.report.run_timeline.record import record_run

pytestmark = pytest.mark.moderate


def in_terminal(run):
    return [(one.from_us, one.text) for one in run.timeline.entries if one.kind == "operation"]


def on_page(run):
    return [line for line in narrate(record_run(run)) if line["kind"] == "operation"]


def store_script(seed):
    """Draw six calls at any servers, of which a partition or a crash makes some fail."""
    draw = random.Random(seed)
    workload = []
    for number in range(6):
        call = draw.choice([{"invoke": "Get"}, {"invoke": "Put", "with": {"value": number}}])
        arguments = {"key": f"k{number % 2}", **call.get("with", {})}
        node = draw.choice(["leader", "leader", "follower", "n1"])
        workload.append({**call, "with": arguments, "node": node, "at": f"{500 + 110 * number}ms"})
    fault = draw.choice([{"partition": {"isolate": "leader"}}, {"crash": "n1"}])
    faults = [{"at": "700ms", **fault}]
    return {
        "protocol": "raft",
        "nodes": 3,
        "workload": workload,
        "faults": faults,
        "duration": "8s",
    }


def test_page_ends_with_the_terminals_times_and_sentences_and_reveals_no_outcome_early():
    sentences = []
    for seed in range(6):
        run = sb.run(store_script(seed), seed)
        page = on_page(run)
        assert [(line["from_us"], line["wordings"][-1][2]) for line in page] == in_terminal(run)
        revealed_us = sorted(line["wordings"][-1][0] for line in page)
        assert revealed_us == sorted(call.completed_us or run.end_us for call in run.history)
        sentences += [text for line in page for _, _, text in line["wordings"]]
    for words in ("succeeds", "returns", "is refused", "is pending", "times out"):
        assert any(words in sentence for sentence in sentences), words


@pytest.mark.parametrize("seed", range(3))
def test_transaction_shows_the_balances_that_the_earlier_ones_add_up_to(seed):
    draw = random.Random(seed)
    balances = {"n2/a": None, "n3/b": None}
    workload, expected = [], []
    for number in range(1, 7):
        if number % 2:
            key, amount = draw.choice(sorted(balances)), draw.randint(1, 9)
            balances[key] = (balances[key] or 0) + amount
            arguments = {"add": {key: amount}}
        else:
            arguments = {"read": sorted(balances)}
            expected.append(f"T{number} returns n2/a={balances['n2/a']}, n3/b={balances['n3/b']}")
        workload.append({"at": f"{number}s", "node": "n1", "invoke": "Transact", "with": arguments})
    run = sb.run({"protocol": "2pc", "nodes": 3, "workload": workload, "duration": "7s"}, seed)

    assert re.findall(r"T\d returns .*", str(run.timeline)) == expected
    assert [(line["from_us"], line["wordings"][-1][2]) for line in on_page(run)] == in_terminal(run)
