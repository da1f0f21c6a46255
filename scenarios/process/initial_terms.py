"""Makes the terms and votes of Raft servers agree with a scenario's initial logs.

An entry of term T shows that T had a leader, so a majority has reached T and has voted in it. A
state without that majority cannot arise, and correct Raft would elect a second leader of T from it.
Only the highest term in any log matters, because its majority refuses all candidates of lower ones.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from splitbrain.protocols.values import NodeId
from splitbrain.scenarios.process.parameters import start_parameters


class InitialTerms(NamedTuple):
    """The initial voters, with the ``logs`` and ``terms`` that a scenario gives."""

    voters: Sequence[NodeId]
    logs: Mapping[NodeId, tuple[int, ...]]
    explicit: Mapping[NodeId, int]

    @staticmethod
    def of(process: Any, given: Mapping[str, Any]) -> InitialTerms | None:
        """Return None unless ``process`` is a Raft server and some log in ``given`` has entries."""
        if not given.get("logs"):  # tested first, to avoid importing Raft
            return None
        from splitbrain.protocols.consensus.raft.server import RaftServer

        is_raft = isinstance(process, RaftServer)
        if not is_raft or start_parameters(type(process)) != start_parameters(RaftServer):
            return None
        voters = process.voters or [
            node for node in process.members if node not in process.learners
        ]
        logs = {node: log for node, log in given["logs"].items() if log}
        return InitialTerms(voters, logs, given.get("terms", {})) if logs else None

    @property
    def last_leader(self) -> NodeId:
        """A server with the most up-to-date log, which stands for the leader of `last_term`."""
        return max(sorted(self.logs), key=self.log_rank)

    @property
    def last_term(self) -> int:
        """The highest term in any log."""
        return self.logs[self.last_leader][-1]

    def log_term(self, node: NodeId) -> int:
        """Return the term of a server's last entry, or 0 if it has none."""
        return self.logs.get(node, (0,))[-1]

    def log_rank(self, node: NodeId) -> tuple[int, int]:
        """Return a key that is higher for a more up-to-date log."""
        return self.log_term(node), len(self.logs.get(node, ()))

    def rules_out_leader(self, behind: Sequence[NodeId]) -> bool:
        """Return whether the voters that are not ``behind`` are too few to have elected anyone."""
        return 2 * len(behind) >= len(self.voters)

    def corrections(self) -> dict[NodeId, dict[str, Any]]:
        """Return the durable fields to change so that nobody can win `last_term` again."""
        last = self.last_term
        terms = {node: self.explicit.get(node, self.log_term(node)) for node in self.voters}
        fields: dict[NodeId, dict[str, Any]] = {node: {} for node in self.voters}
        if self.rules_out_leader([node for node in self.voters if terms[node] < last]):
            # Raise only the majority with the most up-to-date logs. It includes all who can win the
            # next election, and the others cannot use up that term with a hopeless candidacy.
            able = [node for node in self.voters if self.explicit.get(node, last) >= last]
            majority = len(self.voters) // 2 + 1
            best_ranks = sorted(map(self.log_rank, able), reverse=True)[:majority]
            for node in able:
                if node not in self.explicit and self.log_rank(node) >= best_ranks[-1]:
                    terms[node] = last
                    fields[node]["current_term"] = last
        # A server with a lower term can still become a candidate in the last term. Voters with an
        # entry of that term refuse it, because its log is out of date. The other voters in that
        # term would grant it their vote, so they must start as having already voted.
        if any(term < last for term in terms.values()):
            for node in self.voters:
                if terms[node] == last and self.log_term(node) < last:
                    fields[node]["voted_for"] = self.last_leader
        return fields

    def warning(self) -> str:
        """Say why the explicit terms cannot arise, or return "" if they can."""
        last = self.last_term
        behind = [node for node in self.voters if self.explicit.get(node, last) < last]
        if not self.rules_out_leader(behind):
            return ""
        return (
            f"the initial state cannot arise: {self.last_leader} has an entry of term {last}, so a "
            f"majority has reached that term, but `terms` puts {', '.join(behind)} below it. The "
            f"term may get a second leader; remove these terms, or raise them to {last}"
        )
