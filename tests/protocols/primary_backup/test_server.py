"""Primary-backup and its view service: unit tests, model checking and real processes."""

from __future__ import annotations

from dataclasses import replace

import pytest

from splitbrain.grpc_runner.runner import run_real
from splitbrain.protocols.api import Map
from splitbrain.protocols.client import ok
from splitbrain.protocols.clients.messages import Request, Response
from splitbrain.protocols.machines import KeyValueStore
from splitbrain.protocols.machines.kv import Get, Put
from splitbrain.protocols.primary_backup.server import (
    Data,
    DataTaken,
    Done,
    Forward,
    PrimaryBackup,
)
from splitbrain.protocols.primary_backup.view_service import Ping, TickDue, View, ViewService
from splitbrain.protocols.step import Fire, Receive, Send, Start, recovered, step
from splitbrain.scenarios.loader import load, scenario_of
from splitbrain.scenarios.reading.errors import ScenarioError
from splitbrain.scenarios.runner import run_scenario
from splitbrain.search.mutants.model_checker_models import model_for
from splitbrain.sim.explore import explore


class Service:
    """A view service, and the servers that ping it."""

    def __init__(self) -> None:
        self.process = ViewService(me="vs", dead_pings=2)
        step(self.process, Start())

    def after(self, **pings: int) -> tuple[int, str | None, str | None]:
        """Return the view after these pings and a tick. -3 means a crash in view 3."""
        for server, number in pings.items():
            step(self.process, Receive(server, Ping(max(number, 0), max(-number, 0))))
        step(self.process, Fire(TickDue()))
        view = self.process.view
        return view.number, view.primary, view.backup


def test_view_service_promotes_and_replaces_servers() -> None:
    """Follow the view transitions of part A of the MIT 6.824 lab."""
    service = Service()
    assert service.after(s1=0) == (1, "s1", None)  # "accept any server at all as the first primary"
    assert service.after(s1=0, s2=0) == (1, "s1", None)  # "until the primary acknowledges"
    assert service.after(s1=1, s2=0) == (2, "s1", "s2")  # "there is no backup and an idle server"
    assert service.after(s1=2, s2=2, s3=0) == (2, "s1", "s2")
    assert service.after(s2=2, s3=0) == (2, "s1", "s2")
    assert service.after(s2=2, s3=0) == (3, "s2", "s3")  # "the backup of the previous view"
    assert service.after(s2=3, s3=3, s1=0) == (3, "s2", "s3")
    assert service.after(s2=-3, s3=3, s1=0) == (4, "s3", "s1")  # "crashed and restarted"


def test_a_backup_without_the_data_is_not_promoted() -> None:
    service = Service()
    service.after(s1=0)
    assert service.after(s1=1, s2=0) == (2, "s1", "s2")
    assert [service.after(s2=0) for _ in range(4)][-1] == (2, "s1", "s2")
    assert service.after(s1=-2, s2=0) == (2, "s1", "s2")


def test_a_crash_before_the_first_ping_of_a_view_is_noticed() -> None:
    """The backup's data come from the primary, so its ping acknowledges the view for both."""
    service = Service()
    service.after(s1=0)
    service.after(s1=1, s2=0)
    assert service.after(s1=2, s2=-2) == (3, "s1", None)
    assert service.after(s1=3, s2=-2) == (4, "s1", "s2")
    assert service.after(s1=-4, s2=4) == (5, "s2", None)


def sent(process: PrimaryBackup, src: str, message: object) -> list[tuple[str, object]]:
    """Deliver a message and return the messages sent in response."""
    return [(e.dst, e.message) for e in step(process, Receive(src, message)) if type(e) is Send]


def restarted(server: PrimaryBackup) -> PrimaryBackup:
    """The same server after a crash."""
    again: PrimaryBackup = recovered(server, {"served": server.served})
    step(again, Start())
    return again


def test_a_request_is_done_at_the_backup_first() -> None:
    """The backup gets the state, then every operation, and ignores a deposed primary."""
    primary, backup = (PrimaryBackup(me=me, view_service="vs") for me in ("s1", "s2"))
    sent(primary, "vs", View(1, "s1"))
    put, get = (Request("c1", 1, n, c, n - 1) for n, c in ((1, Put("k", 7)), (2, Get("k"))))
    assert sent(primary, "c1", put) == [("c1", Response(1, 1, ok(), "s1"))]

    ((_, data),) = sent(primary, "vs", View(2, "s1", "s2"))
    assert type(data) is Data
    assert sent(backup, "s1", data) == []  # it does not know the view yet
    sent(backup, "vs", View(2, "s1", "s2"))
    assert sent(backup, "s1", data) == [("s1", DataTaken(2))]
    assert sent(primary, "s2", DataTaken(2)) == []
    assert sent(primary, "c1", get) == [("s2", Forward(2, get))]
    assert sent(backup, "s1", Forward(2, get)) == [("s1", Done(2, get))]
    assert sent(primary, "s2", Done(2, get)) == [("c1", Response(1, 2, ok(7), "s1"))]

    sent(backup, "vs", View(3, "s2"))
    assert sent(backup, "s1", Forward(2, get)) == []


