"""Reliable broadcast: unordered, FIFO, causal and total order.

To use a broadcast in your own protocol, embed it as an inner process::

    causal: CausalBroadcast = sb.inner(lambda chat: CausalBroadcast(me=chat.me, peers=chat.peers))

Send with ``self.causal.send_to_all(sb.inner_context(self, "causal", ctx), text)``, and receive in a
handler for ``@sb.on_observation(Delivered)``. That handler must pass the observation on with
``ctx.observe`` if checks are to see it. `replication.commutative` is a complete example.
"""
