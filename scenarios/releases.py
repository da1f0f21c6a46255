"""Keeps what an earlier release stored reproducible, although a seed now gives other events.

A stored run or campaign names the version that wrote it. `as_stored_by` turns that into the
scenario key ``release``, which then travels with the scenario: to a campaign's workers, through the
shrinker, and into the files that they write. Code that changes what a seed produces asks
``scenario.release`` through a property of its own, so that this module lists all such changes.
A new kind of fault needs none, because its row in ``sim/faults/nemesis_kinds.py`` names a release.
Nor does a change to a ``fuzz-*`` file, because earlier releases load their frozen copies.

A correction of a verdict, a metric or a text gets no property, because a wrong result is not worth
repeating. Some existing properties do change the verdict of a run with the same events, and they
stay. With ``release`` up to the one given, the checks differ from today's as follows.

0.5 (`Release.allows_for_unfinished_work`, `Release.extends_runs`)
    Replicas that differ at the end violate ``converged``, even if operations went on until then. A
    job that is missing for the default ``grace`` is lost. ``recovers`` extends a run only if the
    scenario lists it.
0.6 (`Release.allows_for_spreading`, `Release.judges_end_of_recovery`)
    ``converged`` allows no time for updates to spread. ``recovers`` misses a relapse, and makes no
    allowance for calls that queued at a client.
0.7 (`Release.recovers_from_actual_end`, `Release.checks_retries_only_if_generated`,
`Release.places_restarted_lists`, `Release.ends_all_losses`, `Release.keeps_repeating_entries`)
    ``recovers`` counts from the planned end of the faults. With any ``optional`` fault,
    ``progress`` also covers the operations that were still being retried. ``raft-logs`` is
    inconclusive if a node restarts with a list that it compacted after the last reading.
    ``loss_until`` ends neither a ``burst`` nor the losses in ``topology``. Under ``nemesis: auto``,
    each repetition of a listed fault needs an effect of its own.
0.9 (`Release.demands_service`, `Release.fits_activity_to_faults`)
    ``tolerates: auto`` has no effect, so no seed is rerun with permanent faults, and there are no
    late transactions.
    ``checks: auto`` demands neither catch-up nor the detection of a node that later returns. It
    derives no bound for a detector under a clock offset, or if some nodes have no direct link.
1.0 (`Release.demands_service_with_unusual_settings`, `Release.forbids_constant_refusal`,
`Release.reads_back_transactions`, `Release.allows_for_clocks`, `Release.checks_unknown_bounds`,
`Release.checks_leases_under_drift`)
    A subclass of Raft need not serve under a lasting fault with pinned clients, short sessions,
    learners, changing voters, or ``max_uncommitted`` without ``check_quorum``. A subclass may
    always refuse a type of operation. Late transactions read nothing back, messages may be resent
    for ever, and ``fuzz-two-phase-commit`` has no late transactions. ``checks: auto`` derives no
    bound under drift, or for gossip under an offset, and leaves out a guarantee without a bound. It
    does not check lease reads if the scenario has ``clocks``.
1.1 (`Release.omits_check_of_unread_writes`, `Release.checks_all_unknown_bounds`,
`Release.controls_own_deadlines`, `Release.spares_loopback`)
    Under ``checks: auto``, ``linearizable`` is inconclusive for a script that never reads, and
    catch-up, termination and timely detection are left out if no bound is known. A missed
    deadline of a fuzzing scenario is compared with the bundled class only for a subclass with other
    parameters. A one-way partition has an effect even if it meets only a node's messages to itself.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, NamedTuple

from splitbrain._version import __version__
from splitbrain.scenarios.check_origins import CHECK_ORIGINS, INFERRED
from splitbrain.sim.validation import FieldError

KEY = "release"
_VERSION = re.compile(r"(\d{1,4})\.(\d{1,4})(\.\w+)*")  # "0.7", "0.7.1" or "0.8.0.dev1"


class Release(NamedTuple):
    """A minor release of splitbrain, whose defaults and random draws a scenario uses."""

    major: int
    minor: int

    def __str__(self) -> str:
        return f"{self.major}.{self.minor}"

    @property
    def draws_disk_faults(self) -> bool:
        """Whether ``nemesis: auto`` slows down the disks of programs, and aims crashes at them."""
        return self >= (0, 5)

    @property
    def stops_traffic(self) -> bool:
        """Whether ``nemesis: auto`` stops the clients before a check of the final state."""
        return self >= (0, 5)

    @property
    def derives_timing(self) -> bool:
        """Whether default durations follow other settings, such as the heartbeat interval.

        A detector's durations follow that interval, and a client's ``deadline`` its ``timeout``.
        If this is false, a heartbeat node listed in its own ``monitors`` also monitors itself.
        """
        return self >= (0, 6)

    @property
    def picks_affected_nodes(self) -> bool:
        """Whether a random target is chosen among the nodes that the fault can affect."""
        return self >= (0, 6)

    @property
    def draws_pause_order(self) -> bool:
        """Whether a generated pause draws whether overdue timers run before queued messages."""
        return self >= (0, 6)

    @property
    def sizes_shapes_over_servers(self) -> bool:
        """Whether a partition such as ``minority`` leaves out the nodes of ``protocol: client``."""
        return self >= (0, 6)

    @property
    def has_fsync_window(self) -> bool:
        """Whether a program's messages wait only for its fsyncs, and not for all its writes."""
        return self >= (0, 6)

    @property
    def aims_at_fsync_window(self) -> bool:
        """Whether ``nemesis: auto`` aims crashes at `UnsyncedSend`, and slows down any disk.

        Otherwise it leaves a disk with ``disk.sync`` alone, unless ``max_fsync`` is given.
        """
        return self >= (0, 6)

    @property
    def targets_lone_writer(self) -> bool:
        """Whether ``nemesis: auto`` draws more disk faults if only one node writes files."""
        return self >= (0, 6)

    @property
    def draws_late_duplicates(self) -> bool:
        """Whether ``nemesis: auto`` delivers copies of messages several faults later."""
        return self >= (0, 6)

    @property
    def varies_client_nodes(self) -> bool:
        """Whether ``nemesis: auto`` varies the load of ``protocol: client``."""
        return self >= (0, 6)

    @property
    def orders_starts(self) -> bool:
        """Whether odd seeds boot kinds in the order listed, and run a new thread first."""
        return self >= (0, 6)

    @property
    def extends_runs(self) -> bool:
        """Whether a run continues, for the implicit check ``recovers``, until it has recovered."""
        return self >= (0, 6)

    @property
    def allows_for_unfinished_work(self) -> bool:
        """Whether ``converged`` and ``jobs`` are inconclusive if work may still be in progress."""
        return self >= (0, 6)

    @property
    def draws_easy_cases(self) -> bool:
        """Whether some seeds of ``nemesis: auto`` have no faults, idle clients or a late start."""
        return self >= (0, 7)

    @property
    def interleaves_backlog(self) -> bool:
        """Whether generated pauses and slowdowns have ``interleave: true``."""
        return self >= (0, 7)

    @property
    def triggers_interrupt_backlog(self) -> bool:
        """Whether a triggered fault starts between two steps of a backlog, and not after it."""
        return self >= (0, 7)

    @property
    def deposes_successors(self) -> bool:
        """Whether ``nemesis: auto`` deposes the next leader while the last one is still cut off."""
        return self >= (0, 7)

    @property
    def shortens_load(self) -> bool:
        """Whether ``nemesis: auto`` ends the load of ``protocol: client`` soon after the faults."""
        return self >= (0, 7)

    @property
    def shapes_need_target(self) -> bool:
        """Whether, with no leader, ``{minority: leader}`` cuts nothing instead of random nodes."""
        return self >= (0, 7)

    @property
    def judges_end_of_recovery(self) -> bool:
        """Whether ``recovers`` extends a run after a relapse, and allows for the clients' backlog.

        If this is false, the check also ignores a fault that ends with the run, and a type of
        operation that was refused even before the faults.
        """
        return self >= (0, 7)

    @property
    def allows_for_spreading(self) -> bool:
        """Whether ``converged`` is inconclusive soon after the last update or fault."""
        return self >= (0, 7)

    @property
    def corrects_initial_terms(self) -> bool:
        """Whether Raft's default terms and votes rule out a second leader of a term in ``logs``."""
        return self >= (0, 7)

    @property
    def monitors_senders(self) -> bool:
        """Whether, on a directed topology, a heartbeat node monitors those that can send to it."""
        return self >= (0, 7)

    @property
    def informs_coordinator(self) -> bool:
        """Whether Paxos Commit's acceptors report every ballot to the coordinator too."""
        return self >= (0, 7)

    @property
    def recovers_from_actual_end(self) -> bool:
        """Whether ``recovers`` counts from when the faults were over, and not from their plan."""
        return self >= (0, 8)

    @property
    def ends_all_losses(self) -> bool:
        """Whether a plain ``loss_until`` also ends bursts, and the losses in ``topology``."""
        return self >= (0, 8)

    @property
    def keeps_repeating_entries(self) -> bool:
        """Whether a repeating fault stays one entry when faults are added to the scenario's list.

        Its repetitions then come after the added faults, in the plan and within one instant.
        """
        return self >= (0, 8)

    @property
    def checks_retries_only_if_generated(self) -> bool:
        """Whether ``progress`` covers retried operations only under the faults of ``auto``.

        Otherwise any ``optional`` fault is taken for one of those.
        """
        return self >= (0, 8)

    @property
    def places_restarted_lists(self) -> bool:
        """Whether ``watch`` notices that a list was compacted between a reading and a restart.

        Otherwise the field ``raft_log`` shows its entries too early, and ``raft-logs`` stops there.
        """
        return self >= (0, 8)

    @property
    def counts_disk_pages(self) -> bool:
        """Whether a program's full disk refuses only new pages, as Linux does.

        Otherwise it refuses every new name, and the whole of every write that extends a file.
        """
        return self >= (0, 8)

    @property
    def spares_one_shot_nodes(self) -> bool:
        """Whether a nemesis never restarts a command that has ``one_shot``."""
        return self >= (0, 8)

    @property
    def finds_leaders_and_bursts_writes(self) -> bool:
        """Whether ``nemesis: auto`` finds the leader by behaviour, and draws write bursts.

        Otherwise the leader is the only declared role that one node holds, even if it never moves.
        """
        return self >= (0, 8)

    @property
    def awaits_late_detection(self) -> bool:
        """Whether ``nemesis: auto`` lengthens a run if ``memory`` excuses a late detection."""
        return self >= (0, 8)

    @property
    def ends_late_crashes(self) -> bool:
        """Whether a crash with ``escape`` still ends, if a ``recover`` came before it struck."""
        return self >= (0, 8)

    @property
    def reruns_for_late_detection(self) -> bool:
        """Whether a generated run is repeated for longer if it ends before an excused detection."""
        return self >= (0, 9)

    @property
    def fits_activity_to_faults(self) -> bool:
        """Whether the activity of ``checks: auto`` meets the faults without distorting results.

        A detector then also gets derived bounds under constant offsets and between neighbours.
        """
        return self >= (1, 0)

    @property
    def demands_service(self) -> bool:
        """Whether ``checks: auto`` and ``fuzz-raft`` demand service under faults that last.

        ``auto`` then also demands that followers catch up, and that a long outage is detected.
        """
        return self >= (1, 0)

    @property
    def replays_old_messages(self) -> bool:
        """Whether ``nemesis: auto`` delivers old messages."""
        return self >= (1, 0)

    @property
    def uses_class_defaults(self) -> bool:
        """Whether a subclass's own defaults win over the parameters of ``fuzz-*`` and ``auto``."""
        return self >= (1, 1)

    @property
    def ends_runs_early(self) -> bool:
        """Whether a generated run of a replicated log may end once its checks are decided."""
        return self >= (1, 1)

    @property
    def ends_faults_with_wait(self) -> bool:
        """Whether the generated faults that outlast a supposition's wait end with it instead."""
        return self >= (1, 1)

    @property
    def forbids_constant_refusal(self) -> bool:
        """Whether ``recovers`` fails a subclass that always refuses a type of operation."""
        return self >= (1, 1)

    @property
    def repeats_expired_calls(self) -> bool:
        """Whether the probe of ``recovers`` repeats a call that met an expired session."""
        return self >= (1, 1)

    @property
    def demands_service_with_unusual_settings(self) -> bool:
        """Whether a subclass of Raft owes service with unusual settings too, such as learners."""
        return self >= (1, 1)

    @property
    def reads_back_transactions(self) -> bool:
        """Whether two-phase commit is read back after the faults, and must stop resending."""
        return self >= (1, 1)

    @property
    def writes_twice_on_shard(self) -> bool:
        """Whether the transactions that ``checks: auto`` assumes write two keys of a shard."""
        return self >= (1, 1)

    @property
    def allows_for_slow_servers(self) -> bool:
        """Whether the clients that ``checks: auto`` assumes wait for slow disks and nodes."""
        return self >= (1, 1)

    @property
    def allows_for_clocks(self) -> bool:
        """Whether the bounds of ``checks: auto`` allow for drift, and gossip's for an offset."""
        return self >= (1, 1)

    @property
    def allows_for_further_hops(self) -> bool:
        """Whether the bound of ``checks: auto`` for gossip grows with the hops between nodes."""
        return self >= (1, 1)

    @property
    def controls_own_deadlines(self) -> bool:
        """Whether a search records any override, so that its deadlines then get a control."""
        return self >= (1, 2)

    @property
    def checks_all_unknown_bounds(self) -> bool:
        """Whether ``bound: unknown`` also serves catch-up, timely detection and termination."""
        return self >= (1, 2)

    @property
    def checks_unknown_bounds(self) -> bool:
        """Whether ``checks: auto`` uses ``bound: unknown`` where it can derive no bound."""
        return self >= (1, 1)

    @property
    def checks_leases_under_drift(self) -> bool:
        """Whether ``checks: auto`` checks lease reads if the lease allows for the clocks' drift."""
        return self >= (1, 1)

    @property
    def spares_loopback(self) -> bool:
        """Whether a node that is at both ends of a one-way partition still reaches itself."""
        return self >= (1, 2)

    @property
    def measures_recovery_from_call(self) -> bool:
        """Whether the pilot of ``nemesis: auto`` leaves out the wait for the next call.

        Otherwise a protocol that acts only when it is called seems as slow as its workload.
        """
        return self >= (1, 2)

    @property
    def adapts_portable_files(self) -> bool:
        """Whether the search of a class written from scratch follows what a pilot shows of it."""
        return self >= (1, 2)

    @property
    def fits_searches_outside_core(self) -> bool:
        """Whether a subclass's own timers and quorums also adapt a search outside the core."""
        return self >= (1, 2)

    @property
    def keeps_pinned_clients(self) -> bool:
        """Whether ``nemesis: auto`` leaves the number of pinned clients as it is written."""
        return self >= (1, 2)

    @property
    def fits_defaults_together(self) -> bool:
        """Whether a search is fitted to all of a subclass's timers at once.

        Otherwise ``initial_grace`` sets the pace, a detector's bound may ignore it, the longest
        timer stretches a long outage, and the clients' first backoff is not scaled.
        """
        return self >= (1, 2)

    @property
    def omits_check_of_unread_writes(self) -> bool:
        """Whether ``checks: auto`` leaves out ``linearizable`` for a script that never reads."""
        return self >= (1, 2)

    @property
    def draws_environments(self) -> bool:
        """Whether some seeds of a search draw an environment instead of an aimed case."""
        return self >= (1, 2)

    @property
    def draws_storms(self) -> bool:
        """Whether some seeds of a search for consensus, a store or atomic commit are storms."""
        return self >= (1, 3)

    @property
    def keeps_declared_crashes(self) -> bool:
        """Whether a search drops a drawn crash model that allows more than the class declares."""
        return self >= (1, 3)

    @property
    def keeps_size_for_own_code(self) -> bool:
        """Whether a user's test or check gets no small cluster, and has no say in its pilot.

        Nor has a subclass: the bundled class decides which sizes must work, even without calls.
        """
        return self >= (1, 3)

    @property
    def keeps_size_for_own_crashes(self) -> bool:
        """Whether a search gets no small cluster if its user lists a crash that lasts."""
        return self >= (1, 3)

    @property
    def unifies_auto_checks(self) -> bool:
        """Whether ``checks: auto`` takes a fault to end when it does, however that is written.

        The bounds and the default duration follow from that. They also allow for less silence under
        a partial loss that ends, and for more checks of a class written from scratch.
        """
        return self >= (1, 3)

    @property
    def keeps_beat_schedule(self) -> bool:
        """Whether ``sender-clock-trusted`` schedules its heartbeats as the correct class does."""
        return self >= (1, 3)

    @property
    def guesses_store_names(self) -> bool:
        """Whether the search of a store guesses its names and its leader, and times its outage."""
        return self >= (1, 3)

    @property
    def draws_many_keys_and_lost_replies(self) -> bool:
        """Whether an environment may have many keys, or lose one client's replies for long."""
        return self >= (1, 3)


