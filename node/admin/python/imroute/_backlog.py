"""Finds an assistant's unanswered questions in the feed.

Each worker keeps every question until it knows that the answer has ended, whoever wrote it. So the
position before a worker's oldest question is a safe start for all, and any of them may save it.

A worker reads to the end of the feed before it claims an answer. It then knows, without further
requests, whether the question has changed, whose answers are under way, and how often each was
begun. So a full backlog must not stop the reading: it skips further questions, and returns to the
first of them once half of it is free.
"""

import asyncio
import logging
import math
import time
from datetime import UTC, datetime, timedelta

from ._client import AsyncClient
from ._errors import Error, UnavailableError
from ._question import answer_conversation, data_field, seq_field
from ._queue import Pending, Queue
from ._types import Change, ChangePage, Conversation

_log = logging.getLogger("imroute")

_FIRST_START = timedelta(hours=1)  # an assistant without a cursor ignores older questions
_MAX_PENDING = 100_000
_MAX_KEPT = 10_000  # questions whose text stays in memory
_MAX_KEPT_BYTES = 4 << 10  # of one text
_MAX_ROOMS = 100_000
_FRESH = 0.5  # seconds for which the feed need not be read again
_WARNING_INTERVAL = 10.0  # seconds, while a worker is behind the feed
_READ_INTERVAL = 0.05  # lets the changes of a busy feed share a request


