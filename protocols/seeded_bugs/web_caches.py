"""Seeded bugs for :mod:`splitbrain.protocols.replication.web_caches`."""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId, durable, on, on_timer, process, volatile
from splitbrain.protocols.replication.web_caches import (
    Ask,
    Database,
    Fetch,
    Found,
    WebCache,
    WebServer,
)

__all__ = ["AnswersTheLatest", "HashesAnewAfterRestart", "KeepsWhatIsMissing"]


@process
class HashesAnewAfterRestart(WebServer):
    """Salts its hash differently in every incarnation, as Python's ``hash`` does.

    After a restart, most pages map to a different cache and miss.
    """

    salt: int = durable(0)

    def on_start(self, ctx: Context) -> None:
        self.salt += 1

    def owner(self, page: str) -> NodeId:
        return super().owner(f"{self.salt}/{page}")


@process
class KeepsWhatIsMissing(WebCache):
    """Caches an empty placeholder while it fetches a page from the database.

    If the database's response is lost, the placeholder is served indefinitely.
    """

    @on(Ask)
    def receive_page_request(self, ctx: Context, src: NodeId, m: Ask) -> None:
        super().receive_page_request(ctx, src, m)
        self.pages = self.pages.set(m.page, True)


@process(clock=True)
class AnswersTheLatest(Database):
    """The database sends each page to the latest requester, not the cache that asked for it."""

    latest: NodeId | None = volatile(None)

    @on(Fetch)
    def receive_fetch(self, ctx: Context, src: NodeId, m: Fetch) -> None:
        super().receive_fetch(ctx, src, m)
        self.latest = src

    @on_timer(Found)
    def finish_lookup(self, ctx: Context, t: Found) -> None:
        super().finish_lookup(ctx, Found(self.latest or t.cache, t.page, t.read))
