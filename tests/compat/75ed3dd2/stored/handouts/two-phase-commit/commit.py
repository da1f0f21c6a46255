"""Two-phase commit; see README.md."""

import splitbrain as sb


@sb.operation
class Begin:
    tx: str


@sb.observation
class Began:
    tx: str
    participants: tuple[sb.NodeId, ...]


@sb.observation
class Voted:
    tx: str
    yes: bool


@sb.observation
class Counted:
    tx: str
    participant: sb.NodeId


@sb.observation
class Decided:
    tx: str
    commit: bool


@sb.contract(emits=("Voted", "Decided"))
@sb.process
class TwoPhaseCommit:
    me: sb.NodeId
    peers: tuple[sb.NodeId, ...]
    refuses: tuple[str, ...] = ()

    def on_start(self, ctx: sb.Context) -> None:
        """TODO: resume unfinished transactions."""

    @sb.on_operation(Begin)
    def begin(self, ctx: sb.Context, id: int, op: Begin) -> None:
        ctx.reply(id, sb.ok())
        # TODO: ask for votes.
