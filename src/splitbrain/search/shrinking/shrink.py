"""Minimize a failing scenario while preserving the kind of its failure.

The goal is to have as few faults, operations, nodes and messages as possible.

Random inputs are first made explicit: the nemesis becomes a list of faults, and the traffic a list
of operations. Greedy shrinking passes then repeat until none makes progress.

Each pass proposes smaller scenarios, called candidates, and keeps one if it violates the same
property of the same check. With a seeded bug, the correct protocol must also pass it, and so must
the class that a user's class extends, if it passes the original. The passes:

* Remove the faults that had no effect, and end the run soon after the failure.
* If more than ten faults remain, move those shortly before the violation to the start of the run.
* Remove faults, then operations, by delta debugging (Zeller and Hildebrandt, IEEE TSE 28(2), 2002).
  A repeated fault is first removed as a whole, then shortened, and only then thinned out.
* Remove nodes and idle clients, and merge faults of one kind.
* Remove ``random_ties``, service times, disk and clock settings, loss and jitter.
* Replace random loss with faults that drop particular messages, and roles with named nodes.
* Make faults shorter and triggers fire less often, and replace times with round numbers.

A script, which plays a run move by move, only loses moves. It keeps its calm.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import chain
from typing import Any

from splitbrain.scenarios.model import SCRIPT, Scenario
from splitbrain.scenarios.process.command_scenarios import has_commands
from splitbrain.scenarios.process.profiles import without_defaults
from splitbrain.scenarios.runs.fitting_record import is_general_search
from splitbrain.scenarios.runs.needed_results import arguments_equal_to_results
from splitbrain.scenarios.traffic.client_nodes import FinalReads
from splitbrain.scenarios.traffic.client_processes import Directions
from splitbrain.scenarios.traffic.spec import ScriptedCall
from splitbrain.search.shrinking import fault_reductions as fault_changes
from splitbrain.search.shrinking.candidates import BudgetExhausted, CandidateRunner, Case, Raw
from splitbrain.search.shrinking.cluster_reductions import (
    cluster_simplifications,
    fewer_nodes,
    renumber_nodes,
)
from splitbrain.search.shrinking.configuration import ConfigurationShrinker
from splitbrain.search.shrinking.message_losses import with_explicit_losses
from splitbrain.search.shrinking.workload import expand_workload, with_lowest_client_numbers
from splitbrain.sim.explore.shrink import ddmin, minimize_integer, thin_out
from splitbrain.sim.faults.faults import Fault
from splitbrain.sim.faults.moves import joined_lines, lines_of, parse_script, split_line
from splitbrain.sim.faults.plan import Plan, serialize_plan
from splitbrain.sim.units import format_duration, parse_duration

MAX_KEPT_DROPS = 3  # beyond this, a loss rate is easier to read than individual dropped messages
_FEW_FAULTS = 4  # delta debugging needs no help with this many
_LONG_PLAN = 10  # more faults than the nemesis generates by default


def _ending_by(fault: Fault, end_us: int) -> Fault:
    if (fault.until_us or 0) <= end_us:
        return fault
    # Without an end, a loss or a delay would stay in force in the calm.
    must_end = fault.without_end == "background" and fault.at_us < end_us
    return replace(fault, until_us=end_us if must_end else None)


class Shrinker:
    """Minimizes a failing scenario.

    ``tries`` runs the candidate scenarios, and ``best`` holds the smallest failing case found so
    far.
    """

    stopped = ""  # the exhausted budget, if one ended the search

    def __init__(self, case: Case, tries: CandidateRunner) -> None:
        self.best, self.tries = case, tries
        tries.original = case
        self.rest_us = max(0, case.scenario.duration_us - last_event_us(case.scenario))
        self._configuration = ConfigurationShrinker(
            case.origin, lambda: self.best.raw, partial(self.try_scenario, other_seeds=True)
        )

    def run(self) -> Case:
        """Shrink until no pass makes progress or the budget is exhausted; return the best case."""
        try:
            seen: list[Raw] = []  # the case after each round, to detect fixed points and cycles
            while self.best.raw not in seen:
                seen.append(self.best.raw)
                for one in self.passes:
                    one()
        except BudgetExhausted as spent:
            self.stopped = str(spent)
        return self.best

    @property
    def passes(self) -> Sequence[Callable[[], None]]:
        """The shrinking passes in order, with the largest reductions first."""
        if self.best.raw.get(SCRIPT):
            return (self.drop_moves,)
        return (
            self.replace_simpy_processes,
            self.drop_idle_faults,
            self.shorten,
            self.drop_idle_faults,  # some faults had an effect only in the part that was cut
            self.skip_beginning,
            self.drop_faults,
            self._configuration.simplify,
            self.drop_calls,
            self.drop_work,
            self.drop_nodes,
            self.drop_clients,
            self.merge_faults,
            self.simplify_cluster,
            self.name_losses,
            self.simplify_faults,
            self.narrow_windows,
            self.round_times,
            self.round_calls,
            self.reuse_results,
        )

    # -- trying candidates --------------------------------------------------------------------

    def try_changes(self, other_seeds: bool = False, **changes: Any) -> bool:
        """Change some keys of the smallest failing scenario, and keep the result if it still fails.

        A value of None removes the key.
        """
        raw = {**self.best.raw, **changes}
        return self.try_scenario({k: v for k, v in raw.items() if v is not None}, other_seeds)

    def try_scenario(self, raw: Raw, other_seeds: bool = False) -> bool:
        """Try a candidate scenario. If it still fails, adopt it and return True."""
        raw = raw if raw.get(SCRIPT) else without_defaults(raw)  # a script assumes no load
        if raw == self.best.raw:
            return False
        ask = self.tries.search if other_seeds else self.tries.attempt
        found = ask(raw, self.best.seed)
        if found is not None:
            self.best = found
        return found is not None

    @property
    def faults(self) -> tuple[Fault, ...]:
        """The faults of the smallest failing case so far."""
        return self.best.scenario.faults.faults

    def try_faults(self, faults: Iterable[Fault], other_seeds: bool = False) -> bool:
        """Replace the faults of the smallest failing scenario found so far.

        If the result still fails, keep it and return True.
        """
        return self.try_changes(other_seeds, faults=serialize_plan(Plan(tuple(faults))))

    # -- passes -------------------------------------------------------------------------------

    def drop_moves(self) -> None:
        """Remove the moves of a script that its failure does not need.

        That is tried only for a failure within the script. In the calm, chance could make up for a
        missing move, and the story would no longer show it.
        """
        script = self.best.raw[SCRIPT]

        def try_lines(lines: list[Raw]) -> bool:
            fewer = {**script, "moves": joined_lines(lines)}
            self.tries.fails_before_us = parse_script(fewer).end_us
            return self.try_scenario({**self.best.raw, SCRIPT: fewer})

        lines = [single for line in lines_of(script) for single in split_line(line)]
        if self.best.time_us < parse_script(script).end_us:
            ddmin(lines, try_lines)

    def replace_simpy_processes(self) -> None:
        """Replace the SimPy processes by their faults and operations, which can then shrink."""
        if self.best.raw.get("simpy") and (run := self.tries.run_of(self.best)) is not None:
            written = zip(run.plan_to_write, run.usage, strict=True)
            faults = (fault for fault, usage in written if not usage.is_repetition)
            plan = Plan(tuple(_ending_by(one, run.scenario.duration_us) for one in faults))
            changes = {"simpy": None, "faults": serialize_plan(plan.sorted())}
            if not self.try_changes(False, **changes):
                self._script_traffic(**changes)

    def drop_idle_faults(self) -> None:
        """Remove all faults that had no effect or began after the failure, in one step.

        Removing a fault that draws random numbers changes later draws, which can make the run pass.
        In that case, try again with those faults kept.
        """
        faults, failed_us = self.faults, self.best.time_us
        if len(faults) <= _FEW_FAULTS or (run := self.tries.run_of(self.best)) is None:
            return
        # A triggered fault starts when it fires, and has no effect if it never does.
        begun = [one for one in run.usage if one.start_time_us <= failed_us and not one.is_injected]
        acted = {record.index for record in run.fault_records if record.acted}
        effective = [one.fault for one in begun if one.index in acted]
        drawing = [
            one.fault
            for one in begun
            if one.index in acted or fault_changes.draws_at_random(one.fault)
        ]
        end_us = run.scenario.duration_us
        if not self.tries.is_liveness_failure:
            end_us = min(end_us, max(0, failed_us - run.startup_us) + 1)
        for kept in (effective, drawing):
            if len(kept) < len(faults) and self._try_plan(kept, end_us):
                return

    def _try_plan(self, faults: Iterable[Fault], end_us: int, other_seeds: bool = False) -> bool:
        plan = serialize_plan(Plan(tuple(faults)))
        return self.try_changes(other_seeds, faults=plan, duration=format_duration(end_us))

    def skip_beginning(self) -> None:
        """Keep only the last part of a long plan, and move it to where the plan began.

        A late violation usually needs only the faults just before it. Without this pass, every
        candidate would simulate the time before them. A liveness failure is left alone, because
        its check and its traffic have times of their own.
        """
        faults = self.faults
        if len(faults) <= _LONG_PLAN or self.tries.is_liveness_failure:
            return
        first_us, end_us = min(one.at_us for one in faults), self.best.scenario.duration_us
        for parts in (16, 8, 4):
            length_us = (end_us - first_us) // parts
            last = fault_changes.moved_earlier(faults, end_us - length_us, first_us)
            # The run takes another course, so allow it as much time again to fail.
            if self._try_plan(last, first_us + 2 * length_us, other_seeds=True):
                return self.shorten()

    def shorten(self) -> None:
        """Shorten the run to end as soon after the failure as possible.

        If the failed check is evaluated at the end of the run, as convergence is, the quiet period
        after the last fault and operation keeps its length. A shorter period could make even a
        correct protocol fail.
        """
        scenario = self.best.scenario
        run = self.tries.run_of(self.best) if scenario.kinds.has_programs else None
        end_us = scenario.duration_us
        failed_us = self.best.time_us - (run.startup_us if run is not None else 0)
        if self.tries.needs_extension:  # the run continues by itself after its faults
            low = min(end_us, scenario.faults.last_end_us() + 1)
        elif failed_us < end_us:
            low = max(failed_us, 1)
        else:
            low = min(end_us, last_event_us(scenario) + self.rest_us)
        minimize_integer(low, end_us, self._try_duration, grain=max(1, end_us // 64))

    def _try_duration(self, until_us: int) -> bool:
        """Try a shorter duration, removing the faults that would start after it."""
        return self._try_plan((one for one in self.faults if one.at_us < until_us), until_us)

    def drop_faults(self) -> None:
        """Remove as many faults as possible: first whole series, and then their repetitions."""
        faults = self.faults

        def try_groups(groups: Iterable[list[int]], series: Sequence[int] = ()) -> bool:
            kept = [faults[index] for index in sorted(chain(series, *groups))]
            return self.try_faults(kept, other_seeds=len(kept) < 4)

        groups = ddmin(fault_changes.group_by_series(faults), try_groups)
        count = len(self.faults)
        for position, series in enumerate(groups):
            others = [*groups[:position], *groups[position + 1 :]]
            groups[position] = thin_out(series, partial(try_groups, others))
        if len(self.faults) < count:  # the removed repetitions may have needed other faults
            self.drop_faults()

    def drop_calls(self) -> None:
        """List the client traffic as explicit operations, then remove as many as possible."""
        traffic = self.best.raw.get("traffic")
        if not isinstance(traffic, Mapping):
            return
        if not self.best.scenario.kinds.callers and self.try_changes(True, traffic=None):
            return
        if self.tries.needs_extension:  # only generated operations can be invoked again
            self.try_changes(True, traffic={**traffic, "clients": 1})
            return
        # A script would repeat the operations of the SimPy processes that remain.
        if "calls" not in traffic and (self.best.raw.get("simpy") or not self._script_traffic()):
            return
        calls: list[Raw] = list(self.best.raw["traffic"]["calls"])
        ddmin(calls, self._try_calls)

    def _script_traffic(self, **changes: Any) -> bool:
        """Try replacing the generated traffic by a script of the operations it produced."""
        run = self.tries.run_of(self.best)
        if run is None or run.scenario.traffic is None:
            return False
        commands = run.scenario.traffic.commands
        servers = {*run.scenario.nodes} - {*run.scenario.kinds.callers}
        # The final reads follow a script by themselves.
        final = run.cluster.get_or_create_shared_state(FinalReads).operations
        asked = run.cluster.get_or_create_shared_state(Directions).servers
        made = [
            run.scenario.traffic.call_value(
                ScriptedCall(r.invoked_us - run.startup_us, r.node, r.call, asked.get(r.id))
            )
            for r in run.history
            if type(r.call) in commands and r.node not in servers and r.id not in final
        ]
        try:
            json.dumps(made)
        except TypeError:  # a user's command has an argument that a scenario file cannot express
            return False
        return self._try_calls(made, **changes)

    def _try_calls(self, calls: list[Raw], **changes: Any) -> bool:
        if not calls:
            return False
        traffic = self.best.raw["traffic"]
        keys = ("machine", "workload", "client", "balance", "keys", "pinned")
        maelstrom_keys = ("maelstrom", "timeout", "msg_ids")
        kept = {k: v for k, v in traffic.items() if k in keys + maelstrom_keys}
        if self.best.scenario.kinds.callers:
            if "until" in traffic:
                kept["until"] = traffic["until"]
        else:
            kept = {"clients": max(int(call["client"][1:]) for call in calls), **kept}
        scripted = {**kept, "calls": calls}
        return self.try_changes(len(calls) < 4, traffic=scripted, **changes)

    def drop_clients(self) -> None:
        """Renumber the clients that have calls left, so that the idle ones before them can go."""
        traffic = self.best.raw.get("traffic")
        if not isinstance(traffic, Mapping) or not traffic.get("calls"):
            return
        kinds = self.best.scenario.kinds
        if not kinds.callers:
            # A pinned client's number selects its server.
            period = len(kinds.servers) if traffic.get("pinned") else 1
            self._try_calls(with_lowest_client_numbers(traffic["calls"], period))

    def drop_work(self) -> None:
        """Expand the workload into single operations, then remove as many as possible."""
        work = self.best.raw.get("workload")
        if not work:
            return
        run = self.tries.run_of(self.best)
        if run is not None:
            calls = (r for r in run.history if r.node in run.scenario.nodes)
            made = [(r.invoked_us - run.startup_us, r.node) for r in calls]
            self.try_changes(workload=expand_workload(work, made))
        ddmin(list(self.best.raw["workload"]), self._try_workload)

    def reuse_results(self) -> None:
        """Let an argument that happens to equal an earlier result take that result instead.

        A test that stored the receipt 1 itself would pass once receipts began at 1000.
        """
        run = self.tries.run_of(self.best) if is_general_search(self.best.scenario) else None
        for index, name in () if run is None else arguments_equal_to_results(run):
            work = list(self.best.raw["workload"])
            entry = work[index]
            for age in (1, 2, 3):
                work[index] = {**entry, "reuse": {**entry.get("reuse", {}), name: age}}
                if self.try_changes(workload=list(work)):
                    break

    def _try_workload(self, some: list[Raw]) -> bool:
        return self.try_changes(len(some) < 4, workload=some or None)

    def drop_nodes(self) -> None:
        """Remove as many nodes as possible, then renumber the rest."""
        # Maelstrom programs parse their ids, so only the last node can go, and none is renamed.
        fixed_ids = "maelstrom" in self.best.scenario.kinds.protocols
        for node in reversed(self.best.scenario.nodes):
            smaller = fewer_nodes(self.best.raw, node)
            if not any(self.try_scenario(raw, other_seeds=True) for raw in smaller) and fixed_ids:
                return
        raw = self.best.raw
        if isinstance(raw["nodes"], int) or "topology" in raw or has_commands(raw):
            return
        has_custom_names = not all(re.fullmatch(r"n\d+", node) for node in self.best.scenario.nodes)
        if not has_custom_names:
            self.try_scenario(renumber_nodes(raw), other_seeds=True)

    def merge_faults(self) -> None:
        """Merge pairs of faults that differ only in their time windows."""
        faults = list(self.faults)
        for index, one in enumerate(faults):
            for other in faults[index + 1 :]:
                both = fault_changes.merge_windows(one, other)
                if both is None:
                    continue
                rest = [fault for fault in faults if fault is not one and fault is not other]
                if self.try_faults(Plan((both, *rest)).sorted(), other_seeds=True):
                    return self.merge_faults()
        return None

    def simplify_cluster(self) -> None:
        """Remove network, disk, clock and service settings that the failure does not need."""
        for raw in cluster_simplifications(self.best.raw):
            changed = {**self.best.raw, **raw}
            self.try_scenario({k: v for k, v in changed.items() if v is not None}, other_seeds=True)

    def name_losses(self) -> None:
        """Replace random message loss by faults that drop specific messages.

        The change is kept only if a few such faults are enough to reproduce the failure.
        """
        before = self.best
        raw = with_explicit_losses(before)
        if raw is None or not self.try_scenario(raw):
            return
        try:
            self.drop_faults()
        finally:  # also revert if the budget or Ctrl-C stops the reduction early
            if len(self.faults) > MAX_KEPT_DROPS + len(before.scenario.faults):
                self.best = before

    def simplify_faults(self) -> None:
        """Reduce each fault to fewer repetitions, fewer and named targets, and fewer effects."""
        for index in range(len(self.faults)):
            self._simplify(index, fault_changes.with_fewer_repetitions)
            self._simplify(index, partial(self._targets, index))
            self._simplify(index, fault_changes.with_fewer_effects)

    def _targets(self, index: int, fault: Fault) -> Iterable[Fault]:
        run = self.tries.run_of(self.best)
        hit = run.usage[index].targets if run is not None else ()
        return fault_changes.simpler_targets(fault, hit, self.best.scenario.nodes)

    def _simplify(self, index: int, variants: Callable[[Fault], Iterable[Fault]]) -> None:
        """Repeatedly replace a fault by its first simpler variant that still fails."""
        while any(self._try_replacing(index, simpler) for simpler in variants(self.faults[index])):
            pass

    def _try_replacing(self, index: int, fault: Fault) -> bool:
        return self.try_faults(Plan(self.faults).replace(index, fault))

    def narrow_windows(self) -> None:
        """Narrow each fault's time window from both ends."""
        for index, fault in enumerate(self.faults):
            if fault.until_us is not None:
                self._narrow(index, fault.until_us - fault.at_us, self._ends_after)
                self._narrow(index, fault.until_us - fault.at_us, self._begins_before)

    def _narrow(self, index: int, length: int, try_length: Callable[[int, int], bool]) -> None:
        grain = max(1_000, length // 16)
        minimize_integer(grain, length, partial(try_length, index), grain)

    def _ends_after(self, index: int, us: int) -> bool:
        fault = self.faults[index]
        return self._try_replacing(index, replace(fault, until_us=fault.at_us + us))

    def _begins_before(self, index: int, us: int) -> bool:
        fault = self.faults[index]
        assert fault.until_us is not None
        at_us = max(fault.at_us, fault.until_us - us)
        return self._try_replacing(index, replace(fault, at_us=at_us))

    def round_times(self) -> None:
        """Round the fault times and the run's duration, as long as the run still fails."""
        for index in range(len(self.faults)):
            for fault in fault_changes.with_rounded_times(self.faults[index]):
                if self._try_replacing(index, fault):
                    break
        self._round_duration()

    def _round_duration(self) -> None:
        end_us = self.best.scenario.duration_us
        for grain in fault_changes.GRAINS:
            rounder = -(-end_us // grain) * grain
            if rounder == end_us or self.try_changes(duration=format_duration(rounder)):
                return

    def round_calls(self) -> None:
        """Simplify the times of scripted client calls to round numbers, if the run still fails."""
        traffic = self.best.raw.get("traffic")
        calls = traffic.get("calls", ()) if isinstance(traffic, Mapping) else ()
        for index in range(len(calls)):
            line = self.best.raw["traffic"]["calls"][index]
            at_us = parse_duration(line["at"])
            for grain in fault_changes.GRAINS:
                rounder = {**line, "at": format_duration(at_us // grain * grain)}
                now = list(self.best.raw["traffic"]["calls"])
                if rounder == line or self._try_calls([*now[:index], rounder, *now[index + 1 :]]):
                    break


def last_event_us(scenario: Scenario) -> int:
    """Return the time of a scenario's last fault start, fault end or operation, in µs."""
    moments = [scenario.faults.last_end_us()]
    moments += [item.last_us for item in scenario.workload]
    traffic = scenario.traffic
    if traffic is not None:
        moments += [call.at_us for call in traffic.calls]
        if not traffic.calls:
            moments.append(scenario.duration_us if traffic.until_us is None else traffic.until_us)
    return min(max(moments), scenario.duration_us)
