"""What the values of ``watch`` mean: each *feed* reads some keys, and reports their changes.

A value that is read in the middle of an update may be no real state. After ``term = message.term``
and before ``role = "follower"``, for example, a deposed leader seems to lead its successor's term.
A feed therefore holds such a value back, but reports it if it would otherwise be lost.
"""

from __future__ import annotations

import re
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Mapping
from enum import Enum
from functools import lru_cache
from typing import Any
from uuid import UUID

from splitbrain.protocols.commit.messages import Began, Decided, InDoubt, Voted
from splitbrain.protocols.consensus.raft.observations import BecameLeader, SteppedDown
from splitbrain.protocols.detectors.observations import Suspect, Trust
from splitbrain.scenarios.process.watch.peers import Peers
from splitbrain.sim.programs.host.host import Host
from splitbrain.sim.programs.lifecycle import Checkpoint

Evaluate = Callable[[str], Any]
"""Returns the value of a key of ``watch``."""

_DETECTOR = "alive"
_ROLES = ("leader", "candidate", "follower")
# The words, after `_normalize`, by which programs mark a member as failed, or as up.
_FAILED = re.compile(
    "(is)?(crashed|dead|down|fail(ed)?|faulty|inactive|left|offline|suspect(ed)?|suspicious"
    "|unhealthy|unreachable)"
)
_UP = re.compile("(is)?(active|alive|healthy|live|online|reachable|up)")
# A transaction's standard state, by each word that a program may use for it. "yes" and "no" are
# votes, "open" precedes a vote, and "over" is finished without showing the outcome.
_STATES = {
    word: state
    for state, words in {
        "commit": "commit committed commited committing globalcommit docommit",  # codespell:ignore
        "abort": "abort aborted aborting globalabort doabort rollback rolledback",
        "yes": "prepared ready yes voteyes votedyes votecommit uncertain precommit precommitted",
        "no": "no voteno votedno voteabort",
        "open": "init initial idle new begin started active pending prepare preparing voting wait "
        "waiting",
        "over": "done finished complete completed",
    }.items()
    for word in words.split()
}
_OUTCOMES = ("commit", "abort")
_ID_TYPES = (str, int, tuple, UUID, type(None))


class UnusableValue(Exception):
    """A value does not fit its key. Unlike a missing variable, this is not excused at start-up."""


def _word(value: object) -> str | None:
    """Return a string, or an enum member's name, as lower-case letters and digits."""
    if type(value) is str:  # the usual case, and a test for an enum is slow
        return _normalize(value)
    text = value.name if isinstance(value, Enum) else value
    return _normalize(text) if isinstance(text, str) else None


@lru_cache(maxsize=256)
def _normalize(text: str) -> str:
    return re.sub(r"[\W_]", "", text.rpartition(".")[2].lower())  # "Role.LEADER" is "leader"


def describe_value(value: object) -> str:
    """Name a value without running any of the program's code."""
    is_plain = type(value) in (bool, int, float, str, bytes)
    return repr(value)[:40] if is_plain else f"a value of type {type(value).__name__}"


class Feed(ABC):
    """Reports one aspect of one incarnation's state.

    Attributes:
        needs_rest: Whether the feed is read only *at rest*: between steps, with no thread delayed.
    """

    key: str
    needs_rest = False

    def __init__(self, host: Host) -> None:
        self._host = host

    @abstractmethod
    def read(self, evaluate: Evaluate) -> Any:
        """Return a copy of the state, or None if the program has none yet."""

    @abstractmethod
    def update(self, state: Any, checkpoint: Checkpoint) -> None:
        """Report what has changed."""

    def postpone(self, peek: Callable[[], Any]) -> None:  # noqa: B027
        """Note that a step has ended with the node not at rest. ``peek`` reads the state anyway."""


