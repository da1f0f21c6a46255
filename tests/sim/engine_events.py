"""Schedule events on the engine, and ways to run it."""

from __future__ import annotations

from simpy.events import URGENT, Event

from splitbrain.sim.engine import Engine


def urgent(engine: Engine, log: list, what: object, delay: int = 0, priority: int = URGENT) -> None:
    """A SimPy event of the given priority that logs ``what`` when it is processed."""
    event = Event(engine)
    event._ok, event._value = True, None
    event.callbacks.append(lambda _: log.append(what))
    engine.schedule(event, priority, delay)


def runs(engine: Engine):
    return [
        engine.run,
        lambda: engine.run_until_us(99),
        lambda: engine.run_until_us(99, max_events=9),
    ]
