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
UPPER = OPERATIONS.replace("put", "PUT").replace("get", "GET")
COLONS = "".join(
    f'{{":process": 0, ":type": ":{kind}", ":f": ":{f}", ":value": {value}}}\n'
    for f, value in [("write", 2), ("write", 4), ("read", "SEEN")]
    for kind in ("invoke", "ok")
)


@pytest.mark.parametrize(("seen", "verdict"), [("4", "ok"), ("2", "violated")])
@pytest.mark.parametrize(
    ("text", "level"),
    [
        (OPERATIONS, "linearizable"),
        (TRANSACTIONS, "linearizable"),
        (TRANSACTIONS, "serializable"),
        (UPPER, "linearizable"),
        (UPPER.replace("result", "value"), "linearizable"),
        (COLONS, "linearizable"),
    ],
    ids=[
        "no header",
        "read and write",
        "read and write, serializable",
        "upper case",
        "upper case, no result",
        "colons",
    ],
)
def test_the_history_gets_the_verdict_of_its_usual_form(tmp_path, text, level, seen, verdict):
    (tmp_path / "history").write_text(text.replace("SEEN", seen))
    assert sb.check_history(tmp_path / "history", consistency=level).verdict == verdict


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ('{\n"history": [' + ",".join(OPERATIONS.splitlines()) + "]}", "records under 'history'"),
        (
            OPERATIONS.replace("client", "process").replace("kind", "type").replace("op", "f"),
            "client, kind and op in place of",
        ),
        (OPERATIONS.replace("put", "set"), r"rename them .* kv \(get, put"),
    ],
    ids=["wrapped", "fields of events", "unknown operation"],
)
def test_a_history_that_is_nearly_right_is_refused_with_the_remedy(tmp_path, text, message):
    (tmp_path / "history").write_text(text.replace("SEEN", "4"))
    with pytest.raises(ValueError, match=message):
        sb.check_history(tmp_path / "history")
