"""Rumor mongering with a limit on the size of a message."""

import splitbrain as sb
from splitbrain.protocols.dissemination.rumor import RumorMongering


@sb.process(clock=True)
class BoundedGossip(RumorMongering):
    """Sends at most ``max_rumors`` rumors per message, and prefers those sent least often."""

    max_rumors: int = 2
    transmissions: sb.Map[str, int] = sb.volatile(sb.Map())

    def learn_rumor(self, ctx, rumor):
        self.transmissions = self.transmissions.set(rumor, 0)
        super().learn_rumor(ctx, rumor)

    def rumors_to_spread(self):
        candidates = super().rumors_to_spread()
        if len(candidates) <= self.max_rumors:
            return candidates
        ranked = sorted(candidates, key=self.rank)
        return tuple(ranked[-self.max_rumors :])

    def rank(self, rumor):
        return self.transmissions.get(rumor, 0), rumor

    def on_rumors_sent(self, rumors):
        for rumor in rumors:
            count = self.transmissions.get(rumor, 0)
            self.transmissions = self.transmissions.set(rumor, count + 1)
        super().on_rumors_sent(rumors)

    def retire_rumors_at_cycle_end(self, ctx):
        super().retire_rumors_at_cycle_end(ctx)
        for rumor in list(self.transmissions):
            if rumor not in self.hot:
                self.transmissions = self.transmissions.delete(rumor)
