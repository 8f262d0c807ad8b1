"""Finds an assistant's unanswered questions in the feed.

Each worker keeps every question until it knows that the answer has ended, whoever wrote it. So the
position before a worker's oldest question is a safe start for all, and any of them may save it.
"""

import asyncio
import logging
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta

from ._client import AsyncClient
from ._errors import Error, UnavailableError
from ._question import answer_conversation, data_field, seq_field
from ._types import Change, ChangePage, Conversation

_log = logging.getLogger("imroute")

_FIRST_START = timedelta(hours=1)  # an assistant without a cursor ignores older questions
_MAX_PENDING = 10_000
_MAX_ROOMS = 100_000
_FRESH = 0.5  # seconds for which a question need not be read again


@dataclass
class Pending:
    """A question whose answer has not ended. It lacks the text, which may be large or recalled."""

    conversation: Conversation
    seq: int
    at: int
    before: int  # the position after which it is the next change
    settled: bool = False
    news: asyncio.Event = field(default_factory=asyncio.Event)  # its answer has stalled or ended


class Backlog:
    def __init__(self, client: AsyncClient, assistant: str) -> None:
        self._client = client
        self._assistant = assistant
        self._position: int | None = None
        self._saved: int | None = None
        self._pending: dict[tuple[Conversation, int], Pending] = {}  # the oldest first
        self._capacity = asyncio.Semaphore(_MAX_PENDING)
        self._rooms: dict[str, bool] = {}  # whether the assistant answers there
        self._last_page: dict[int, Change] = {}
        self._last_read = 0.0

    async def follow(self, found: Callable[[Pending], object]) -> None:
        """Reports each question, until it is cancelled or the cluster refuses the worker."""
        while True:
            try:
                await self._read(found)
            except UnavailableError as error:
                _log.warning("cannot read the feed, and will try again: %s", error)
            except Error as error:
                if error.reason != "position_void":
                    raise
                _log.warning("the store was restored or wiped, so the feed starts over")
                self._reset()

    def settle(self, pending: Pending) -> None:
        """Forgets a question that needs no further answer."""
        if not pending.settled:
            pending.settled = True
            pending.news.set()
            del self._pending[pending.conversation, pending.seq]
            self._capacity.release()

    async def save(self) -> None:
        """Stores the cursor. A failure only makes the next worker read more of the feed."""
        position = next((pending.before for pending in self._pending.values()), self._position)
        if position is None or position == self._saved:
            return
        try:
            await self._client.set_cursor(self._assistant, position)
            self._saved = position
        except Error as error:
            _log.warning("cannot save the position in the feed: %s", error)

    async def question(self, pending: Pending) -> Change | None:
        """Returns a question as it is now, or None if it was withdrawn or handed over."""
        if time.monotonic() - self._last_read < _FRESH and pending.at in self._last_page:
            return self._last_page[pending.at]
        page = ChangePage(changes=[], next=pending.before, more=True)
        while page.more and page.next < pending.at:
            page = await self._page(page.next, limit=1)
        change = next((each for each in page.changes if each.at == pending.at), None)
        if not change or not self._asks(change):
            return None
        return change if change.kind == "user" or await self._answers_in(change.to) else None

    def _reset(self) -> None:
        self._position = self._saved = None
        self._rooms.clear()
        for pending in list(self._pending.values()):
            self.settle(pending)

    async def _page(self, since: int, limit: int = 1000, wait: float = 0) -> ChangePage:
        try:
            return await self._client.changes_page(since, limit=limit, wait=wait)
        except Error as error:
            if error.reason != "position_expired":
                raise
            self._rooms.clear()
            return await self._client.changes_page(0, limit=limit, wait=wait)

    async def _read(self, found: Callable[[Pending], object]) -> None:
        if self._position is None:
            self._position = await self._start()
            await self.save()
            _log.info("%s is waiting for questions", self._assistant)
        page = await self._page(self._position, wait=2)
        self._last_page = {change.at: change for change in page.changes}
        self._last_read = time.monotonic()
        self._forget_changed_rooms(page)
        for change in page.changes:
            if self._asks(change) and await self._is_addressed(change):
                found(await self._add(change, before=self._position))
            else:
                self._note_answer(change)
            self._position = change.at
        self._position = page.next

    async def _start(self) -> int:
        saved = await self._client.cursor(self._assistant)
        try:
            if saved is not None:
                await self._page(saved, limit=1)
                return saved
        except Error as error:
            if error.reason != "position_void":
                raise
        position, cutoff = 0, datetime.now(UTC) - _FIRST_START
        async for change in self._client.changes():
            if change.time >= cutoff:
                break
            position = change.at
        return position

    async def _add(self, change: Change, before: int) -> Pending:
        await self._capacity.acquire()
        conversation = answer_conversation(self._assistant, change)
        pending = Pending(conversation, seq=change.seq, at=change.at, before=before)
        self._pending[conversation, change.seq] = pending
        return pending

    def _forget_changed_rooms(self, page: ChangePage) -> None:
        """The feed has only a room's last change, which may follow the question that it affects."""
        if page.more or len(self._rooms) >= _MAX_ROOMS:
            self._rooms.clear()
        for change in page.changes:
            if change.type in ("room", "room_deleted"):
                self._rooms.pop(change.to, None)

    def _note_answer(self, change: Change) -> None:
        pending = self._pending.get((change.conversation, seq_field(change.data, "question")))
        if pending and change.type == "end" and not change.incomplete:
            self.settle(pending)
        elif pending and change.type in ("end", "stalled"):
            pending.news.set()

    def _asks(self, change: Change) -> bool:
        """Streamed messages ask nothing, so two assistants never answer each other."""
        return (
            change.type == "message"
            and change.user != self._assistant
            and not (change.open or change.recalled or change.imported)
            and data_field(change.data, "answer") is not False
        )

    async def _is_addressed(self, change: Change) -> bool:
        if change.kind == "user":
            return change.to == self._assistant
        if change.to not in self._rooms:
            self._rooms[change.to] = await self._answers_in(change.to)
        return self._rooms[change.to]

    async def _answers_in(self, room: str) -> bool:
        settings = await self._client.room(room)
        return bool(data_field(settings.data, "assistant") == self._assistant)
