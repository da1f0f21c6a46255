"""Runs a live classroom session inside a browser tab, without a server."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

from splitbrain.classroom.live.page_data import GuideFactory, LivePayload
from splitbrain.classroom.live.playgrounds import Playground
from splitbrain.classroom.live.session import Session
from splitbrain.classroom.live.shared_session import Room, StaleRunError, error_body
from splitbrain.scenarios.reading.errors import ScenarioError
from splitbrain.sim.validation import FieldError
from splitbrain.views.viewer.page import html

__all__ = ["TabRoom"]


class TabRoom(Room):
    """A single-user classroom without a worker thread. The caller drives it with `advance`."""

    def __init__(
        self,
        session: Session,
        guiding: GuideFactory | None = None,
        playground: Playground | None = None,
    ) -> None:
        with suppress(RuntimeError):  # Room.__init__ ends by starting a thread; Pyodide cannot
            super().__init__(session, guiding=guiding, playground=playground)
        self._known: dict[str, int] = {}
        self._has_viewer = True

    def _work(self) -> None:
        """Do nothing, since `advance` replaces the worker thread."""

    def advance(self) -> bool:
        """Take the worker thread's next step, and return whether there are more."""
        self._step()
        with self._lock:
            return self._has_work()

    def latest(self) -> dict[str, Any]:
        """Return the viewer updates published since the previous call, keyed by kind of update."""
        updates = self.news(self._known, 0) or {}
        self._known |= {name: serial for name, (serial, _) in updates.items()}
        return {name: data for name, (_, data) in updates.items()}

    def page(self) -> str:
        """Render the viewer page with the teacher's controls enabled."""
        shown = self.data()
        live = {"token": "", "acts": True, "state": self.state(), "offers": self.offers()}
        live |= {**_about(shown), "look": self.session.look}
        return html(shown.page, live=live, guide=shown.guide)

    def ask(self, path: str, command: object) -> tuple[int, Any]:
        """Handle a request as `splitbrain serve` would, returning the HTTP status and body."""
        path, _, known = path.partition("?known=")
        routes: Mapping[str, Callable[[], Any]] = {
            "/run": lambda: self._run_payload(known),
            "/scenario": self.text,
            "/do": lambda: self.do(command),
        }
        try:
            return 200, routes[path]()
        except (FieldError, ScenarioError) as error:
            return 409 if isinstance(error, StaleRunError) else 400, error_body(error)

    def _run_payload(self, known: str) -> dict[str, Any]:
        shown = self.data()
        guide = {} if shown.guide is None else {"guide": shown.guide.to_json()}
        return {**_about(shown), **guide, **shown.page.to_json(known)}


def _about(shown: LivePayload) -> dict[str, Any]:
    finding = shown.finding and shown.finding.to_json()
    about = {"version": shown.version, "run": shown.run}
    return {**about, "finding": finding}
