"""A web cache tier that compares consistent hashing with modulo hashing.

Claim
  With consistent hashing, a new cache takes over only its share of the pages. With modulo hashing
  it remaps nearly all of them, and the resulting misses hit the database.
Paper
  Karger et al., "Consistent Hashing and Random Trees", STOC 1997, section 4. The ring:
  :mod:`splitbrain.protocols.replication.placement`.
Assumptions
  A page never changes.
Left out
  Random trees for hot pages, eviction, and failover: a read sent to a crashed cache never
  completes.
Invariants
  A cache holds only pages that the database has delivered.
How to run it
  ``splitbrain run web-cache-joins``: three kinds of nodes, ``web``, ``cache`` and ``database``.
"""

from __future__ import annotations

from functools import lru_cache
from typing import Any, Literal, get_args

from splitbrain.protocols.api import (
    MS,
    Context,
    Map,
    NodeId,
    durable,
    message,
    on,
    on_operation,
    on_timer,
    operation,
    process,
    timer,
    volatile,
)
from splitbrain.protocols.client import fail, ok
from splitbrain.protocols.replication.placement import Ring, ring_position

HashingScheme = Literal["remainder", "ring"]


@operation
class Read:
    """Request a page from the web server."""

    page: str


@operation
class Use:
    """Reconfigure how the web server distributes pages over the cache nodes.

    ``caches`` is the number of cache nodes to use, and ``way`` is the hashing scheme.
    """

    caches: int
    way: HashingScheme


@message
class Ask:
    """The web server's request to a cache. ``read`` is the client operation's id."""

    page: str
    read: int


@message
class Fetch:
    """A cache's request to the database after a miss."""

    page: str
    read: int


@message
class Deliver:
    """The database's response to a cache's Fetch."""

    page: str
    read: int


@message
class Answer:
    """A cache's response to the web server."""

    read: int


@lru_cache(maxsize=64)
def cached_hash_ring(caches: tuple[NodeId, ...]) -> Ring:
    """Return the hash ring of ``caches``. It is memoized because building one is slow."""
    return Ring(caches)


@process
class WebServer:
    """A web server that picks a cache node for each page by hashing.

    The parameter ``caches`` is the number of cache nodes that it uses initially.
    """

    cache: tuple[NodeId, ...]
    caches: int = 4
    way: HashingScheme = "remainder"

    used: int = volatile(0)  # 0: use the ``caches`` parameter
    by: HashingScheme | None = volatile(None)

    def owner(self, page: str) -> NodeId:
        """Return the cache that ``page`` hashes to."""
        caches = self.cache[: self.used or self.caches]
        if (self.by or self.way) == "ring":
            return cached_hash_ring(caches).owner(page)
        return caches[ring_position(page) % len(caches)]

    @on_operation(Use)
    def set_hashing_scheme(self, ctx: Context, id: int, op: Use) -> None:
        if not 1 <= op.caches <= len(self.cache) or op.way not in get_args(HashingScheme):
            allowed = f"1 to {len(self.cache)} caches, by {' or '.join(get_args(HashingScheme))}"
            ctx.reply(id, fail(f"{op.caches} by {op.way!r}: allowed are {allowed}"))
            return
        self.used, self.by = op.caches, op.way
        ctx.reply(id, ok())

    @on_operation(Read)
    def read(self, ctx: Context, id: int, op: Read) -> None:
        ctx.send(self.owner(op.page), Ask(op.page, id))

    @on(Answer)
    def receive_cache_reply(self, ctx: Context, src: NodeId, m: Answer) -> None:
        ctx.reply(m.read, ok())


@process
class WebCache:
    """An unbounded read-through cache that loses its contents in a crash."""

    web: NodeId
    database: NodeId

    pages: Map[str, bool] = volatile(Map())

    @on(Ask)
    def receive_page_request(self, ctx: Context, src: NodeId, m: Ask) -> None:
        if m.page in self.pages:
            ctx.send(self.web, Answer(m.read))
        else:
            ctx.send(self.database, Fetch(m.page, m.read))

    @on(Deliver)
    def receive_page(self, ctx: Context, src: NodeId, m: Deliver) -> None:
        self.pages = self.pages.set(m.page, True)
        ctx.send(self.web, Answer(m.read))


@timer
class Found:
    """Timer that fires when the database finishes a lookup."""

    cache: NodeId
    page: str
    read: int


@process(clock=True)
class Database:
    """A database that serves lookups one at a time, each taking ``search_us``."""

    search_us: int = 40 * MS

    busy_until_us: int = volatile(0)
    delivered: Map[str, frozenset[NodeId]] = durable(Map())  # the caches that got each page

    @on(Fetch)
    def receive_fetch(self, ctx: Context, src: NodeId, m: Fetch) -> None:
        self.busy_until_us = max(self.busy_until_us, ctx.now()) + self.search_us
        ctx.set_timer(Found(src, m.page, m.read), after=self.busy_until_us - ctx.now())

    @on_timer(Found)
    def finish_lookup(self, ctx: Context, t: Found) -> None:
        caches = self.delivered.get(t.page, frozenset())
        self.delivered = self.delivered.set(t.page, caches | {t.cache})
        ctx.send(t.cache, Deliver(t.page, t.read))


def check_parameters(process: Any) -> None:
    """Raise ValueError unless ``caches`` is between 1 and the number of cache nodes."""
    if isinstance(process, WebServer) and not 1 <= process.caches <= len(process.cache):
        raise ValueError(
            f"caches {process.caches} is invalid, expected: from 1 to {len(process.cache)}, "
            f"the number of cache nodes"
        )


def none_made_up(state: Any) -> str | None:
    """A cache holds only pages that the database has delivered to it.

    Use this predicate with the `always` check, which tests every state of a run.
    """
    nodes = {node: one for node, one in state.items() if one is not None}
    found = next((one.delivered for one in nodes.values() if hasattr(one, "delivered")), None)
    if found is not None:
        for node, one in nodes.items():
            for page in getattr(one, "pages", ()):
                if node not in found.get(page, ()):
                    return f"{node} keeps {page}, and the database never delivered it"
    return None


def all_in_place(state: Any) -> str | None:
    """Every cached page is in the cache that it hashes to, unless that cache is down.

    Use this predicate with the `finally` check, which tests the last state of a run.
    """
    nodes = {node: one for node, one in state.items() if one is not None}
    web = next((one for one in nodes.values() if hasattr(one, "owner")), None)
    if web is None:
        return None  # the placement is volatile state of the web server
    caches = {node: one.pages for node, one in nodes.items() if hasattr(one, "pages")}
    for node, pages in caches.items():
        for page in pages:
            if web.owner(page) in caches and page not in caches[web.owner(page)]:
                return f"{page} hashes to {web.owner(page)} but is cached at {node}"
    return None
