"""The calls of the HTTP API, for asyncio."""

import functools
import math
import os
import secrets
from collections.abc import AsyncIterator, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any, Literal, Self

from ._background import PerProcess
from ._errors import Error, FaultError, NotAuthorError, UnavailableError, error_for
from ._nodes import Call, Nodes
from ._pieces import Outbox, PieceSender
from ._stream import AsyncStream
from ._types import (
    MAX_LIVE,
    Change,
    ChangePage,
    Conversation,
    Fields,
    Member,
    Message,
    Room,
    Summary,
    given,
    payload_fields,
    payload_of,
    segment,
)

_PAGE = 1000
_FEED_WAIT = 5
_LEASE_WAIT = 5  # some calls wait for the lease of a dead node
_UNCHANGED = sentinel("_UNCHANGED")


def _new_id() -> str:
    """Each message is a sender of its own, because concurrent ones may overtake each other."""
    return f"{secrets.randbits(64) | 1:016x}.1"


def _envelope(conversation: Conversation) -> Fields:
    return {"from": conversation.user, "kind": conversation.kind, "to": conversation.to}


def _check_sent(result: Fields) -> None:
    if result["result"] not in ("stored", "delivered", "offline"):
        raise error_for(result["result"], result.get("text", ""))


def _check_sent_again(outcome: Fields | Error) -> None:
    """The refusal of a repeat says nothing about the attempt that got no answer."""
    if not isinstance(outcome, Error):
        if outcome["result"] == "offline":
            raise UnavailableError("unknown", "nobody is online, but an attempt may have arrived")
    elif outcome.reason not in ("bad_request", "not_author", "stopped"):  # true of any attempt
        text = f"an attempt may have arrived, and the retry was refused ({outcome})"
        raise UnavailableError("unknown", text) from outcome


def _check_asked(reply: Fields) -> None:
    if reply["result"] in ("timeout", "unknown", "unavailable", "overloaded"):
        raise UnavailableError(reply["result"], reply.get("text", ""))


def _check_asked_again(outcome: Fields | Error) -> None:
    """Only the recipient can tell what became of the attempt that got no answer."""
    if isinstance(outcome, Error):
        why = str(outcome)
    elif outcome["result"] == "ok" or "fault" in outcome:
        return
    else:
        why = f"{outcome['result']}: {outcome.get('text', '')}"
    text = f"an attempt may have been handled, and the retry failed ({why})"
    raise UnavailableError("unknown", text)


def _check_room(settings: Fields) -> None:
    if "history" not in settings:
        raise UnavailableError("unavailable", "the store did not answer")


async def _items[T](pages: AsyncIterator[list[T]]) -> AsyncIterator[T]:
    async for page in pages:
        for item in page:
            yield item


