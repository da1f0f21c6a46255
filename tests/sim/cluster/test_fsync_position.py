"""Only the messages that a step sends before its first fsync leave without waiting for the disk."""

import pytest

import splitbrain as sb

pytestmark = pytest.mark.moderate


@sb.message
class Note:
    text: str


@sb.operation
class WriteTwice:
    pass


@sb.process(clock=True)
class Writer:
    writes: int = sb.durable(0)
    arrivals: tuple[tuple[str, int], ...] = sb.volatile(())

    @sb.on_operation(WriteTwice)
    def write_twice(self, ctx, id, op):
        for text in ("before both fsyncs", "between them"):
            ctx.send("n2", Note(text))
            self.writes += 1
            ctx.note_fsync("writes")  # as the host of a program does
        ctx.reply(id, sb.ok())

    @sb.on(Note)
    def receive_note(self, ctx, src, m):
        self.arrivals += ((m.text, ctx.now()),)


def test_a_message_between_two_fsyncs_waits_for_the_first():
    workload = [{"at": "100ms", "node": "n1", "invoke": "WriteTwice"}]
    scenario = {"protocol": Writer, "nodes": 2, "duration": "1s", "workload": workload}
    run = sb.run(scenario, link="1ms", disk={"sync": "20ms"})
    arrivals = dict(run.cluster.nodes["n2"].process.arrivals)
    assert arrivals == {"before both fsyncs": 101 * sb.MS, "between them": 121 * sb.MS}
