"""A campaign in which the class refused an operation in every seed has not tested that one."""

import pytest

import splitbrain as sb
from splitbrain.protocols.dissemination.rumor import Publish, RumorMongering

pytestmark = pytest.mark.slow


@sb.operation
class Deposit:
    pass


@sb.operation
class Close:
    pass


def is_small(state):
    return all(process.balance < 3 for process in state.values())


@sb.contract(always=[is_small])
@sb.process
class Account:
    balance: int = sb.durable(0)

    @sb.on_operation(Deposit)
    def deposit(self, ctx, id, op):
        self.balance = min(2, self.balance + 1)
        ctx.reply(id, sb.ok())

    @sb.on_operation(Close)
    def close(self, ctx, id, op):
        ctx.reply(id, sb.ok() if self.balance else sb.fail("empty"))


@sb.process
class NeverCloses(Account):
    def close(self, ctx, id, op):
        ctx.reply(id, sb.fail("wrong password"))


@sb.contract(may_refuse=[Close])
@sb.process
class Permanent(NeverCloses):
    pass


@sb.process
class InheritsDeclaration(Permanent):
    pass


@sb.process
class Silent(Account):
    def close(self, ctx, id, op):
        pass


@sb.contract(callers=[Deposit])
@sb.process
class OnlyDeposits(Account):
    pass


@sb.process
class Overflows(Account):
    def deposit(self, ctx, id, op):
        self.balance += 1
        ctx.reply(id, sb.ok())


@sb.process
class RefusesDeposits(Account):
    def deposit(self, ctx, id, op):
        ctx.reply(id, sb.fail("closed"))


def campaign(cls, seeds=12):
    return sb.campaign(sb.load(cls, episodes=False), seeds)


def test_operation_that_is_always_refused_makes_the_campaign_inconclusive():
    result = campaign(NeverCloses)
    assert (result.verdict.verdict, result.summary["verdict"]) == ("unknown", "unknown")
    for words in ("no call of Close", "wrong password", "callers=", "may_refuse=[Close]"):
        assert words in result.verdict.why


@pytest.mark.parametrize("cls", [Account, Permanent, InheritsDeclaration, Silent])
def test_operation_that_succeeds_at_times_or_is_exempt_does_not(cls):
    result = campaign(cls)
    assert result.passed and "no seed called" not in str(result.summary["notes"])


def test_operation_that_no_seed_calls_gets_a_note():
    result = campaign(OnlyDeposits)
    assert result.passed and "no seed called Close" in str(result.summary["notes"])


def test_scenario_with_faults_of_its_own_may_be_about_a_refusal():
    workload = [{"at": "1ms", "node": "n1", "invoke": "Close"}]
    scenario = {"protocol": NeverCloses, "workload": workload, "checks": "auto"}
    assert sb.campaign(scenario, 3).passed


def test_refusing_every_call_is_no_fix():
    before = campaign(Overflows)
    assert sb.fixed(before, protocol=Account).passed
    result = sb.fixed(before, protocol=RefusesDeposits)
    assert result.outcome == "unknown" and "no call of Deposit" in result.verdict.why


@pytest.mark.parametrize("entry", ["Close", Account])
def test_may_refuse_lists_only_operations_of_the_class(entry):
    with pytest.raises(TypeError, match="expected may_refuse of Account to list its operations"):
        sb.contract(may_refuse=[entry])(Account)


def publisher(expected: int):
    yield Publish("news")
    assert expected == 1


@sb.contract(callers=[publisher])
@sb.process
class GossipWithCaller(RumorMongering):
    pass


def test_family_search_that_runs_no_declared_caller_is_inconclusive():
    result = campaign(GossipWithCaller, seeds=2)
    assert result.verdict.verdict == "unknown"
    assert "no seed ran the class's callers" in result.verdict.why


@pytest.mark.parametrize(("expected", "verdict"), [(1, "ok"), (2, "violated")])
def test_family_search_runs_the_callers_of_a_workload(expected, verdict):
    workload = [{"at": "1ms", "node": "n1", "invoke": "publisher", "with": {"expected": expected}}]
    result = sb.campaign(sb.load(GossipWithCaller, workload=workload), 3)
    assert result.verdict.verdict == verdict
