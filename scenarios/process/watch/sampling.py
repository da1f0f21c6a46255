"""Evaluates a command's ``watch`` at each `Checkpoint`, and notes when it could not be read.

Reading only after each step would miss a state that begins and ends within one step, or while some
thread is preempted. A feed is told that an update is unfinished for as long as a thread that has
changed its state has not yet waited for anything.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from functools import partial
from typing import Any, NamedTuple

from splitbrain._runtime.error_attribution import describe_error, is_external_stop
from splitbrain.protocols.api import SECOND, Context
from splitbrain.scenarios.process.watch import feeds
from splitbrain.scenarios.process.watch.logs import RaftLog
from splitbrain.scenarios.process.watch.peers import Peers
from splitbrain.scenarios.process.watch.submit import Submitter
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.programs.host.host import Host
from splitbrain.sim.programs.host.inspection.app_snapshots import ADDRESS
from splitbrain.sim.programs.lifecycle import AppUsage, Checkpoint
from splitbrain.sim.programs.python.scripts.expressions import Expression
from splitbrain.sim.programs.python.scripts.interpreter import interpreter_of
from splitbrain.sim.programs.python.scripts.older_instances import OlderInstances
from splitbrain.sim.programs.python.scripts.suggestions import VariableHistory
from splitbrain.sim.units import format_duration

_USUAL_START_US = SECOND // 10


class _Failure(NamedTuple):
    """Why an expression gave no value. ``what`` completes the sentence "The expression …"."""

    key: str
    what: str
    may_be_starting: bool


@dataclass(eq=False, slots=True)
class _Source:
    """A feed, the state that it read last, and the threads that are still updating that state."""

    feed: feeds.Feed
    node: str
    since_us: int
    last: Any = None
    has_yielded: bool = False  # whether its expression has given a value since the boot
    writers: set[object] = field(default_factory=set)


class _Gaps:
    """Records when a run's expressions gave no value, which is tolerated only just after a boot."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self.starting: dict[_Source, _Failure] = {}  # the sources that have given no value yet
        self.longest_start_us: dict[str, int] = {}  # by the key of a feed that has yielded
        self.problem = ""
        cluster.get_or_create_shared_state(AppUsage).readers.append(self._report)

    def describe(self, node: str, key: str, what: str) -> str:
        """Name an expression and its node, followed by ``what``."""
        text = self._cluster.nodes[node].process.command_watch.get(key, "")
        return f"on {self._cluster.describe_node(node)}, `watch: {{{key}: {text}}}` {what}"

    def _report(self) -> str:
        if why := self.problem or self._endless_start() or self._unmatched_peers():
            self._cluster.inconclusive.setdefault("unreadable-state", why)
        return why

    def _endless_start(self) -> str:
        """Describe an expression that gave no value for too long after a boot, or return ""."""
        cluster = self._cluster
        for source, failure in self.starting.items():
            node, since_us = source.node, source.since_us
            ends = (at for at, name, kind in cluster.lifecycle if (name, kind) == (node, "crash"))
            until_us = next((at for at in ends if at >= since_us), cluster.now)
            longest_us = self.longest_start_us.get(source.feed.key)
            # A node may have booted just before its crash or the end of the run.
            if longest_us is None or until_us - since_us > 2 * longest_us + SECOND:
                what = f"gave no value after the boot at {format_duration(since_us)}: it "
                why = self.describe(node, failure.key, what + failure.what)
                members = (node, *cluster.nodes[node].process.members)
                history = cluster.get_or_create_shared_state(VariableHistory)
                if likely := history.suggest(members, failure.key):
                    why += f". Likely variables: {', '.join(likely)}"
                if longest_us is not None and cluster.kinds:
                    why += ". If only some kinds of node have this state, put `watch` under those"
                return why
        return ""

    def _unmatched_peers(self) -> str:
        if "alive" not in self.longest_start_us:
            return ""
        peers = self._cluster.get_or_create_shared_state(Peers)
        for entry, node in sorted(peers.unknown.items()):
            if peers.find(entry) is None:
                what = f"lists {entry!r}, which is no node's id, host name, address or port; "
                what += "translate it to a host name, as in [f'n{index + 1}' for index in PEERS]"
                return self.describe(node, "alive", what)
        if not any(peers.listed.values()):  # every crashed node would count as detected
            what = "never listed a peer, nor did it on any other node; see in the logs if they join"
            return self.describe(peers.watchers[0], "alive", what)
        return ""


