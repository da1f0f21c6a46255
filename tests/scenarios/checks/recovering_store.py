"""A store that takes time to recover, and scenarios that check it with ``recovers``."""

import splitbrain as sb
from splitbrain.protocols.machines.kv import Put

CRASH = {"at": "1s", "for": "200ms", "crash": "n1"}
FOREVER = "1000h"


@sb.timer
class Ready:
    pass


@sb.process
class Store:
    """Is unavailable for ``restart_us`` after a crash, and accepts only ``capacity`` writes."""

    initial: sb.Machine | None = None
    restart_us: int = 0
    symptom: str = "refuses"
    forgets: bool = False
    capacity: int = 10**9
    raises_when_full: bool = False
    quotes_request: bool = False
    busy_every: int = 10**9
    machine: sb.Machine | None = sb.durable(None)
    last: sb.Map = sb.durable(sb.Map())
    writes: int = sb.durable(0)
    is_ready: bool = sb.volatile(False)

    def on_start(self, ctx):
        self.is_ready = self.machine is None or not self.restart_us
        if self.machine is None or self.forgets:
            self.machine = self.initial
        if not self.is_ready:
            ctx.set_timer(Ready(), after=self.restart_us)

    @sb.on_timer(Ready)
    def become_ready(self, ctx, timer):
        self.is_ready = True

    @sb.on(sb.Request)
    def serve(self, ctx, src, m):
        is_write, last = isinstance(m.command, Put), self.last.get(m.client)
        if last is not None and (m.session, m.sequence) <= (last.session, last.sequence):
            return ctx.send(src, last)
        if not self.is_ready and self.symptom == "hangs":
            return None
        if not self.is_ready and self.symptom == "raises" and is_write:
            raise OSError("the log is closed")
        if not self.is_ready and (is_write or self.symptom == "refuses"):
            outcome = sb.fail("still starting")
        elif is_write and self.writes == self.capacity:
            assert not self.raises_when_full
            outcome = sb.fail(f"sold out for {m}" if self.quotes_request else "sold out")
        elif m.sequence % self.busy_every == 0:
            outcome = sb.fail("busy")
        else:
            self.writes += is_write
            self.machine, result = self.machine.apply(m.command)
            outcome = sb.ok(result)
        self.last = self.last.set(m.client, sb.Response(m.session, m.sequence, outcome))
        return ctx.send(src, self.last[m.client])


def scenario(traffic=(), checks=(), duration="2s", faults=(CRASH,), more=(), **parameters):
    load = {"clients": 2, "think": "100ms", "keys": 1, "mix": {"get": "50%", "put": "50%"}}
    raw = {"name": "store", "protocol": Store, "nodes": 1, "duration": duration}
    client = {"timeout": "500ms", "deadline": "5s", "backoff": {"base": "20ms", "cap": "1s"}}
    load |= {**dict(traffic), "client": client | dict(traffic).get("client", {})}
    raw |= {"parameters": parameters, "faults": list(faults), "traffic": load}
    return sb.load(raw | {"checks": ["linearizable", *checks]} | dict(more))