def _release_of(version: object) -> Release | None:
    found = _VERSION.fullmatch(str(version))
    return Release(int(found[1]), int(found[2])) if found else None


CURRENT = Release(*map(int, __version__.split(".")[:2]))


def parse_release(value: object) -> Release:
    """Parse the scenario key ``release``, or raise FieldError."""
    release = _release_of(value)
    if release is None or release > CURRENT:
        raise FieldError(value, f'a release of splitbrain up to this one, such as "{CURRENT}"')
    return release


def release_in(data: Mapping[str, Any]) -> Release:
    """Return the release that unvalidated data names. The loader reports an invalid one."""
    release = _release_of(data.get(KEY))
    return CURRENT if release is None else min(release, CURRENT)


def release_overrides(stored: Mapping[str, Any], version: object) -> dict[str, str]:
    """Return the overrides under which a scenario runs as it did when ``version`` stored it.

    A scenario that names a release keeps it, because that is the one it ran with. Up to 1.2, none
    recorded whose its bounds are, whatever release it names.
    """
    overrides = {}
    release = _release_of(version)
    if stored.get(KEY) is not None:
        overrides[KEY] = stored[KEY]
    elif release is not None and release < CURRENT:
        overrides[KEY] = str(release)
    if release is not None and release < (1, 3) and CHECK_ORIGINS not in stored:
        overrides[CHECK_ORIGINS] = INFERRED
    return overrides


def as_stored_by(stored: Any, version: object) -> Any:
    """Return a stored scenario's data with `release_overrides` applied.

    Anything but a mapping is returned unchanged, for the loader to refuse.
    """
    if not isinstance(stored, Mapping):
        return stored
    return {**stored, **release_overrides(stored, version)}