class Election(Feed):
    """Sets the fields ``role`` and ``term``, and emits `BecameLeader` and `SteppedDown`."""

    key = "role"
    _leads: int | None = None  # the term of the last `BecameLeader`, until `SteppedDown`
    _claim: int | None = None  # the term of a leadership that began in an unfinished update
    _sent_in: int | None = None  # the term in which the node last sent something as the leader
    _has_had_role = False

    def read(self, evaluate: Evaluate) -> tuple[str | None, int] | None:
        """Return the role and the term."""
        role = self._parse_role(evaluate("role"))
        self._has_had_role |= role is not None
        if not self._has_had_role:
            return None
        if "term" not in self._host.process._watched:
            return role, 0
        try:
            term = evaluate("term")
        except Exception as error:
            if role == "leader":
                raise UnusableValue(f"raised {error!r} on a leader") from None
            raise
        if term is None and role != "leader":
            return role, 0
        if not isinstance(term, int) or isinstance(term, bool):
            raise UnusableValue(f"gave {describe_value(term)}; expected an integer")
        return role, int(term)

    @staticmethod
    def _parse_role(value: object) -> str | None:
        if isinstance(value, bool):
            return "leader" if value else "follower"
        if (word := _word(value)) in _ROLES:
            return word
        # An enum may spell the role out in its value, and a state object in its class's name.
        spellings = value.value if isinstance(value, Enum) else None, type(value).__name__
        role = next((other for other in map(_word, spellings) if other in _ROLES), word)
        if role is None and value is not None:
            raise UnusableValue(
                f"gave {describe_value(value)}; expected a word such as 'leader', an enum member, "
                "or whether the node leads, as in `state == LEADER` or `leader_id == my_id`"
            )
        return role

    def update(self, state: tuple[str | None, int], checkpoint: Checkpoint) -> None:
        """Report a new leader once it sends or waits, and its next term once the step ends."""
        role, term = state
        if role == "leader" and checkpoint is Checkpoint.SENDING:
            self._sent_in = term
        # A deposed leader may await the write of its successor's term before it steps down.
        may_be_saving = self._sent_in != term and self._host.threads.is_busy
        if role != "leader":
            if self._claim is not None:  # it led briefly, and that has not been reported yet
                self._lead(self._claim)
            self._lead(None)
        elif self._leads is None and checkpoint is Checkpoint.MIDWAY:
            self._claim = term
            return
        elif self._leads is None or (checkpoint is Checkpoint.STEP_END and not may_be_saving):
            self._lead(term)
        else:
            return
        process = self._host.process
        process.role = role
        if "term" in process._watched:
            process.term = term

    def _lead(self, term: int | None) -> None:
        """Report that the node now leads ``term`` or, for None, that it does not lead."""
        before = self._leads
        self._leads = term
        self._claim = None
        if before != term and before is not None:
            self._host.observe(SteppedDown(before))
        if before != term and term is not None:
            self._host.observe(BecameLeader(term))


def _shows_failure(record: object) -> bool:
    """Return whether a member's status, or a field of its record, marks the member as failed."""
    fields: Iterable[tuple[object, object]]
    if isinstance(record, str | Enum):
        fields = [(None, record)]
    elif isinstance(record, tuple | list):
        fields = enumerate(record)
    else:
        fields = (record if isinstance(record, dict) else getattr(record, "__dict__", {})).items()
    for name, value in fields:
        # Matches a flag such as `alive=False` or `dead=True`, or a status such as "dead".
        pattern = _UP if value is False else _FAILED
        word = _word(name if isinstance(value, bool) else value)
        if pattern.fullmatch(word or ""):
            return True
    return False


class Membership(Feed):
    """Emits `Trust` for each peer that enters ``alive``, and `Suspect` for each that leaves it."""

    key = "alive"

    def __init__(self, host: Host) -> None:
        super().__init__(host)
        self._peers = host.cluster.get_or_create_shared_state(Peers)
        self._ever_listed = self._peers.listed.setdefault(host.node.id, set())
        self._trusted: set[str] = set()

    def initial_suspicions(self) -> list[Suspect]:
        """Suspect every peer at boot, when none has joined. Checks do not count these mistakes."""
        monitored = {*self._host.process.members, *self._peers.watchers, *self._ever_listed}
        monitored.discard(self._host.name)
        return [Suspect(_DETECTOR, node) for node in self._host.cluster.nodes if node in monitored]

    def read(self, evaluate: Evaluate) -> set[str] | None:
        """Return the entries as texts."""
        if (entries := evaluate("alive")) is None:
            return None
        if isinstance(entries, Mapping):
            if any(map(_shows_failure, entries.values())):
                example = "[peer for peer, status in TABLE.items() if status == 'alive']"
                raise UnusableValue(f"also lists failed peers; select the others, as in {example}")
            entries = [peer for peer, status in entries.items() if status is not False]
        if isinstance(entries, str | bytes) or not isinstance(entries, Iterable):
            raise UnusableValue(f"gave {describe_value(entries)}; expected a collection of peers")
        return set(map(self._entry_text, entries))

    def _entry_text(self, entry: object) -> str:
        if type(entry) in (str, int):
            return str(entry)
        if isinstance(entry, tuple | list):
            return " ".join(str(part) for part in entry if isinstance(part, str | int))
        if isinstance(entry, bool) or not isinstance(entry, str | int):
            raise UnusableValue(
                f"lists {describe_value(entry)}; expected ids, host names, addresses or ports, "
                "as in [peer.port for peer in PEERS if peer.alive]"
            )
        return str(entry)

    def update(self, state: set[str], checkpoint: Checkpoint) -> None:
        """Report a list only when it is complete, because a program may empty and refill it."""
        if checkpoint < Checkpoint.WAITING:
            return
        host = self._host
        listed: set[str] = set()
        for entry in state:
            if (node := self._peers.find(entry)) is None:  # perhaps it has yet to bind its port
                self._peers.unknown.setdefault(entry, host.name)
            elif node != host.name:
                listed.add(node)
        if changed := listed ^ self._trusted:
            in_node_order = (node for node in host.cluster.nodes if node in changed)
            for node in in_node_order:
                host.observe(Trust(_DETECTOR, node) if node in listed else Suspect(_DETECTOR, node))
            self._trusted = listed
            self._ever_listed |= listed


