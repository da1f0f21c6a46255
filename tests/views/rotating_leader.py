"""One small protocol in three spellings: with fields, with a property, and with declared names."""

import splitbrain as sb


@sb.message
class Alive:
    number: int


@sb.timer
class Tick:
    pass


@sb.process
class Rotation:
    """The leader sends heartbeats. A node that misses three moves on to the next leader."""

    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    number: int = sb.durable(0)
    missed: int = sb.volatile(0)

    def current_role(self):
        return "leader" if self.members[self.number % len(self.members)] == self.me else "backup"

    def enter(self, number):
        self.number = number
        self.missed = 0

    def on_start(self, ctx):
        self.enter(self.number)
        ctx.set_timer(Tick(), after=100 * sb.MS)

    @sb.on_timer(Tick)
    def on_tick(self, ctx, t):
        if self.current_role() == "leader":
            for node in self.members:
                if node != self.me:
                    ctx.send(node, Alive(self.number))
        elif self.missed == 3:
            self.enter(self.number + 1)
        else:
            self.missed += 1
        ctx.set_timer(t, after=100 * sb.MS)

    @sb.on(Alive)
    def receive_alive(self, ctx, src, m):
        if m.number >= self.number:
            self.enter(m.number)


class WithFields(Rotation):
    role: str = sb.volatile("")
    view: int = sb.durable(0)

    def enter(self, number):
        super().enter(number)
        self.role = self.current_role()
        self.view = number


class WithProperties(Rotation):
    @property
    def role(self):
        return self.current_role()

    @property
    def view(self):
        return self.number


@sb.contract(current_term="number")
class Declared(Rotation):
    @property
    def role(self):
        return self.current_role()


def scenario(protocol, **settings):
    faults = [{"at": "250ms", "crash": "leader", "for": "1s"}]
    defaults = {"nodes": 3, "duration": "2s", "faults": faults, "checks": ["one-leader-per-term"]}
    return sb.load({}, protocol=protocol, **defaults | settings)