class Backlog:
    """Keeps `queue` up to date. An answer of another worker waits there for `recheck` seconds."""

    def __init__(self, client: AsyncClient, assistant: str, queue: Queue, recheck: float) -> None:
        self._client = client
        self._assistant = assistant
        self._queue = queue
        self._recheck = recheck
        self._position: int | None = None
        self._saved: int | None = None
        self._skipped_after: int | None = None  # the position before the first skipped question
        self._read_to_end: float | None = None  # when; None while the feed has more
        self._complete_before = -math.inf  # all changes before this time have been read
        self._catching_up = asyncio.Lock()
        self._warn_at = 0.0
        self._pending: dict[Pending, None] = {}  # the oldest first
        self._by_conversation: dict[Conversation, dict[int, Pending]] = {}
        self._rooms: dict[str, bool] = {}  # whether the assistant answers there

    async def follow(self) -> None:
        """Reads the feed, until it is cancelled or the cluster refuses the worker."""
        while True:
            if self._read_to_end is None:
                await self.catch_up()
            await self._read(wait=2)
            await asyncio.sleep(_READ_INTERVAL)

    async def catch_up(self) -> None:
        """Returns once all changes are known that are older than _FRESH."""
        needed = time.monotonic() - _FRESH
        async with self._catching_up:
            self._warn_at = time.monotonic() + _WARNING_INTERVAL
            while self._read_to_end is None or self._read_to_end < needed:
                await self._read(wait=0)

    async def is_first_claim(self, pending: Pending) -> bool:
        """Returns whether a claim that has just won began its answer, and took over from nobody.

        A claim can be delayed until another worker has won the answer and fallen silent. Its
        result is then the same, so only the feed shows the difference.
        """
        won = time.monotonic()
        async with self._catching_up:
            self._warn_at = time.monotonic() + _WARNING_INTERVAL
            while self._complete_before <= won:
                await self._read(wait=0)
        return not (pending.interrupted or pending.settled)

    def settle(self, pending: Pending) -> None:
        """Forgets a question that needs no further answer."""
        if pending.settled:
            return
        pending.settled = True
        self._queue.remove(pending)
        del self._pending[pending]
        others = self._by_conversation[pending.conversation]
        del others[pending.seq]
        if not others:
            del self._by_conversation[pending.conversation]

    async def save(self) -> None:
        """Stores the cursor. A failure only makes the next worker read more of the feed."""
        unread = self._position if self._skipped_after is None else self._skipped_after
        position = next((pending.before for pending in self._pending), unread)
        if position is None or position == self._saved:
            return
        try:
            await self._client.set_cursor(self._assistant, position)
            self._saved = position
        except Error as error:
            _log.warning("cannot save the position in the feed: %s", error)

    async def question(self, pending: Pending) -> Change | None:
        """Returns a question as it is now, or None if it was withdrawn or handed over."""
        conversation = pending.conversation
        if conversation.kind == "group" and not await self._answers_in(conversation.to):
            return None
        if pending.change:
            return pending.change
        page = ChangePage(changes=[], next=pending.before, more=True)
        while page.more and page.next < pending.at:
            page = await self._page(page.next, limit=1)
        return next((c for c in page.changes if c.at == pending.at and self._asks(c)), None)

    async def _answers_in(self, room: str) -> bool:
        if room not in self._rooms:
            settings = await self._client.room(room)
            self._rooms.setdefault(room, self._is_named(settings.data))  # the feed may be newer
        return self._rooms[room]

    def _is_named(self, room_data: object) -> bool:
        return bool(data_field(room_data, "assistant") == self._assistant)

    def _reset(self) -> None:
        self._position = self._saved = self._skipped_after = self._read_to_end = None
        self._rooms.clear()
        for pending in list(self._pending):
            self.settle(pending)

    async def _page(self, since: int, limit: int = 1000, wait: float = 0) -> ChangePage:
        try:
            return await self._client.changes_page(since, limit=limit, wait=wait)
        except Error as error:
            if error.reason != "position_expired":
                raise
            _log.warning("retention has deleted the feed after %d, perhaps with questions", since)
            self._rooms.clear()
            return await self._client.changes_page(0, limit=limit, wait=wait)

    async def _read(self, wait: float) -> None:
        try:
            if self._position is not None:
                await self._read_page(self._position, wait)
            elif not wait:  # only the holder of _catching_up starts
                self._position = await self._start()
                await self.save()
                _log.info("%s is waiting for questions", self._assistant)
        except UnavailableError as error:
            _log.warning("cannot read the feed, and will try again: %s", error)
        except Error as error:
            if error.reason != "position_void":
                raise
            _log.warning("the store was restored or wiped, so the feed starts over")
            self._reset()

    async def _start(self) -> int:
        saved = await self._client.cursor(self._assistant)
        try:
            if saved is not None:
                await self._page(saved, limit=1)
                return saved
        except Error as error:
            if error.reason != "position_void":
                raise
            _log.warning("the store was restored or wiped, so the feed starts an hour ago")
        position, cutoff = 0, datetime.now(UTC) - _FIRST_START
        async for change in self._client.changes():
            if change.time >= cutoff:
                break
            position = change.at
            self._warn_if_slow(change)
        return position

    def _warn_if_slow(self, reached: Change) -> None:
        if self._catching_up.locked() and time.monotonic() >= self._warn_at:
            self._warn_at = time.monotonic() + _WARNING_INTERVAL
            _log.warning(
                "%s begins no answer until it has read the feed, and has reached the changes of %s",
                self._assistant,
                reached.time.isoformat(timespec="seconds"),
            )

    async def _read_page(self, since: int, wait: float) -> None:
        asked = time.monotonic()
        page = await self._page(since, wait=wait)
        if self._position != since or (wait and self._catching_up.locked()):
            return  # catch_up has read these changes, or is reading them
        self._note_rooms(page)
        for change in page.changes:
            if self._asks(change) and self._may_be_addressed(change, page):
                self._add(change, before=since)
            else:
                self._note(change)
            since = change.at
            self._warn_if_slow(change)
        self._position = page.next
        self._read_to_end = None if page.more else time.monotonic() if wait else asked
        if not page.more:
            self._complete_before = max(self._complete_before, asked)
        has_space = len(self._pending) <= _MAX_PENDING // 2
        if self._skipped_after is not None and has_space:
            self._position, self._skipped_after = self._skipped_after, None
            self._read_to_end = None

    def _note_rooms(self, page: ChangePage) -> None:
        if len(self._rooms) >= _MAX_ROOMS:
            self._rooms.clear()
        for change in page.changes:
            if change.type in ("room", "room_deleted"):
                self._rooms[change.to] = self._is_named(change.data)

    def _asks(self, change: Change) -> bool:
        """Streamed messages ask nothing, so two assistants never answer each other."""
        return (
            change.type == "message"
            and change.user != self._assistant
            and not (change.open or change.recalled or change.imported)
            and data_field(change.data, "answer") is not False
        )

    def _may_be_addressed(self, change: Change, page: ChangePage) -> bool:
        """The feed has only a room's last change, which may follow the question that it affects."""
        if change.kind == "user":
            return change.to == self._assistant
        return page.more or self._rooms.get(change.to, True)

    def _add(self, change: Change, before: int) -> None:
        if self._skipped_after is None and len(self._pending) >= _MAX_PENDING:
            self._skipped_after = before
        if self._skipped_after is not None:
            return
        conversation = answer_conversation(self._assistant, change)
        if former := self._by_conversation.get(conversation, {}).get(change.seq):
            self.settle(former)  # its conversation was deleted
        keep = len(self._pending) < _MAX_KEPT and len(change.payload) <= _MAX_KEPT_BYTES
        pending = Pending(conversation, change.seq, change.at, before, change if keep else None)
        self._pending[pending] = None
        self._by_conversation.setdefault(conversation, {})[change.seq] = pending
        self._queue.add(pending)

    def _note(self, change: Change) -> None:
        """Applies a change that is no question to the questions of its conversation."""
        is_own = change.user == self._assistant
        if change.kind == "user" and not is_own and change.to != self._assistant:
            return
        conversation = change.conversation
        if not is_own:
            conversation = answer_conversation(self._assistant, change)
        questions = self._by_conversation.get(conversation, {})
        if change.type in ("delete", "erase", "room_deleted"):
            for each in questions.values():
                each.change = None
        elif change.type in ("edit", "data", "recall") and change.seq in questions:
            questions[change.seq].change = None
        elif is_own and (pending := questions.get(seq_field(change.data, "question"))):
            self._note_answer(pending, change)

    def _note_answer(self, pending: Pending, change: Change) -> None:
        """Each of these changes has the answer's present data, so the count survives any worker."""
        begins = change.type == "restart" or (change.type == "message" and change.open)
        if not begins and change.type not in ("stalled", "end"):
            return
        pending.attempts = max(pending.attempts, seq_field(change.data, "workerAttempt"), 1)
        pending.interrupted |= change.type in ("restart", "end")
        if begins:
            self._queue.postpone(pending, self._recheck)
        elif change.type == "end" and not change.incomplete:
            self.settle(pending)
        else:  # only a claim tells a failure from silence
            self._queue.add(pending)