class AsyncClient:
    """A back end's client for one tenant. Its requests run in a background thread.

    `nodes` are admin addresses, as a list or separated by commas. `key` is an API key, and `ca` a
    file with the authority of the nodes' certificates. Each call tries the nodes in turn for
    `timeout` seconds, and then raises UnavailableError. The environment's proxies apply only with
    `trust_env`, and never to loopback.
    """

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
        self._nodes = Nodes(nodes, key, ca, timeout, trust_env)
        self._tenant: Fields = {"tenant": tenant}
        self._pieces = PerProcess(functools.partial(PieceSender, self._nodes, self._tenant))

    async def close(self) -> None:
        """Closes the connections, and abandons open streams."""
        await self._pieces.get().close()
        await self._nodes.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()

    async def request(
        self, method: str, path: str, body: Fields | None = None, *, query: Fields | None = None
    ) -> Any:
        """Makes any other call, as given. Only a GET is retried once it has reached a node."""
        method = method.upper()
        call = Call(method, path, query or {}, body, repeatable=method == "GET")
        return await self._nodes.do(call)

    async def token(
        self,
        user: str,
        *,
        ttl: int = 3600,
        send: list[str] | None = None,
        join: list[str] | None = None,
        watch: list[str] | None = None,
        server: bool = False,
    ) -> str:
        """Signs a login token for `ttl` seconds. An empty list of permissions allows nothing.

        With `server`, the token is for a server of your own, and the API key needs the scope admin.
        """
        body = self._tenant | given(client=user, ttl_seconds=ttl, server=server or None)
        body |= given(send=send, join=join, watch=watch)
        return str((await self._nodes.do(Call("POST", "/v1/client-tokens", body=body)))["token"])

    async def send(
        self,
        conversation: Conversation,
        payload: str | bytes,
        *,
        key: str | None = None,
        data: Any = None,
    ) -> int:
        """Stores a message once, and returns its number. A `key` makes your own retries safe.

        The number is 0 for a program's job for an id of a kind, which is in no conversation.
        """
        body = _envelope(conversation) | payload_fields(payload) | given(keep=True, data=data)
        return int((await self._send(body, key)).get("seq", 0))

    async def schedule(
        self,
        conversation: Conversation,
        payload: str | bytes,
        *,
        key: str,
        due: datetime,
        data: Any = None,
    ) -> None:
        """Stores a message now, and sends it at `due`: never earlier, and once.

        The message replaces a waiting one with the same `key` and recipient.
        """
        if due.utcoffset() is None:
            raise ValueError("due has no time zone")
        options = given(schedule=key, due=due.astimezone(UTC).isoformat(), data=data)
        await self._send(_envelope(conversation) | payload_fields(payload) | options, None)

    async def unschedule(self, conversation: Conversation, key: str) -> bool:
        """Removes a scheduled message. Returns False if none was waiting under this key."""
        result = await self._send(_envelope(conversation) | {"unschedule": key}, None)
        return bool(result["count"])

    async def send_live(self, conversation: Conversation, payload: str | bytes) -> bool:
        """Sends a message without storing it. Returns False if nobody is online to receive it."""
        result = await self._send(_envelope(conversation) | payload_fields(payload, MAX_LIVE), None)
        return bool(result["result"] == "delivered")

    async def ask(
        self,
        to: str,
        payload: str | bytes,
        *,
        sender: str | None = None,
        service: bool = False,
        timeout: float = 5,  # noqa: ASYNC109 (the recipient learns of it)
        once: bool = False,
        key: str | None = None,
    ) -> bytes:
        """Sends a request to a client, a held id or a `service`, and returns the reply.

        The recipient has `timeout` seconds, at most 60, and sees `sender`, or else "api". With
        `once`, a failure never gives the request to the id's next holder. A handler's failure
        raises FaultError, and an absent recipient an Error with the reason "offline". After the
        reasons "timeout" and "unknown", the request may have been handled. It is then retried only
        if it has a `key` and no `once`, until the client's own timeout. A key needs an id that
        commits its replies. Cancelling the call cancels the request.
        """
        if not timeout > 0:
            raise ValueError(f"timeout is {timeout}: want a positive number of seconds")
        body = self._tenant | {"to": to, "timeout_ms": math.ceil(timeout * 1000)}
        body |= payload_fields(payload, MAX_LIVE)
        body |= given(**{"from": sender}, kind="service" if service else None, once=once or None)
        body |= given(key=key)
        call = Call(
            "POST",
            "/v1/requests",
            body=body,
            wait=timeout,
            queued=False,
            repeatable=False,
            unsent=("unreachable", "unavailable", "overloaded"),
        )
        if key and not once:
            call = replace(
                call, repeatable=True, check=_check_asked, check_repeat=_check_asked_again
            )
        reply = await self._nodes.do(call)
        if "fault" in reply:
            raise FaultError(reply["fault"], reply.get("text", ""))
        if reply["result"] != "ok":
            raise error_for(reply["result"], reply.get("text", ""))
        return payload_of(reply)

    async def stream(
        self,
        conversation: Conversation,
        *,
        key: str | None = None,
        data: Any = None,
        stoppable_by: str | None = None,
    ) -> AsyncStream:
        """Opens a message. Of all callers with one `key`, one at a time has `won` it.

        `stoppable_by` names the reader who may stop it, or is "*" for all.
        """
        author = secrets.token_hex(16)
        options = given(open=True, payload="", author=author, data=data, stoppable_by=stoppable_by)
        try:
            result = await self._send(_envelope(conversation) | options, key)
        except Error as error:
            if error.reason != "gone":
                raise
            result = {"seq": "0", "stream": "ended"}
        seq, claim = result["seq"], result["stream"]
        outbox = Outbox(_envelope(conversation) | {"seq": seq}, author)
        if claim == "won":
            self._pieces.get().add(outbox)
        else:
            outbox.close(NotAuthorError("not_author", f"the streamed message is {claim}"))

        async def set_data(new: Any) -> None:
            body = {"data": new, "author": author}
            await self._change("PUT", conversation.path(seq, "data"), body)

        return AsyncStream(int(seq), claim, outbox, set_data, data)

    async def stop(self, conversation: Conversation, seq: int) -> None:
        """Stops a stream in the name of its sender, or of a reader who may. Its text stays."""
        await self._change("POST", conversation.path(seq, "append"), {"end": True})

    async def edit(
        self,
        conversation: Conversation,
        seq: int,
        payload: str | bytes,
        *,
        if_version: int | None = None,
    ) -> None:
        """Replaces a message's payload; with `if_version`, only if it still has that version."""
        condition = {} if if_version is None else {"if_version": str(if_version)}
        await self._change("PUT", conversation.path(seq), payload_fields(payload) | condition)

    async def set_data(self, conversation: Conversation, seq: int, data: Any) -> None:
        """Replaces a message's data. None removes it."""
        await self._change("PUT", conversation.path(seq, "data"), {"data": data})

    async def recall(self, conversation: Conversation, seq: int) -> None:
        """Deletes the payload and the data of a message that the user has sent."""
        await self._change("DELETE", conversation.path(seq))

    async def react(self, conversation: Conversation, seq: int, key: str) -> None:
        """Sets a reaction, such as an emoji."""
        await self._change("PUT", conversation.path(seq, "reactions", key))

    async def unreact(self, conversation: Conversation, seq: int, key: str) -> None:
        """Removes a reaction."""
        await self._change("DELETE", conversation.path(seq, "reactions", key))

    async def mark_read(self, conversation: Conversation, seq: int) -> None:
        """Marks everything up to a message as read."""
        await self._change("PUT", conversation.path(seq, "read"))

    def history(
        self,
        conversation: Conversation,
        *,
        before: int | None = None,
        after: int | None = None,
        limit: int | None = None,
    ) -> AsyncIterator[Message]:
        """Yields messages, the newest first; with `after`, which may be 0, the oldest first."""
        return _items(self._history_pages(conversation, before, after, limit))

    async def conversations(self, user: str) -> list[Summary]:
        """Lists a user's direct conversations and rooms."""
        result = await self._get(f"/v1/users/{segment(user)}/conversations")
        return [Summary.parse(user, raw) for raw in result["conversations"]]

    async def room(self, name: str) -> Room:
        """Returns a room's settings, or the defaults if it has none."""
        call = Call("GET", f"/v1/groups/{segment(name)}", self._tenant, check=_check_room)
        raw = await self._nodes.do(call)
        return Room(
            name,
            raw["access"],
            raw["history"],
            raw["announcements"],
            raw.get("data"),
            raw.get("grants", False),
        )

    async def set_room(
        self,
        name: str,
        *,
        access: Literal["open", "members", "default"] | None = None,
        history: Literal["joined", "all"] | None = None,
        announcements: bool | None = None,
        data: Any = _UNCHANGED,
    ) -> None:
        """Creates or changes a room. `data` replaces the whole value, and None removes it."""
        body = self._tenant | given(access=access, history=history, announcements=announcements)
        if data is not _UNCHANGED:
            body["data"] = data
        path = f"/v1/groups/{segment(name)}"
        await self._nodes.do(Call("PUT", path, body=body, wait=_LEASE_WAIT))

    async def delete_room(self, name: str) -> None:
        """Deletes a room with its members, messages and data."""
        await self._change("DELETE", f"/v1/groups/{segment(name)}", wait=_LEASE_WAIT)

    async def add_member(self, room: str, user: str) -> None:
        """Makes a user a persistent member."""
        await self._change("PUT", f"/v1/groups/{segment(room)}/members/{segment(user)}")

    async def remove_member(self, room: str, user: str) -> None:
        """Ends a persistent membership on all nodes."""
        path = f"/v1/groups/{segment(room)}/members/{segment(user)}"
        await self._change("DELETE", path, wait=_LEASE_WAIT)

    def members(self, room: str) -> AsyncIterator[Member]:
        """Yields the persistent members of a room."""
        return _items(self._member_pages(room))

    def rooms(self) -> AsyncIterator[str]:
        """Yields the names of all rooms. That is too costly for each request of a user."""
        return _items(self._room_pages())

    def changes(
        self, since: int | Literal["now"] = 0, *, follow: bool = False
    ) -> AsyncIterator[Change]:
        """Yields the feed after a position. With `follow`, it then waits for further changes."""
        return _items(self._change_pages(since, follow))

    async def changes_page(
        self, since: int | Literal["now"], *, limit: int = _PAGE, wait: float = 0
    ) -> ChangePage:
        """Reads one page of the feed, and waits up to `wait` seconds for a change."""
        query = self._tenant | {"since": since, "limit": limit, "wait": wait}
        raw = await self._nodes.do(Call("GET", "/v1/changes", query, wait=wait, queued=not wait))
        changes = [Change.parse(each) for each in raw["changes"]]
        return ChangePage(changes, next=int(raw["next"]), more=raw["more"])

    async def cursor(self, name: str) -> int | None:
        """Returns the position of the feed that was saved under a name, if any."""
        position = (await self._get(f"/v1/cursors/{segment(name)}")).get("position")
        return None if position is None else int(position)

    async def set_cursor(self, name: str, position: int | None) -> None:
        """Saves a position of the feed in the cluster. None deletes it."""
        path = f"/v1/cursors/{segment(name)}"
        if position is None:
            await self._change("DELETE", path)
        else:
            await self._change("PUT", path, {"position": str(position)})

    async def _get(self, path: str, **query: Any) -> Any:
        return await self._nodes.do(Call("GET", path, self._tenant | query))

    async def _history_pages(
        self, conversation: Conversation, before: int | None, after: int | None, limit: int | None
    ) -> AsyncIterator[list[Message]]:
        position = given(before=before, after=after)
        while limit is None or limit > 0:
            page = await self._get(conversation.path(), limit=min(limit or 200, _PAGE), **position)
            messages = [Message.parse(raw) for raw in page["messages"]]
            if after is None:
                messages.reverse()
            yield messages
            # A short page may have been cut for its size.
            if not messages or (after is None and messages[-1].seq == 1):
                return
            position = {"before" if after is None else "after": messages[-1].seq}
            limit = None if limit is None else limit - len(messages)

    async def _member_pages(self, room: str) -> AsyncIterator[list[Member]]:
        path = f"/v1/groups/{segment(room)}/members"
        async for rows in self._pages(path, "members", lasting=True):
            yield [Member(user=raw["client"], read=int(raw.get("read", 0))) for raw in rows]

    async def _room_pages(self) -> AsyncIterator[list[str]]:
        async for rows in self._pages("/v1/groups", "groups", all=True):
            yield [raw["group"] for raw in rows]

    async def _change_pages(
        self, since: int | Literal["now"], follow: bool
    ) -> AsyncIterator[list[Change]]:
        wait = 0  # a retry of a request that waits with "now" would skip changes
        while True:
            page = await self.changes_page(since, limit=_PAGE, wait=wait)
            yield page.changes
            if not (page.more or follow):
                return
            since, wait = page.next, _FEED_WAIT if follow else 0

    async def _pages(self, path: str, field: str, **query: Any) -> AsyncIterator[list[Fields]]:
        while True:
            page = await self._get(path, limit=_PAGE, **query)
            yield page[field]
            if not page["next"]:
                return
            query["cursor"] = page["next"]

    async def _change(
        self, method: str, path: str, body: Fields | None = None, wait: float = 0
    ) -> None:
        await self._nodes.do(Call(method, path, self._tenant, body, wait=wait))

    async def _send(self, body: Fields, key: str | None) -> Any:
        body = self._tenant | body | ({"id": _new_id()} if key is None else {"key": key})
        return await self._nodes.do(
            Call(
                "POST", "/v1/messages", body=body, check=_check_sent, check_repeat=_check_sent_again
            )
        )
