"""Sends the pieces and heartbeats of all streams of a client, many in each request."""

import asyncio
import os
import threading
import time
from dataclasses import dataclass, field
from typing import Any

from ._background import background_loop, call_in, in_background
from ._errors import Error, UnavailableError, parse_error
from ._nodes import Call, Nodes
from ._text import Encoder
from ._threads import new_lock
from ._types import MAX_STORED, Fields, given, payload_fields

_INTERVAL = 0.05
_HEARTBEAT = 0.7  # also how soon a silent author learns of a stop
_MAX_OUTAGE = 120
_MAX_HANG = 60  # seconds for which an author's event loop may be blocked
_BATCH_PIECES = 250
_BATCH_BYTES = 512 << 10
_PIECE_BYTES = 32 << 10
_ENDED_BY_OTHERS = {"stopped", "not_author", "not_found"}


@dataclass(eq=False)
class Outbox:
    """What one stream has yet to store. Its author fills it, and the background loop empties it."""

    address: Fields  # of the message
    author: str
    loop: asyncio.AbstractEventLoop = field(default_factory=asyncio.get_running_loop)
    pid: int = field(default_factory=os.getpid)

    # Set in the author's loop.
    probe_answered: bool = True

    # Set in the background loop.
    confirmed: float = field(default_factory=time.monotonic)
    retry_at: float = 0
    probed: float = field(default_factory=time.monotonic)

    # Changed under the lock.
    lock: threading.Lock = field(default_factory=new_lock)
    encoder: Encoder = field(default_factory=Encoder)
    stored: int = 0  # bytes
    unsent: bytearray = field(default_factory=bytearray)
    ending: Fields = field(default_factory=dict)  # goes with the last piece
    error: Error | None = None
    is_open: bool = True
    waiters: dict[asyncio.Event, asyncio.AbstractEventLoop] = field(default_factory=dict)

    def write(self, piece: str | bytes) -> None:
        self._check_process()
        with self.lock:
            if self.error:
                raise self.error
            if self.ending:
                raise Error("closed", "the streamed message has ended")
            if not self._append(self.encoder.encode(piece)):
                raise Error("too_large", f"a streamed message has at most {MAX_STORED} bytes")

    def end(self, *, incomplete: bool, data: Any = None) -> None:
        self._check_process()
        with self.lock:
            if not self.ending:
                self._append(self.encoder.flush())
                self.ending = given(end=True, incomplete=incomplete, data=data)

    async def wait_closed(self) -> None:
        """Works in any loop, because the author's may have ended."""
        self._check_process()
        closed = asyncio.Event()
        with self.lock:
            if not self.is_open:
                return
            self.waiters[closed] = asyncio.get_running_loop()
        try:
            await closed.wait()
        finally:
            with self.lock:
                del self.waiters[closed]

    def check_author(self, now: float) -> None:
        """An author that hangs must not hold its message for ever."""
        if self.probe_answered and now - self.probed > _HEARTBEAT:
            self.probe_answered, self.probed = False, now
            call_in(self.loop, self._answer_probe)
        if self.loop.is_closed() or now - self.probed > _MAX_HANG:
            self.close(Error("closed", "the stream's event loop has stopped"))

    def is_due(self, now: float) -> bool:
        has_news = bool(self.unsent or self.ending)
        return now >= self.retry_at and (has_news or now - self.confirmed >= _HEARTBEAT)

    def piece(self, size: int) -> Fields:
        with self.lock:
            ending = self.ending if size == len(self.unsent) else {}
            payload = payload_fields(bytes(self.unsent[:size]))
        append = {"author": self.author, "offset": self.stored} | payload | ending
        return self.address | {"append": append}

    def confirm(self, size: int, ended: bool) -> None:
        with self.lock:
            del self.unsent[:size]
            self.stored += size
        self.confirmed = time.monotonic()
        if ended:
            self.close(None)

    def refuse(self, error: Error) -> None:
        now = time.monotonic()
        if isinstance(error, UnavailableError):
            self.retry_at = now + _HEARTBEAT
            if now - self.confirmed > _MAX_OUTAGE:
                self.close(error)
        elif self.error or error.reason in _ENDED_BY_OTHERS:
            self.close(error)
        else:  # a successor would meet the same refusal, such as a quota
            with self.lock:
                self.error = error
                self.unsent.clear()
                self.ending = {"end": True, "incomplete": True}

    def close(self, error: Error | None) -> None:
        with self.lock:
            if not self.is_open:
                return
            self.is_open, self.error = False, self.error or error
            waiters = list(self.waiters.items())
        for closed, loop in waiters:
            call_in(loop, closed.set)

    def _check_process(self) -> None:
        if self.pid != os.getpid():
            raise Error("closed", "the stream belongs to the process that opened it")

    def _append(self, piece: bytes) -> bool:
        if fits := self.stored + len(self.unsent) + len(piece) <= MAX_STORED:
            self.unsent += piece
        return fits

    def _answer_probe(self) -> None:
        self.probe_answered = True


class PieceSender:
    """Runs a task in the background loop for as long as any stream is open."""

    def __init__(self, nodes: Nodes, query: Fields) -> None:
        self._nodes = nodes
        self._query = query
        self._open: list[Outbox] = []
        self._task: asyncio.Task[None] | None = None

    def add(self, outbox: Outbox) -> None:
        background_loop().call_soon_threadsafe(self._add, outbox)

    async def close(self) -> None:
        await in_background(self._close())

    def _add(self, outbox: Outbox) -> None:
        self._open.append(outbox)
        if not self._task or self._task.done():
            self._task = asyncio.create_task(self._run())

    async def _close(self) -> None:
        self._close_streams()
        if self._task:
            self._task.cancel()
            await asyncio.wait([self._task])

    def _close_streams(self) -> None:
        for outbox in self._open:
            outbox.close(Error("closed", "the client has stopped sending"))

    async def _run(self) -> None:
        try:
            while self._open:
                now = time.monotonic()
                for outbox in self._open:
                    outbox.check_author(now)
                self._open = [outbox for outbox in self._open if outbox.is_open]
                due = [outbox for outbox in self._open if outbox.is_due(now)]
                batches = [due[i : i + _BATCH_PIECES] for i in range(0, len(due), _BATCH_PIECES)]
                await asyncio.gather(asyncio.sleep(_INTERVAL), *map(self._send, batches))
        finally:
            self._close_streams()

    async def _send(self, batch: list[Outbox]) -> None:
        share = min(_PIECE_BYTES, _BATCH_BYTES // len(batch))
        sizes = [min(len(outbox.unsent), share) for outbox in batch]
        pieces = [outbox.piece(size) for outbox, size in zip(batch, sizes, strict=True)]
        call = Call("POST", "/v1/pieces", self._query, {"pieces": pieces}, queued=False)
        try:
            results = (await self._nodes.do(call))["results"]
        except Error as error:
            for outbox in batch:
                outbox.refuse(error)
            return
        for outbox, size, piece, result in zip(batch, sizes, pieces, results, strict=True):
            if "error" in result:
                outbox.refuse(parse_error(result["error"]))
            else:
                outbox.confirm(size, ended="end" in piece["append"])
