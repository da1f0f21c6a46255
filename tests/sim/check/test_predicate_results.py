"""A predicate's return value must not pass silently just because Python considers it true."""

import pytest

import splitbrain as sb
from splitbrain.sim.check.predicates import failure_message_or_none


def pair(state):
    return False, "two leaders"


def generator(state):
    return (False for _ in state.processes)


async def coroutine(state):
    return False


def scenario(check, that):
    return {"protocol": "raft", "nodes": 1, "duration": "1ms", "checks": [{check: {"that": that}}]}


@pytest.mark.parametrize("check", ["always", "finally"])
def test_false_with_a_message_is_a_violation(check):
    verdict = sb.run(scenario(check, pair)).verdict
    assert (verdict.verdict, verdict.why) == ("violated", "two leaders")


def test_flag_of_a_pair_decides_whatever_the_message():
    assert failure_message_or_none((True, "two leaders")) is None
    assert all(failure_message_or_none((False, why)) for why in ("", None, ["two leaders"]))
    assert all(
        failure_message_or_none((flag, "no leader")) == "no leader" for flag in (0, None, [])
    )


@pytest.mark.parametrize("check", ["always", "finally"])
@pytest.mark.parametrize(("that", "fix"), [(generator, "with all"), (coroutine, "without async")])
def test_lazy_result_is_an_error(check, that, fix):
    with pytest.raises(sb.ProtocolError, match=fix):
        sb.run(scenario(check, that))


@pytest.mark.parametrize("answer", [["two leaders"], [False, False], {"n1"}])
def test_collection_is_true_with_a_warning(answer):
    with pytest.warns(UserWarning, match="counts as true"):
        assert failure_message_or_none(answer) is None
