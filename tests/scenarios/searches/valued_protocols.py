"""Single nodes whose verdict depends on which arguments they are given."""

import splitbrain as sb

# -- a purse that pays whatever it is asked for ---------------------------------------------------


@sb.operation
class Pay:
    cents: int


def is_solvent(state):
    return all(node.pockets["left"] >= 0 for node in state.values())


@sb.contract(always=[is_solvent])
@sb.process
class Purse:
    pockets: sb.Map[str, int] = sb.durable(sb.Map({"left": 500, "right": 9_000_000}))

    @sb.on_operation(Pay)
    def pay(self, ctx, id, op):
        self.pockets = self.pockets.set("left", self.pockets["left"] - op.cents)
        ctx.reply(id, sb.ok())


# -- a division by the argument -------------------------------------------------------------------


@sb.operation
class Share:
    ways: int


def is_bounded(state):
    return all(node.part <= 3 for node in state.values())


@sb.contract(always=[is_bounded])
@sb.process
class Sharer:
    part: int = sb.durable(0)

    @sb.on_operation(Share)
    def share(self, ctx, id, op):
        self.part = 3 // op.ways
        ctx.reply(id, sb.ok())


# -- a cloakroom that ignores unknown tags, and never frees a hook --------------------------------


@sb.operation
class Hang:
    pass


@sb.operation
class Fetch:
    id: sb.Payload[str]


def hooks_add_up(state):
    return all(node.used == len(node.tags) for node in state.values())


@sb.contract(always=[hooks_add_up])
@sb.process
class Cloakroom:
    used: int = sb.durable(0)
    tags: frozenset[str] = sb.durable(frozenset())

    @sb.on_operation(Hang)
    def hang(self, ctx, id, op):
        self.used += 1
        self.tags |= {f"tag {self.used}"}
        ctx.reply(id, sb.ok(f"tag {self.used}"))

    @sb.on_operation(Fetch)
    def fetch(self, ctx, id, op):
        self.tags -= {op.id}
        ctx.reply(id, sb.ok())


# -- a correct board, whose property tells notices apart ------------------------------------------


@sb.operation
class Pin:
    notice: str
    column: str


def is_pinned_once(state):
    return all(len(set(node.notices)) == len(node.notices) for node in state.values())


@sb.contract(always=[is_pinned_once])
@sb.process
class Board:
    notices: tuple[str, ...] = sb.durable(())

    @sb.on_operation(Pin)
    def pin(self, ctx, id, op):
        self.notices += (op.notice,)
        ctx.reply(id, sb.ok(op.notice))


@sb.operation
class Post:
    notice: sb.Payload[str]


@sb.contract(always=[is_pinned_once])
@sb.process
class DeclaredBoard:
    notices: tuple[str, ...] = sb.durable(())

    @sb.on_operation(Post)
    def post(self, ctx, id, op):
        self.notices += (op.notice,)
        ctx.reply(id, sb.ok())


# -- a box office that knows only its own sales ---------------------------------------------------


@sb.operation
class Sell:
    seat: str


def is_sold_once(state):
    sold = [seat for node in state.values() for seat in node.sold]
    return len(set(sold)) == len(sold)


@sb.contract(always=[is_sold_once])
@sb.process
class BoxOffice:
    sold: tuple[str, ...] = sb.durable(())

    @sb.on_operation(Sell)
    def sell(self, ctx, id, op):
        if op.seat in self.sold:
            ctx.reply(id, sb.fail("taken"))
            return
        self.sold += (op.seat,)
        ctx.reply(id, sb.ok())
