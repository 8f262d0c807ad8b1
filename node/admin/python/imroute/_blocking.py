"""The blocking client. It runs an AsyncClient in the background loop."""

import functools
import os
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator, Sequence
from typing import Any, Concatenate, Literal, Self

from ._background import wait_for
from ._client import AsyncClient
from ._errors import Error
from ._stream import AsyncStream
from ._types import Change, Conversation, Member, Message


def _blocking[**P, T](
    method: Callable[Concatenate[Any, P], Coroutine[Any, Any, T]],
) -> Callable[Concatenate[Any, P], T]:
    @functools.wraps(method)
    def call(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return wait_for(method(self._inner, *args, **kwargs))

    return call


def _items[T](pages: AsyncIterator[list[T]]) -> Iterator[T]:
    """Takes whole pages, because a switch to the loop's thread costs more than many items."""

    async def take() -> list[T] | None:
        return await anext(pages, None)

    while (page := wait_for(take())) is not None:
        yield from page


class Stream:
    """An AsyncStream whose methods block."""

    def __init__(self, inner: AsyncStream) -> None:
        self.seq = inner.seq
        self.claim = inner.claim
        self.won = inner.won
        self._inner = inner

    @property
    def error(self) -> Error | None:
        """Why the stream cannot go on, such as a StoppedError."""
        return self._inner.error

    def write(self, piece: str | bytes) -> None:
        """Adds a piece without waiting for the cluster. Raises `error`, if there is one."""
        self._inner.write(piece)

    def abandon(self) -> None:
        """Stops sending, so that a successor can take the message over."""
        self._inner.abandon()

    set_data = _blocking(AsyncStream.set_data)
    end = _blocking(AsyncStream.end)
    fail = _blocking(AsyncStream.fail)
    wait_closed = _blocking(AsyncStream.wait_closed)
    __exit__ = _blocking(AsyncStream.__aexit__)

    def __enter__(self) -> Self:
        return self


class Client:
    """An AsyncClient whose methods block. Threads, greenlets and forked processes may share it."""

    def __init__(
        self,
        nodes: str | Sequence[str],
        key: str | None = None,
        *,
        tenant: str = "",
        ca: str | os.PathLike[str] | None = None,
        timeout: float = 30,
        trust_env: bool = True,
    ) -> None:
        self._inner = AsyncClient(
            nodes, key, tenant=tenant, ca=ca, timeout=timeout, trust_env=trust_env
        )

    def stream(
        self,
        conversation: Conversation,
        *,
        key: str | None = None,
        data: Any = None,
        stoppable_by: str | None = None,
    ) -> Stream:
        """Opens a message: see AsyncClient.stream."""
        opening = self._inner.stream(conversation, key=key, data=data, stoppable_by=stoppable_by)
        return Stream(wait_for(opening))

    def history(
        self,
        conversation: Conversation,
        *,
        before: int | None = None,
        after: int | None = None,
        limit: int | None = None,
    ) -> Iterator[Message]:
        """Yields messages: see AsyncClient.history."""
        return _items(self._inner._history_pages(conversation, before, after, limit))

    def members(self, room: str) -> Iterator[Member]:
        """Yields the persistent members of a room."""
        return _items(self._inner._member_pages(room))

    def rooms(self) -> Iterator[str]:
        """Yields the names of all rooms: see AsyncClient.rooms."""
        return _items(self._inner._room_pages())

    def changes(self, since: int | Literal["now"] = 0, *, follow: bool = False) -> Iterator[Change]:
        """Yields the feed after a position: see AsyncClient.changes."""
        return _items(self._inner._change_pages(since, follow))

    close = _blocking(AsyncClient.close)
    request = _blocking(AsyncClient.request)
    token = _blocking(AsyncClient.token)
    send = _blocking(AsyncClient.send)
    schedule = _blocking(AsyncClient.schedule)
    unschedule = _blocking(AsyncClient.unschedule)
    send_live = _blocking(AsyncClient.send_live)
    ask = _blocking(AsyncClient.ask)
    stop = _blocking(AsyncClient.stop)
    edit = _blocking(AsyncClient.edit)
    set_data = _blocking(AsyncClient.set_data)
    recall = _blocking(AsyncClient.recall)
    react = _blocking(AsyncClient.react)
    unreact = _blocking(AsyncClient.unreact)
    mark_read = _blocking(AsyncClient.mark_read)
    conversations = _blocking(AsyncClient.conversations)
    room = _blocking(AsyncClient.room)
    set_room = _blocking(AsyncClient.set_room)
    delete_room = _blocking(AsyncClient.delete_room)
    add_member = _blocking(AsyncClient.add_member)
    remove_member = _blocking(AsyncClient.remove_member)
    changes_page = _blocking(AsyncClient.changes_page)
    cursor = _blocking(AsyncClient.cursor)
    set_cursor = _blocking(AsyncClient.set_cursor)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()
