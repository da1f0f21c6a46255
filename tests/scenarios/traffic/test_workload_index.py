"""``{i}`` in the arguments of a repeated operation."""

import pytest

import splitbrain as sb

pytestmark = pytest.mark.moderate


def test_index_in_mapping_keys_gives_each_transaction_its_own_keys():
    call = {"at": "1s", "every": "1ms", "times": 3, "node": "n1", "invoke": "Transact"}
    run = sb.run(
        {
            "protocol": "two-phase-commit",
            "parameters": {"shards": ["n2", "n3"]},
            "nodes": 3,
            "link": {"latency": "10ms"},
            "workload": [{**call, "with": {"write": {"n2/x{i}": "v{i}", "n3/y{i}": 1}}}],
            "duration": "3s",
        }
    )
    assert [operation.outcome.kind for operation in run.cluster.history] == ["ok"] * 3
