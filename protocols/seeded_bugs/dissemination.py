"""Seeded bugs for rumor mongering and anti-entropy. Sections refer to Demers et al., CSL-89-1."""

from __future__ import annotations

from splitbrain.protocols.api import Context, process
from splitbrain.protocols.dissemination.anti_entropy import AntiEntropy
from splitbrain.protocols.dissemination.entries import Entry
from splitbrain.protocols.dissemination.rumor import Heat, RumorMongering


@process(clock=True)
class NeverSetsBack(RumorMongering):
    """Never resets the counter of unnecessary contacts after a useful contact (§1.4).

    This misreads "loses interest after k unnecessary contacts". Rumors die sooner, with less
    traffic and, for k ≥ 2, about 1.3 to 1.5 times the published residue.
    """

    def next_unneeded_cycle_count(self, heat: Heat) -> int:
        return heat.counter + (not heat.needed)


@process(clock=True)
class CountsNeeded(RumorMongering):
    """Inverts the feedback, counting useful contacts instead of unnecessary ones.

    Sites stop spreading a rumor while it is still new, and spread it forever once all know it.
    """

    def next_unneeded_cycle_count(self, heat: Heat) -> int:
        return heat.counter + 1 if heat.needed else 0


@process(clock=True)
class CyclesByClockAlone(RumorMongering):
    """Restarts in an earlier gossip cycle if its clock jumped back while it was down.

    It then reports old rumors as newly learned, so other sites keep spreading them until the clock
    catches up.
    """

    def initial_cycle_number(self, shown: int) -> int:
        return shown


@process(clock=True)
class JudgesOnArrival(RumorMongering):
    """Counts a contact as unnecessary if the rumor arrived earlier in the same cycle.

    The paper's contacts within a cycle are simultaneous. Updating sites in place shifts traffic and
    residue away from the published tables.
    """

    def is_new_rumor(self, rumor: str) -> bool:
        return rumor not in self.known


@process(clock=True)
class SilenceIsNoNeed(RumorMongering):
    """Counts an unanswered contact as one that already knew the rumor (§1.4).

    A temporarily isolated site loses interest, and the rumor dies. Similar to memberlist's transmit
    limit, which counts messages sent rather than received (issue 209).
    """

    def on_rumors_sent(self, rumors: tuple[str, ...]) -> None:
        self.record_contact_outcome(rumors, needed=False)


@process(clock=True)
class DeletesWithoutCertificate(AntiEntropy):
    """Deletes a key without leaving a death certificate (§2).

    Anti-entropy resurrects the key from the sites that still have it.
    """

    def write_death_certificate(self, ctx: Context, key: str) -> None:
        self.store = self.store.delete(key)


@process(clock=True)
class CountsFromOneAgain(AntiEntropy):
    """Restarts a key at version 1 after its death certificate has expired (§2.1).

    A dormant certificate or an old copy has a higher version and overwrites the new value. The
    paper uses clock timestamps, so later writes win.
    """

    def next_version(self, ctx: Context, key: str) -> int:
        entry = self.store.get(key)
        return 1 if entry is None else entry.version + 1


@process(clock=True)
class ArrivalWins(AntiEntropy):
    """Keeps whichever entry arrives last, ignoring versions.

    A stale copy overwrites a newer value, and two sites may swap their values forever.
    """

    def is_newer_entry(self, new: Entry, held: Entry) -> bool:
        return new != held


@process(clock=True)
class KeepsOwnOnTie(AntiEntropy):
    """Keeps its own entry when versions are equal, instead of breaking the tie by writer id.

    After concurrent writes, the sites never converge.
    """

    def is_newer_entry(self, new: Entry, held: Entry) -> bool:
        return new.version > held.version
