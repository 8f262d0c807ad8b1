"""Stores the parts of an answer.

node/admin/python/DESIGN.md#the-format-of-parts describes the format.

The log's latest entries are in the answer's data. When that is full, they move to continuations:
empty messages, which are imported so that they cause no push and are never unread.

Two orders keep what readers see consistent. A continuation is stored before the answer names it,
and only the answer's author can change the answer, so the continuations of a former author are
ignored. And text waits until the parts before it are stored, so no part ever appears in the middle
of a text that was already shown.
"""

import asyncio
import secrets
from collections import deque
from collections.abc import Awaitable, Callable
from contextlib import suppress
from datetime import datetime
from functools import partial
from typing import Any

from ._client import AsyncClient
from ._errors import Error, UnavailableError
from ._nodes import Call
from ._stream import AsyncStream
from ._text import Encoder, to_json, well_formed
from ._types import MAX_DATA, Conversation, Fields

Entry = Fields | str  # the header of a record, or a piece of its content

_INTERVAL = 0.2  # seconds between two changes of the data
_MAX_BYTES = 512 << 10
_MAX_OWN_DATA = 2 << 10  # of an answer with parts, so that its log has capacity
_PAGE = MAX_DATA - 128  # bytes for entries, beside the other fields of a continuation
_FAILURE = 400  # bytes that stay free for the reason of a failure


def _size(value: Any) -> int:
    return len(well_formed(to_json(value)).encode())


def _pages(entries: list[Entry]) -> list[list[Entry]]:
    pages: list[list[Entry]] = [[]]
    free = _PAGE
    rest = deque(entries)
    while rest:
        entry = rest.popleft()
        if isinstance(entry, str) and (length := _fitting(entry, free)) in range(1, len(entry)):
            rest.appendleft(entry[length:])
            entry = entry[:length]
        if _size([entry]) > free:
            pages.append([])
            free = _PAGE
            rest.appendleft(entry)
        else:
            pages[-1].append(entry)
            free -= _size([entry])
    return pages


def _fitting(text: str, free: int) -> int:
    """Returns the length of a beginning of the text that takes at most `free` bytes of a page."""
    length = min(len(text), free)
    while length and (size := _size([text[:length]])) > free:
        length = length * free // size
    return length


def _check_own_data(data: Fields) -> None:
    if _size(data) > _MAX_OWN_DATA:
        raise Error("too_large", f"an answer with parts has at most {_MAX_OWN_DATA} bytes of data")