class Watcher:
    """Evaluates ``watch`` in one incarnation, without disturbing its schedule."""

    def __init__(self, host: Host) -> None:
        self._host = host
        self._gaps = host.cluster.get_or_create_shared_state(_Gaps)
        interpreter = interpreter_of(host)
        watch = host.process.command_watch
        assert interpreter is not None
        self._expressions = {key: Expression(interpreter, text) for key, text in watch.items()}
        self._older_instances = OlderInstances(host, watch.values())
        self._key = ""  # that of the latest evaluation
        self._sources = [
            _Source(feed(host), host.name, host.cluster.now)
            for feed in (feeds.Election, feeds.Membership, feeds.Commitment, RaftLog)
            if feed.key in watch
        ]
        self._submitter = Submitter(host, interpreter) if host.process.command_submit else None
        # A node may take no part in transactions, but the checks assume that it leads or monitors.
        for key in host.process._watched:
            if key not in watch and key != "decisions":
                why = f"{host.node.id} has no `watch: {{{key}: …}}`, unlike others of its kind"
                self._gaps.problem = self._gaps.problem or why

    def report_initial_state(self, ctx: Context) -> None:
        """Emit the observations of the boot, which precedes the program's start."""
        for source in self._sources:
            if isinstance(source.feed, feeds.Membership):
                for suspicion in source.feed.initial_suspicions():
                    ctx.observe(suspicion)
            elif isinstance(source.feed, RaftLog):
                source.feed.show_previous_log()

    def sample(self, checkpoint: Checkpoint, thread: object) -> None:
        """Read the state, which ``thread`` may have changed, and pass it to the feeds."""
        host = self._host
        if host.ctx is None or not host.alive or host.threads.is_observing:
            return
        if checkpoint is Checkpoint.STEP_END:
            self._older_instances.sample()
            self._prepare_suggestions()
        for source in self._sources:
            if source.feed.needs_rest and checkpoint is not Checkpoint.STEP_END:
                continue
            if source.feed.needs_rest and host.threads.is_busy:
                source.feed.postpone(partial(self._read, source.feed))
                continue
            state = self._read(source.feed)
            if state != source.last:
                if self._read(source.feed) != state:
                    what = "changes its own value; it must only read the program's state"
                    self._record_problem(source, _Failure(self._key, what, may_be_starting=False))
                source.last = state
                source.writers.add(thread)
            if checkpoint >= Checkpoint.WAITING:
                source.writers.discard(thread)
            # While a writer has not waited, its update may be unfinished. The feed must then not
            # be given a checkpoint at which the state is expected to be complete.
            if not source.writers or checkpoint < Checkpoint.WAITING:
                self._deliver(source, state, checkpoint)
            elif checkpoint is Checkpoint.STEP_END:  # a crash may follow, so treat it like a send
                self._deliver(source, state, Checkpoint.SENDING)
            else:
                self._deliver(source, state, Checkpoint.MIDWAY)
        if self._submitter is not None:
            self._submitter.schedule()

    def _prepare_suggestions(self) -> None:
        """Follow all variables if a check lacks its key, or an expression still has no value."""
        host, starting = self._host, self._gaps.starting
        is_overdue = bool(starting) and any(
            source in starting and host.cluster.now - source.since_us > _USUAL_START_US
            for source in self._sources
        )
        if (host.app_usage.needs_suggestions or is_overdue) and not host.threads.preempted:
            host.cluster.get_or_create_shared_state(VariableHistory).sample_if_due(host)

    def _read(self, feed: feeds.Feed) -> Any:
        """Return the feed's state, or a `_Failure`."""
        host, threads = self._host, self._host.threads
        # Clear the context and the current thread, so that any of the program's methods that the
        # expression calls cannot be preempted, block, print or send.
        before = host.ctx, threads.current, threads.budget
        host.ctx = threads.current = None
        try:
            state = host.observe_app(lambda _: feed.read(self._evaluate))
        except feeds.UnusableValue as error:
            return _Failure(self._key, ADDRESS.sub("", str(error)), may_be_starting=False)
        except (Exception, SystemExit) as error:
            if is_external_stop(error):
                raise
            what = f"raised {ADDRESS.sub('', describe_error(error))}"
            return _Failure(self._key, what, may_be_starting=True)
        finally:
            host.ctx, threads.current, threads.budget = before
        return _Failure(self._key, "was None", may_be_starting=True) if state is None else state

    def _evaluate(self, key: str) -> Any:
        self._key = key
        return self._expressions[key].evaluate()

    def _deliver(self, source: _Source, state: Any, checkpoint: Checkpoint) -> None:
        gaps, key = self._gaps, source.feed.key
        if isinstance(state, _Failure):
            if state.may_be_starting and not source.has_yielded:
                gaps.starting[source] = state
            elif checkpoint is Checkpoint.STEP_END or (
                checkpoint is Checkpoint.WAITING and not state.may_be_starting
            ):
                self._record_problem(source, state)
            return
        if not source.has_yielded:
            source.has_yielded = True
            gaps.starting.pop(source, None)
            start_us = self._host.cluster.now - source.since_us
            gaps.longest_start_us[key] = max(start_us, gaps.longest_start_us.get(key, 0))
        try:
            source.feed.update(state, checkpoint)
        except feeds.UnusableValue as error:
            self._record_problem(source, _Failure(key, str(error), may_be_starting=False))
        if checkpoint is Checkpoint.STEP_END and (name := self._expressions[key].crowded_class):
            text = f"a node has several instances of {name}, and `watch` reads only the newest"
            if text not in (warnings := self._host.cluster.warnings):
                warnings.append(text)

    def _record_problem(self, source: _Source, failure: _Failure) -> None:
        if not self._gaps.problem:
            why = self._gaps.describe(source.node, failure.key, failure.what)
            self._gaps.problem = f"at {format_duration(self._host.cluster.now)} {why}"
