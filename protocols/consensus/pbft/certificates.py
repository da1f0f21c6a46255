"""Validation of PBFT certificates: stable checkpoints, prepared requests and new views.

Section numbers refer to Castro and Liskov, OSDI 1999. ``quorum`` is 2f + 1.
"""

from __future__ import annotations

from collections.abc import Iterator

from splitbrain.protocols.api import NodeId, Signed
from splitbrain.protocols.consensus.pbft.messages import (
    Mark,
    Opening,
    Phase,
    Proposal,
    Report,
    Vote,
)

Votes = tuple[Signed[Vote], ...]
Proof = tuple[Signed[Mark], ...]


def primary_of(view: int, members: tuple[NodeId, ...]) -> NodeId:
    """Return the primary of view v: replica v mod n (PBFT paper, §4)."""
    return members[view % len(members)]


def stable_sequence_number(proof: Proof) -> int:
    """Return the sequence number of the stable checkpoint in a certificate, or 0 if it is empty."""
    return proof[0].value.sequence if proof else 0


def is_valid_checkpoint_proof(proof: Proof, members: tuple[NodeId, ...], quorum: int) -> bool:
    """Return whether a checkpoint certificate is valid (the set C in §4.4).

    It must be empty, or hold a quorum of signatures on the same checkpoint.
    """
    signers = {checkpoint.by for checkpoint in proof if checkpoint.value == proof[0].value}
    return not proof or len(signers.intersection(members)) >= quorum


def is_valid_prepared_certificate(votes: Votes, members: tuple[NodeId, ...], quorum: int) -> bool:
    """Return whether ``votes`` is a valid prepared certificate (Pm in §4.4).

    That is a PRE-PREPARE plus 2f matching PREPAREs from backups.
    """
    proposer = votes[0].by
    pre_prepare = votes[0].value
    if pre_prepare.phase is not Phase.PRE_PREPARE:
        return False
    if proposer != primary_of(pre_prepare.view, members):
        return False
    prepare = Vote(Phase.PREPARE, pre_prepare.view, pre_prepare.sequence, pre_prepare.proposal)
    signers = {proposer, *(vote.by for vote in votes[1:] if vote.value == prepare)}
    return len(signers.intersection(members)) >= quorum


def is_valid_view_change(report: Report, members: tuple[NodeId, ...], quorum: int) -> bool:
    """Return whether all certificates in a VIEW-CHANGE message are valid."""
    return is_valid_checkpoint_proof(report.stable, members, quorum) and all(
        votes
        and is_valid_prepared_certificate(votes, members, quorum)
        and votes[0].value.view < report.view
        for votes in report.prepared
    )


def new_view_proposals(reports: tuple[Signed[Report], ...]) -> Iterator[tuple[int, Proposal]]:
    """Yield the proposals that a new primary must reissue (the set O in §4.4).

    Each sequence number after the stable checkpoint gets the request that prepared with that number
    in the highest view, or the null request if no request prepared.
    """
    highest: dict[int, Vote] = {}
    for report in reports:
        for votes in report.value.prepared:
            vote = votes[0].value
            if vote.sequence not in highest or highest[vote.sequence].view < vote.view:
                highest[vote.sequence] = vote
    stable = stable_sequence_number(latest_checkpoint_proof(reports))
    for sequence in range(stable + 1, max(highest, default=0) + 1):
        yield sequence, highest[sequence].proposal if sequence in highest else Proposal(None)


def latest_checkpoint_proof(reports: tuple[Signed[Report], ...]) -> Proof:
    """Return the proof of the latest stable checkpoint in the VIEW-CHANGE messages."""
    return max((report.value.stable for report in reports), key=stable_sequence_number)


def is_valid_new_view(signed: Signed[Opening], members: tuple[NodeId, ...], quorum: int) -> bool:
    """Return whether a NEW-VIEW message is valid.

    It must contain a quorum of valid VIEW-CHANGE messages, and the pre-prepares that follow from
    those messages.
    """
    new_view = signed.value
    primary = primary_of(new_view.view, members)
    view_changes = new_view.reports
    are_valid = all(
        change.value.view == new_view.view and is_valid_view_change(change.value, members, quorum)
        for change in view_changes
    )
    if not are_valid:
        return False
    senders = {change.by for change in view_changes}
    if len(senders.intersection(members)) < quorum:
        return False
    expected = [
        (primary, Vote(Phase.PRE_PREPARE, new_view.view, sequence, proposal))
        for sequence, proposal in new_view_proposals(view_changes)
    ]
    pre_prepares = [(pre_prepare.by, pre_prepare.value) for pre_prepare in new_view.orders]
    return signed.by == primary and pre_prepares == expected
