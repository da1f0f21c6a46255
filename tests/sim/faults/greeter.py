"""A protocol in which each node sends one message to every node, including itself."""

import splitbrain as sb


@sb.message
class Hello:
    pass


@sb.timer
class Greet:
    pass


@sb.process
class Greeter:
    members: tuple[sb.NodeId, ...]
    heard: frozenset[sb.NodeId] = sb.durable(frozenset())

    def on_start(self, ctx):
        ctx.set_timer(Greet(), after=10 * sb.MS)

    @sb.on_timer(Greet)
    def greet(self, ctx, t):
        for member in self.members:
            ctx.send(member, Hello())

    @sb.on(Hello)
    def receive_hello(self, ctx, src, m):
        self.heard |= {src}
