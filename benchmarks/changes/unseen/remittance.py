"""Payments that are retransmitted until they are acknowledged, and credited only once.

Each node pays the next member. The payee keeps a receipt for each payment, by which it
recognizes a retransmission. A payment also says which earlier ones its sender has settled, so
that their receipts can be dropped once the retention period is over.
"""

import splitbrain as sb

RETENTION = 90 * sb.SECOND


@sb.operation
class Pay:
    amount: int


@sb.message
class Payment:
    number: int
    amount: int
    settled_below: int


@sb.message
class Credited:
    number: int


@sb.timer
class Resend:
    pass


@sb.timer
class ReceiptExpiry:
    payer: sb.NodeId
    number: int


def no_money_created(state: sb.State) -> None:
    """The nodes have received no more than they have paid."""
    paid = sum(process.paid for process in state.all)
    received = sum(process.received for process in state.all)
    assert received <= paid, f"{received} was received, but only {paid} was paid"


@sb.contract(always=[no_money_created])
@sb.assumes(early_timers=True)
@sb.process
class RemittanceDesk:
    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    # Payer
    paid: int = sb.durable(0)
    last_number: int = sb.durable(0)
    outbox: sb.Map[int, int] = sb.durable(sb.Map())  # the unacknowledged amounts, by number
    # Payee
    received: int = sb.durable(0)
    receipts: frozenset[tuple[sb.NodeId, int]] = sb.durable(frozenset())
    settled_below: sb.Map[sb.NodeId, int] = sb.durable(sb.Map())

    def on_start(self, ctx: sb.Context) -> None:
        self.transmit(ctx, Resend())
        for payer, number in sb.in_order(self.receipts):
            ctx.set_timer(ReceiptExpiry(payer, number), after=RETENTION)

    def may_forget(self, payer: sb.NodeId, number: int) -> bool:
        return number < self.settled_below.get(payer, 0)

    @sb.on_operation(Pay)
    def pay(self, ctx: sb.Context, id: int, op: Pay) -> None:
        if op.amount <= 0:
            ctx.reply(id, sb.fail("the amount must be positive"))
            return
        self.paid += op.amount
        self.last_number += 1
        self.outbox = self.outbox.set(self.last_number, op.amount)
        self.transmit(ctx, Resend())
        ctx.reply(id, sb.ok(self.last_number))

    @sb.on_timer(Resend)
    def transmit(self, ctx: sb.Context, timer: Resend) -> None:
        payee = self.members[(self.members.index(self.me) + 1) % len(self.members)]
        for number, amount in self.outbox.items():
            ctx.send(payee, Payment(number, amount, min(self.outbox)))
        if self.outbox:
            ctx.set_timer(timer, after=sb.SECOND)

    @sb.on(Payment)
    def receive_payment(self, ctx: sb.Context, src: sb.NodeId, m: Payment) -> None:
        settled_below = max(m.settled_below, self.settled_below.get(src, 0))
        self.settled_below = self.settled_below.set(src, settled_below)
        if m.number >= settled_below and (src, m.number) not in self.receipts:
            self.received += m.amount
            self.receipts |= {(src, m.number)}
            ctx.set_timer(ReceiptExpiry(src, m.number), after=RETENTION)
        ctx.send(src, Credited(m.number))

    @sb.on(Credited)
    def receive_credited(self, ctx: sb.Context, src: sb.NodeId, m: Credited) -> None:
        if m.number in self.outbox:
            self.outbox = self.outbox.delete(m.number)

    @sb.on_timer(ReceiptExpiry)
    def expire_receipt(self, ctx: sb.Context, timer: ReceiptExpiry) -> None:
        if self.may_forget(timer.payer, timer.number):
            self.receipts -= {(timer.payer, timer.number)}
        else:
            ctx.set_timer(timer, after=RETENTION)


class TidyRemittanceDesk(RemittanceDesk):
    """Bug: assumes that no payer still retransmits after the retention period."""

    def may_forget(self, payer: sb.NodeId, number: int) -> bool:
        return True
