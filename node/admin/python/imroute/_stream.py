"""A message that is written in pieces."""

from collections.abc import Awaitable, Callable
from typing import Any, Literal, Self

from ._errors import Error
from ._pieces import Outbox
from ._text import to_json, well_formed_data
from ._types import MAX_DATA, Fields

Claim = Literal["won", "held", "ended"]


class AsyncStream:
    """An open message. `claim` is "won", "held" by another author, or "ended".

    As a context manager, it ends the message, or marks it as incomplete after an exception.
    """

    def __init__(
        self,
        seq: int,
        claim: Claim,
        outbox: Outbox,
        set_data: Callable[[Any], Awaitable[object]],
        data: Any = None,
    ) -> None:
        self.seq = seq
        self.claim = claim
        self.won = claim == "won"
        self._outbox = outbox
        self._set_data = set_data
        self._data = data  # as last stored

    @property
    def error(self) -> Error | None:
        """Why the stream cannot go on, such as a StoppedError."""
        return self._outbox.error

    def write(self, piece: str | bytes) -> None:
        """Adds a piece without waiting for the cluster. Raises `error`, if there is one."""
        self._outbox.write(piece)

    async def set_data(self, data: Any) -> None:
        """Replaces the message's data."""
        if self.error:
            raise self.error
        data = well_formed_data(data)
        await self._set_data(data)
        self._data = data

    async def end(self) -> None:
        """Returns once the whole text is stored, or raises `error`."""
        self._outbox.end(incomplete=False)
        if error := await self.wait_closed():
            raise error

    async def fail(self) -> None:
        """Ends the message as incomplete, if it is still open. No successor can take it over."""
        self._outbox.end(incomplete=True)
        await self.wait_closed()

    async def _fail_with(self, fields: Fields) -> None:
        """Adds fields that the data lacks with the last piece, unless that would get it refused."""
        data = well_formed_data(fields) | self._data
        fits = len(to_json(data).encode()) <= MAX_DATA
        self._outbox.end(incomplete=True, data=data if fits else None)
        await self.wait_closed()

    def abandon(self) -> None:
        """Stops sending, so that a successor can take the message over."""
        self._outbox.close(Error("closed", "the streamed message was abandoned"))

    async def wait_closed(self) -> Error | None:
        """Waits until the stream has ended, was stopped or is lost, and returns `error`."""
        await self._outbox.wait_closed()
        return self.error

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        if error is None:
            if self.won:
                await self.end()
        elif isinstance(error, Exception):
            await self.fail()
        else:  # a cancellation, or the process exits
            self.abandon()