def test_an_asynchronous_primary_answers_first() -> None:
    """The backup receives the writes afterwards, one at a time."""
    primary = PrimaryBackup(me="s1", view_service="vs", synchronous=False)
    sent(primary, "vs", View(1, "s1"))
    sent(primary, "vs", View(2, "s1", "s2"))
    sent(primary, "s2", DataTaken(2))
    put, get = (Request("c1", 1, n, c, n - 1) for n, c in ((1, Put("k", 7)), (2, Get("k"))))
    answer = "c1", Response(1, 1, ok(), "s1")
    assert sent(primary, "c1", put) == [answer, ("s2", Forward(2, put))]
    assert sent(primary, "c1", get) == [("c1", Response(1, 2, ok(7), "s1"))]
    assert sent(primary, "s2", Done(2, put)) == []
    assert primary.waiting == ()


@pytest.mark.moderate
@pytest.mark.parametrize("synchronous", [False, True])
def test_asynchronous_primary_crash_loses_acknowledged_writes(synchronous: bool) -> None:
    parameters = {"parameters": {"server": {"synchronous": synchronous}}}
    run = run_scenario(scenario_of("beyond-asynchronous-backup", parameters), 1, trace=False)
    assert run.verdict.verdict == ("ok" if synchronous else "violated")


def test_restarted_server_never_starts_from_the_initial_state() -> None:
    server = PrimaryBackup(me="s1", view_service="vs")
    sent(server, "vs", View(1, "s1"))
    assert server.is_active_primary
    again = restarted(server)
    sent(again, "vs", View(1, "s1"))
    assert (again.is_active_primary, again.sessions) == (False, Map())


def test_a_restarted_backup_takes_no_old_data() -> None:
    """The primary may have applied more requests since it sent the state transfer."""
    backup, data = PrimaryBackup(me="s2", view_service="vs"), Data(2, KeyValueStore(), Map())
    sent(backup, "vs", View(2, "s1", "s2"))
    assert sent(backup, "s1", data) == [("s1", DataTaken(2))]
    again = restarted(backup)
    sent(again, "vs", View(2, "s1", "s2"))
    assert sent(again, "s1", data) == []
    sent(again, "vs", View(4, "s1", "s2"))
    assert sent(again, "s1", replace(data, view=4)) == [("s1", DataTaken(4))]


@pytest.mark.moderate
@pytest.mark.parametrize("server", ["s1", "s2"])
def test_service_survives_a_short_crash_right_after_state_transfer(server: str) -> None:
    faults = [{"at": "320ms", "for": "100ms", "crash": server}]
    run = run_scenario(scenario_of("primary-backup", {"faults": faults, "duration": "4s"}), 1)
    assert run.verdict.verdict == "ok", run.verdict


@pytest.mark.parametrize(
    "parameters", [{"ping_interval": 0}, {"server": {"resend": 0}}, {"dead_pings": 0}]
)
def test_times_of_0_are_refused(parameters: dict[str, object]) -> None:
    with pytest.raises(ScenarioError, match="given 0, allowed: at least 1"):
        scenario_of("primary-backup", {"parameters": parameters})


@pytest.mark.slow
def test_model_checker_catches_only_the_seeded_bug() -> None:
    """The only server may crash between a write and a read, at any point."""
    right = explore(model_for("begins-again", right=True))
    assert (right.verdict.verdict, right.exhausted) == ("ok", True)
    assert explore(model_for("begins-again")).verdict.verdict == "violated"


@pytest.mark.slow
@pytest.mark.parametrize("mistake", [None, "reads-alone"])
def test_a_primary_that_was_replaced_does_not_answer(mistake: str | None) -> None:
    run = run_scenario(scenario_of("primary-backup", {"mistake": mistake}), 1, trace=False)
    assert run.verdict.verdict == ("ok" if mistake is None else "violated")
    assert all(usage.touched for usage in run.usage)


@pytest.mark.slow
@pytest.mark.long
def test_primary_backup_on_real_processes_is_linearizable() -> None:
    """The history stays linearizable when one primary is killed and another partitioned."""
    faults = load("primary-backup").raw["faults"][:1]
    run = run_real(scenario_of("primary-backup", {"duration": "6s", "faults": faults}), 1)
    assert [(name, found.verdict) for name, found in run.checks if found.verdict != "ok"] == []
    views = [seen for _, _, seen, _ in run.observations if type(seen).__name__ == "NewView"]
    assert [view.primary for view in views][-1] != "s1"