def _new_transaction_set(machine: object) -> set[str]:
    return set()


class Commitment(Feed):
    """Emits `Voted`, `InDoubt` and `Decided`, and `Began` if the node's kind is ``coordinator``."""

    key = "decisions"

    def __init__(self, host: Host) -> None:
        super().__init__(host)
        self._is_coordinator = host.name in host.process._kinds.get("coordinator", ())
        # The transactions that this or an earlier incarnation has reported.
        self._of_any_boot = host.machine.get_or_create_component(_new_transaction_set)
        self._reported: dict[str, str] = {}  # each transaction's last reported state
        self._previous: dict[str, str] = {}  # the last state that was read
        self._settled: dict[str, str] = {}  # the last state that was reported in full

    def read(self, evaluate: Evaluate) -> dict[str, str] | None:
        """Return each transaction's state, as a value of `_STATES`."""
        if (table := evaluate("decisions")) is None:
            return None
        if not isinstance(table, Mapping):
            raise UnusableValue(
                f"gave {describe_value(table)}; expected a dict from transaction ids to states, "
                "as in {tx_id: state}, or {1: state} if there is only one transaction"
            )
        if odd := [tx for tx in table if not isinstance(tx, _ID_TYPES)]:
            raise UnusableValue(
                f"has {describe_value(odd[0])} as a key; expected a transaction's id"
            )
        return {str(tx): self._parse_state(value) for tx, value in table.items() if tx is not None}

    @staticmethod
    def _parse_state(value: object) -> str:
        if value is None or value == "":
            return "open"
        if isinstance(value, bool):
            return "commit" if value else "abort"
        if (state := _STATES.get(_word(value) or "")) is None:  # it might be an outcome
            raise UnusableValue(
                f"has the state {describe_value(_word(value) or value)}; expected 'commit', "
                "'abort', 'prepared' or None. Translate it, as in {tx: {'ok': 'commit', 'failed': "
                "'abort'}.get(entry['state']) for tx, entry in TABLE.items()}"
            )
        return state

    def update(self, state: dict[str, str], checkpoint: Checkpoint) -> None:
        """Report a state once its update is complete, or as the program forgets it."""
        previous = self._previous
        self._previous = state
        if previous != state:
            for tx, old in previous.items():
                if state.get(tx, "over") == "over" and self._reported.get(tx) not in _OUTCOMES:
                    self._report(tx, old)
        # An outcome that a crash erases before its fsync returns was never a decision. If the
        # program has already sent that outcome, it appears in the receivers' state instead.
        if checkpoint < Checkpoint.WAITING or state == self._settled:
            return
        for tx, new in state.items():
            self._report(tx, new)
        self._settled = state
        for tx, reported in self._reported.items():
            if reported == "yes" and state.get(tx, "over") == "over":
                raise UnusableValue(
                    f"lost the prepared transaction {tx} without showing its outcome; name "
                    "variables that keep the outcomes"
                )

    def _report(self, tx: Any, state: str) -> None:
        before = self._reported.get(tx)
        observe = self._host.observe
        if self._is_coordinator and state not in _OUTCOMES:
            state = "open"  # it does not vote
        if state in (before, "over"):
            return
        # A crash, or a duplicate request for its vote, may put a node back in doubt.
        is_repeated = before in _OUTCOMES or (before is None and tx in self._of_any_boot)
        if self._is_coordinator and tx not in self._of_any_boot:
            observe(Began(tx, ()))
        self._of_any_boot.add(tx)
        self._reported[tx] = state
        if state in _OUTCOMES:
            observe(Decided(tx, state == "commit"))
        elif state == "yes" and is_repeated:
            observe(InDoubt(tx))
        elif state != "open":
            observe(Voted(tx, state == "yes"))
