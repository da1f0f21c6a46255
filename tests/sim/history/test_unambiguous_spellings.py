"""Histories that are written differently from the usual form, but can mean only one thing."""

import pytest

import splitbrain as sb

TRANSACTIONS = """\
{:process 0, :type :invoke, :f :txn, :value [[:write :x 1] [:write :y 2]]}
{:process 0, :type :ok, :f :txn, :value [[:write :x 1] [:write :y 2]]}
{:process 0, :type :invoke, :f :txn, :value [[:write :x 3] [:write :y 4]]}
{:process 0, :type :ok, :f :txn, :value [[:write :x 3] [:write :y 4]]}
{:process 1, :type :invoke, :f :txn, :value [[:read :x] [:read :y nil]]}
{:process 1, :type :ok, :f :txn, :value [[:read :x 3] [:read :y SEEN]]}
"""
OPERATIONS = """\
{"client": "a", "start": 0, "end": 1, "kind": "ok", "op": "put", "key": "x", "value": 2}
{"client": "a", "start": 2, "end": 3, "kind": "ok", "op": "put", "key": "x", "value": 4}
{"client": "b", "start": 4, "end": 5, "kind": "ok", "op": "get", "key": "x", "result": SEEN}
"""


@pytest.mark.parametrize(("seen", "verdict"), [("4", "ok"), ("2", "violated")])
@pytest.mark.parametrize(
    ("text", "level"),
    [(OPERATIONS, "linearizable"), (TRANSACTIONS, "linearizable"), (TRANSACTIONS, "serializable")],
    ids=["no header", "read and write", "read and write, serializable"],
)
def test_the_history_gets_the_verdict_of_its_usual_form(tmp_path, text, level, seen, verdict):
    (tmp_path / "history").write_text(text.replace("SEEN", seen))
    assert sb.check_history(tmp_path / "history", consistency=level).verdict == verdict
