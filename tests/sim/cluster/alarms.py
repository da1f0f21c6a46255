"""A process that sets timers."""

from __future__ import annotations

from splitbrain.protocols.api import (
    MS,
    Context,
    NodeId,
    message,
    on,
    on_timer,
    process,
    timer,
    volatile,
)


@timer
class Alarm:
    name: str


@message
class Poke:
    pass


@process
class Alarms:
    me: NodeId
    rung: tuple[str, ...] = volatile(())

    def on_start(self, ctx: Context) -> None:
        ctx.set_timer(Alarm("a"), after=10 * MS)
        ctx.set_timer(Alarm("b"), after=10 * MS)
        ctx.set_timer(Alarm("c"), after=20 * MS)
        ctx.set_timer(Alarm("a"), after=10 * MS)  # replaces: now behind b
        ctx.set_timer(Alarm("late"), after=50 * MS)
        ctx.set_timer(Alarm("late"), after=5 * MS)  # earlier than before
        ctx.set_timer(Alarm("gone"), after=1 * MS)
        ctx.cancel_timer(Alarm("gone"))
        ctx.cancel_timer(Alarm("never set"))

    @on_timer(Alarm)
    def ring(self, ctx: Context, t: Alarm) -> None:
        self.rung = (*self.rung, t.name)
        if t.name == "b":
            ctx.set_timer(Alarm("c"), after=100 * MS)  # moves c from 20 to 110 ms

    @on(Poke)
    def receive_poke(self, ctx: Context, src: NodeId, m: Poke) -> None:
        self.rung = (*self.rung, "poke")