class PartWriter:
    """Writes the text, the parts and the data of one answer, from the handler's event loop.

    As a context manager, it stores what is left at the end, unless it is cancelled.
    """

    def __init__(
        self,
        client: AsyncClient,
        conversation: Conversation,
        stream: AsyncStream,
        data: Fields,
        asked: datetime,
    ) -> None:
        self._client = client
        self._conversation = conversation
        self._stream = stream
        self._asked = asked  # by the cluster's clock, which refuses imports from the future
        self._task: asyncio.Task[None] | None = None
        self._error: Error | None = None

        # What the handler has written.
        self._position = 0  # in the text, in UTF-16 code units
        self._bytes = 0  # of the log; it also names a state of the log
        self._last_header: Fields = {}
        self._reasoning = Encoder()
        self._unsent: list[Entry] = []
        self._held: deque[tuple[int, str]] = deque()  # text, and the state that it waits for

        # What is stored; changed under the lock.
        self._lock = asyncio.Lock()
        self._data = data
        self._log: Fields = {"entries": []}
        self._stored = 0  # a value of _bytes

    @property
    def is_empty(self) -> bool:
        return not (self._position or self._bytes)

    def write(self, text: str) -> None:
        self._raise_error()
        decoded = text if isinstance(text, str) else str(text, errors="ignore")
        if self._stored < self._bytes:
            self._held.append((self._bytes, text))
        else:
            self._stream.write(text)
        self._position += len(decoded.encode("utf-16-le", "surrogatepass")) // 2

    def write_reasoning(self, text: str) -> None:
        if whole := self._reasoning.encode(text).decode():
            header = {"type": "reasoning", "at": self._position}
            self._add(None if header == self._last_header else header, whole)

    def add(self, kind: str, fields: Fields) -> None:
        self._add({"type": kind, "at": self._position}, well_formed(to_json(fields)))

    async def set_data(self, data: Fields) -> None:
        async with self._lock:
            if self._bytes:
                _check_own_data(data)
                await self._store(data)
            else:
                await self._stream.set_data(data)
                self._data = data

    async def __aenter__(self) -> None:
        pass

    async def __aexit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        try:
            if error is None or isinstance(error, Exception):
                await self._flush()
        finally:
            if self._task:
                self._task.cancel()
                await asyncio.wait([self._task])
        if self._error and error is None:
            raise self._error

    def _raise_error(self) -> None:
        if error := self._stream.error or self._error:
            raise error

    def _add(self, header: Fields | None, content: str) -> None:
        self._raise_error()
        size = _size(content) + (_size(header) if header else -len('""'))
        if self._bytes + size > _MAX_BYTES:
            raise Error("too_large", f"the parts of an answer have at most {_MAX_BYTES} bytes")
        if not self._bytes:
            _check_own_data(self._data)
        if not self._task or self._task.done():
            self._task = asyncio.get_running_loop().create_task(self._run())
        self._bytes += size
        self._last_header = header or self._last_header
        self._unsent += [header, content] if header else [content]

    async def _run(self) -> None:
        while self._unsent and not self._error:
            await self._flush()
            await asyncio.sleep(_INTERVAL)

    async def _flush(self) -> None:
        async with self._lock:
            if self._unsent and not self._error:
                with suppress(Error):  # the handler's next call raises it
                    await self._store(self._data)

    async def _store(self, data: Fields) -> None:
        """Changes nothing here unless it succeeds, so it may be cancelled."""
        count, state = len(self._unsent), self._bytes
        try:
            log = self._log | {"entries": _merged(self._log["entries"] + self._unsent)}
            if _size(data | {"partsLog": log}) > MAX_DATA - _FAILURE:
                log = await self._continue(log, free=_PAGE - _FAILURE - _size(data))
            await self._repeat(partial(self._stream.set_data, data | {"partsLog": log}))
            del self._unsent[:count]
            self._data, self._log, self._stored = data, log, state
            self._release_text(state)
        except Error as error:
            self._error = error
            with suppress(Error):
                self._release_text(self._bytes)
            raise

    def _release_text(self, state: int) -> None:
        while self._held and self._held[0][0] <= state:
            self._stream.write(self._held.popleft()[1])

    async def _continue(self, log: Fields, free: int) -> Fields:
        """Moves entries to continuations, and returns a log with at most `free` bytes of them."""
        pages = _pages(log["entries"])
        rest = pages.pop() if _size(pages[-1]) <= free else []
        seqs = await self._import_empty(len(pages))
        links = [{"after": log["after"]} if "after" in log else {}, *({"after": n} for n in seqs)]
        for seq, link, page in zip(seqs, links, pages, strict=False):
            data = {"partsOf": str(self._stream.seq), "partsLog": link | {"entries": page}}
            await self._repeat(partial(self._client.set_data, self._conversation, int(seq), data))
        return links[-1] | {"entries": rest}

    async def _import_empty(self, count: int) -> list[str]:
        of = self._conversation
        empty = {"from": of.user, "kind": of.kind, "to": of.to, "payload": ""}
        empty["time"] = self._asked.isoformat()
        messages = [empty | {"key": secrets.token_hex(16)} for _ in range(count)]
        call = Call("POST", "/v1/import", body=self._client._tenant | {"messages": messages})
        result = await self._repeat(partial(self._client._nodes.do, call))
        return [each["seq"] for each in result["messages"]]

    async def _repeat(self, call: Callable[[], Awaitable[Any]]) -> Any:
        """Outlasts an outage for as long as the stream does."""
        while not self._stream.error:
            try:
                return await call()
            except UnavailableError:
                await asyncio.sleep(_INTERVAL)
        raise self._stream.error


def _merged(entries: list[Entry]) -> list[Entry]:
    merged: list[Entry] = []
    for entry in entries:
        if merged and isinstance(entry, str) and isinstance(merged[-1], str):
            merged[-1] += entry
        else:
            merged.append(entry)
    return merged
