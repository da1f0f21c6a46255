"""Zero-padded cells of CSV histories."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

import splitbrain as sb
from splitbrain.sim.history import parse_history
from splitbrain.sim.history.jsonl import write_history

TWO_COUNTERS = ["read,01,,0", "add,01,02,", "add,1,03,", "read,01,,02", "read,1,,03"]


def table(*operations):
    """Write sequential operations, each given as "op,key,value,result"."""
    rows = (f"a,{2 * n},{2 * n + 1},ok,{one}\n" for n, one in enumerate(operations))
    return ("client,start,end,kind,op,key,value,result\n" + "".join(rows)).encode()


def verdict(data, consistency=None, **options):
    return sb.check_history(parse_history(data, **options), consistency=consistency).verdict


@pytest.mark.parametrize(
    ("operations", "expected"),
    [
        (["add,,07,", "add,,003,", "read,,,10"], "ok"),
        (["read,,,00", "add,,07,", "read,,,08"], "violated"),
        (["add,,07,", "read,,,[07]"], "ok"),
        (["write,,01,", "cas,,[01 02],true", "read,,,02"], "ok"),
        (["write,,01,", "cas,,[01 02],true", "read,,,01"], "violated"),
        (["acquire,,,09", "release,,09,true", "acquire,,,10"], "ok"),
        (["acquire,,,10", "release,,10,true", "acquire,,,09"], "violated"),
        (["append,k,01,", "append,k,02,", "get,k,,0102"], "ok"),
        (["write,,01,", "write,,1,", "read,,,1"], "ok"),
    ],
)
def test_file_with_one_sensible_reading_gets_a_verdict(operations, expected):
    assert verdict(table(*operations)).verdict == expected


@pytest.mark.parametrize(
    ("operations", "consistency", "as_text", "as_numbers"),
    [
        (["put,01,x,", "put,1,y,", "get,01,,x"], None, "ok", "violated"),
        (["put,01,x,", "put,1,y,", "get,01,,x"], "sequential", "ok", "violated"),
        (TWO_COUNTERS, None, "ok", "violated"),
        (TWO_COUNTERS, "counter", "ok", "violated"),
        (["generate,,,01", "generate,,,1"], None, "ok", "violated"),
        (["write,,01,", "read,,,1"], None, "violated", "ok"),
        (["put,01,x,", "put,1.0,y,", "get,01,,x"], None, "ok", "violated"),
        (["write,,01,", "cas,,[+1 2],false", "read,,,01"], None, "ok", "violated"),
        (["enqueue,,01,", "drain,,,[1]"], None, "violated", "ok"),
    ],
)
def test_verdict_that_depends_on_padding_is_unknown(operations, consistency, as_text, as_numbers):
    data = table(*operations)
    unclear = verdict(data, consistency)
    assert unclear.verdict == "unknown" and "--untyped" in unclear.why
    assert verdict(data, consistency, untyped=False).verdict == as_text
    assert verdict(data, consistency, untyped=True).verdict == as_numbers


def test_verdict_that_depends_on_a_clients_padding_is_unknown():
    data = b"client,start,end,kind,op,value\n01,0,1,ok,write,5\n01,2,3,ok,write,6\n1,4,5,ok,read,5"
    verdicts = [verdict(data, "sequential", untyped=one).verdict for one in (None, False, True)]
    assert verdicts == ["unknown", "ok", "violated"]


def test_counter_whose_adds_are_acknowledged_has_numbers():
    assert verdict(table("add,,05,true", "read,,,05"), "counter").verdict == "ok"


def test_quoted_cell_is_text_without_doubt():
    assert verdict(table('put,"""01""",x,', "put,1,y,", 'get,"""01""",,x')).verdict == "ok"


def test_initial_value_is_read_like_the_cells():
    assert verdict(table("add,,01,", "read,,,06"), initial="05").verdict == "ok"
    assert verdict(table("read,,,05", "write,,06,", "read,,,06"), initial="05").verdict == "ok"


def test_converted_file_stays_ambiguous(tmp_path):
    write_history(tmp_path / "h.jsonl", parse_history(table("generate,,,01", "generate,,,1")))
    assert sb.check_history(tmp_path / "h.jsonl").verdict.verdict == "unknown"


@pytest.mark.slow
@settings(max_examples=30)
@given(st.lists(st.tuples(st.integers(0, 120), st.integers(1, 4)), min_size=1, max_size=5))
def test_padding_does_not_change_a_counter(amounts):
    def parse(numbers):
        rows = (f"0,invoke,add,{n}\n0,ok,add,{n}\n1,invoke,read,\n1,ok,read,{n}\n" for n in numbers)
        return parse_history(("process,type,f,value\n" + "".join(rows)).encode())

    assert parse(f"{n:0{width}}" for n, width in amounts) == parse(n for n, _ in amounts)
