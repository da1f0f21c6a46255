"""``splitbrain check`` on histories that are easy to pass or to refuse wrongly."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.cli.conftest import Splitbrain

SERIAL = "--consistency serializable"
EVENTUAL = "--consistency eventual --within 0s"


def edn(*calls: str) -> str:
    """Build sequential events from ``f|invoked|completed``; the last part defaults to an echo."""
    return "".join(
        f"{{:process 0, :type :{kind}, :f :{f}, :value {value}}}\n"
        for f, *values in (call.split("|") for call in calls)
        for kind, value in (("invoke", values[0]), ("ok", values[-1]))
    )


def csv(columns: str, *rows: str) -> str:
    lines = (f"a,{2 * n},{2 * n + 1},ok,{row}\n" for n, row in enumerate(rows))
    return f"client,start,end,kind,{columns}\n{''.join(lines)}"


def converged(update: str, value: str) -> str:
    return csv("op,key,value", "put,k,x", update, f"get,k,{value}", f"get,k,{value}")


APPEND, WRITE, EMPTY = "txn|[[:append 1 2]]", "txn|[[:w 1 2]]", "txn|[[:r 1 []]]"
LOG = "".join(
    f"INFO  jepsen.util - 0\t{event}\n"
    for event in (":invoke\t:write\t1", ":ok\t:write\t1", ":invoke\t:read\tnil", ":ok\t:read\t1")
)
CASES = {
    "initial list lost": (edn(APPEND, "txn|[[:r 1 [2]]]"), "--initial [9]", 1),
    "initial list lost, serializable": (edn(EMPTY), f"{SERIAL} --initial [9]", 1),
    "initial list kept": (edn(APPEND, "txn|[[:r 1 [9 2]]]"), f"{SERIAL} --initial [9]", 0),
    "initial number read as a list": (edn(EMPTY), "--initial 0", 1),
    "register read as a list": (edn(EMPTY, WRITE, WRITE, "txn|[[:r 1 2]]"), "", 1),
    "unread txn results": (edn(WRITE, "txn|[[:r 1 nil]] :result [[:r 1 7]]"), SERIAL, 2),
    "unread txn arguments": (edn("txn|[[:w 1 nil]] :arg 4"), "", 2),
    "unread txn": (edn("txn|[] :txn [[:r 1 5]]"), "", 2),
    "unread results": (edn("read|nil|nil :got 7", "write|1"), "", 2),
    "unread keyed results": (edn("read|[1 nil] :result 7", "write|[1 1]"), "", 2),
    "unread keyed arguments": (edn("write|[1 nil] :arg 3", "read|[1 nil]"), "", 2),
    "unread cas column": (csv("op,value,output", "write,1,", "cas,[1 2],false"), "", 2),
    "unread cas field": (edn("write|1", "cas|[1 2]|[1 2] :result false"), "", 2),
    "unread sums": (csv("op,value,output", "add,1,1", "add,1,1"), "--model counter", 2),
    "unread amount": (edn("add|nil :by 5", "read|nil|1"), "", 2),
    "amount in the completion": (edn("add|nil|5", "read|nil|1"), "", 2),
    "value in the completion": (edn("write|nil|5", "read|nil"), "", 2),
    "no values": (csv("op", "read", "add"), "--model set", 2),
    "unread drain": (edn("drain|nil|nil :elements [4]"), "", 2),
    "invented after delete": (converged("delete,k,", "z"), f"{EVENTUAL} --initial nil", 1),
    "invented after append": (converged("append,k,y", "z"), EVENTUAL, 1),
    "deleted": (converged("delete,k,", ""), EVENTUAL, 0),
    "appended": (converged("append,k,y", "xy"), EVENTUAL, 0),
    "write of nil": (edn("write|nil", "read|nil|3"), "--initial 3", 1),
    "counter with metadata": (csv("op,result,node", "add,,n1", "read,1,n1"), "", 0),
    "nil with metadata": (csv("op,value,node", "write,1,n1", "read,,n1"), "--nil value", 1),
    "table like EDN": ("# run 1\n" + csv("op,value", "write,{:type 1}", "read,{:type 1}"), "", 0),
    "log like JSON": ('[main] {"type":"info"}\n' + LOG, "", 0),
}


@pytest.mark.parametrize("case", CASES)
def test_exit_code(splitbrain: Splitbrain, folder: Path, case: str) -> None:
    text, options, code = CASES[case]
    (folder / "history").write_text(text)
    done = splitbrain("check", "history", *options.split())
    assert done.exit_code == code, done.output
