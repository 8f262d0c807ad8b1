"""A small imroute client for asyncio. It speaks the JSON form of docs/reference/protocol.md."""

import asyncio
import itertools
import json
import random
import secrets
import time
from collections import OrderedDict
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import ws

Frame = dict[str, Any]

DELIVERED, TIMEOUT, UNKNOWN, STORED, JOINED = 1, 4, 5, 14, 20
SUPERSEDED, CONNECTION_LOST, OK = 102, 116, 200
# After a kick with one of these codes, another login makes no sense.
FINAL_KICKS = {8, 10, 15, 100, 101, 103, 107, 110, 112, 114, 205}

REMEMBERED = 1024  # senders, and ids of each sender
REQUEST_SECONDS = 60
DIAL_SECONDS = 5
LOGIN_SECONDS = 15
STABLE_SECONDS = 10


class EndedError(Exception):
    """The cluster has ended this client permanently."""


class Position:
    """The last stored change that the program has handled. A file keeps it across restarts."""

    def __init__(self, file: Path) -> None:
        self._file = file
        self.at = int(file.read_text()) if file.exists() else None

    def advance(self, at: int) -> None:
        self.at = max(at, self.at or 0)
        draft = self._file.with_name(self._file.name + ".new")
        draft.write_text(str(self.at))
        draft.replace(self._file)

    def forget(self) -> None:
        self.at = None
        self._file.unlink(missing_ok=True)


class Connection:
    """One connection to a node. A failure looks like a kick with the code connection_lost."""

    def __init__(self, url: str, socket: ws.WebSocket) -> None:
        self.url = url
        self.welcome: Frame = {}
        self._socket = socket
        self._next_ping: asyncio.TimerHandle | None = None

    @property
    def idle_seconds(self) -> float:
        return int(self.welcome["idle_ms"]) / 1000

    def write(self, frame: Frame) -> None:
        self._socket.send(json.dumps(frame))

    async def read(self, seconds: float) -> Frame:
        try:
            async with asyncio.timeout(seconds):
                frame: Frame = json.loads(await self._socket.receive())
        except (OSError, EOFError) as error:
            return lost(error)
        return frame

    def keep_pinging(self) -> None:
        self.write({"type": "ping"})
        loop = asyncio.get_running_loop()
        self._next_ping = loop.call_later(self.idle_seconds / 3, self.keep_pinging)

    def close(self) -> None:
        if self._next_ping:
            self._next_ping.cancel()
        self._socket.close()


@dataclass
class Request:
    """A frame that waits for its result."""

    frame: Frame
    deadline: float
    result: asyncio.Future[Frame]
    attempts: int = 0


class Client:
    """Stays logged in while run runs. Use it from one event loop.

    token is called for each login. on_frame gets each welcome and kick, each new message and each
    other change. When it returns, the message is acknowledged and the position is saved.
    """

    def __init__(
        self,
        urls: list[str],
        client_id: str,
        token: Callable[[], str],
        position: Position,
        on_frame: Callable[[Frame], None],
    ) -> None:
        self._urls = urls
        self._client_id = client_id
        self._token = token
        self._position = position
        self._on_frame = on_frame

        self._instance = str(secrets.randbits(64) or 1)
        self._ids = map(str, itertools.count(1))
        self._attempts = map(str, itertools.count(1))
        self._recent_logins = 0
        self._was_welcomed = False
        self._learned_urls: list[str] = []
        self._connection: Connection | None = None
        self._move: asyncio.Task[Connection] | None = None  # the login after a goaway
        self._groups: set[str] = set()
        self._requests: dict[str, Request] = {}  # in the order of their ids
        self._resuming: dict[str, Frame] = {}  # the joins and the sync of this connection
        self._seen: OrderedDict[str, OrderedDict[str, None]] = OrderedDict()

    async def send(self, to: str, text: str, *, kind: str = "client", keep: bool = False) -> Frame:
        """Send a message and return its result. With keep, the cluster stores the message."""
        ack = "client" if kind == "client" else "owner"
        frame = {"type": "send", "kind": kind, "to": to, "ack": ack, "keep": keep, "payload": text}
        return await self._request(frame)

    async def join(self, group: str, *, keep: bool = False) -> Frame:
        """Join a group. With keep, the user stays a member while away."""
        result = await self._request({"type": "join", "to": group, "keep": keep})
        if result["code"] == JOINED and not keep:
            self._groups.add(group)
        return result

    async def leave(self, group: str, *, keep: bool = False) -> Frame:
        self._groups.discard(group)
        return await self._request({"type": "leave", "to": group, "keep": keep})

    async def run(self) -> None:
        """Log in and receive until cancelled. Raises EndedError after a final kick."""
        try:
            while True:
                connection = await (self._move or self._log_in())
                self._move = None
                self._resume(connection)
                kick = await self._receive(connection)
                self._connection = None
                connection.close()
                if not (self._move and kick["code"] == SUPERSEDED):
                    await self._kicked(kick, connection.url)
        finally:
            if self._move:
                self._move.cancel()
            if self._connection:
                self._connection.write({"type": "bye"})
                self._connection.close()

    async def _request(self, frame: Frame) -> Frame:
        frame["id"] = next(self._ids)
        result = asyncio.get_running_loop().create_future()
        request = Request(frame, time.monotonic() + REQUEST_SECONDS, result)
        self._requests[frame["id"]] = request
        self._write(request)
        try:
            return await asyncio.wait_for(request.result, REQUEST_SECONDS)
        except TimeoutError:
            return {"type": "result", "code": TIMEOUT, "reason": "timeout"}
        finally:
            del self._requests[frame["id"]]

    def _write(self, request: Request) -> None:
        if not self._connection or request.result.done():
            return
        if request.frame["type"] == "send":
            request.frame["timeout_ms"] = max(1, int((request.deadline - time.monotonic()) * 1000))
        request.attempts += 1
        self._connection.write(request.frame)

    async def _log_in(self) -> Connection:
        """Try all addresses until one works. Those given come first: they may be a balancer's."""
        while True:
            for url in random.sample(self._urls, len(self._urls)) + self._learned_urls:
                await asyncio.sleep(random.uniform(0, 0.05 * 2 ** min(self._recent_logins, 6)))
                self._recent_logins += 1
                answer = await self._log_in_at(url)
                if isinstance(answer, Connection):
                    return answer
                await self._kicked(answer, url)

    async def _log_in_at(self, url: str) -> Connection | Frame:
        login = {
            "type": "login",
            "version": 1,
            "client": self._client_id,
            "instance": self._instance,
            "attempt": next(self._attempts),
            "token": self._token(),
            "keep": True,
            "receipts": True,
            "if_free": self._was_welcomed,  # a return must not evict a newer login
        }
        if self._connection:  # its node has sent goaway, and is to refuse this login
            login["node"] = self._connection.welcome["node"]
        try:
            async with asyncio.timeout(DIAL_SECONDS):
                connection = Connection(url, await ws.connect(url, "imroute.v1.json"))
        except (OSError, EOFError) as error:
            return lost(error)
        connection.write(login)
        answer = await connection.read(LOGIN_SECONDS)
        while answer["type"] not in ("welcome", "kick"):
            answer = await connection.read(LOGIN_SECONDS + answer.get("timeout_ms", 0) / 1000)
        if answer["type"] == "kick":
            connection.close()
            return answer
        connection.welcome = answer
        self._was_welcomed = True
        connection.keep_pinging()
        self._learn(answer, url)
        return connection

    async def _kicked(self, kick: Frame, url: str) -> None:
        if kick["code"] in FINAL_KICKS:
            raise EndedError(f"{kick['reason']}: {kick.get('text', '')}")
        if not self._connection:
            self._on_frame(kick)
        self._learn(kick, url)
        await asyncio.sleep(kick.get("retry_ms", 0) / 1000)

    def _learn(self, frame: Frame, url: str) -> None:
        """Note the addresses of other nodes, which the node at url has named."""
        here = urlsplit(url)
        named = [
            addr if "://" in addr else f"{here.scheme}://{addr}{here.path}"
            for addr in frame.get("addrs", [])
        ]
        # A token that went over TLS must not go out in plain text next time.
        usable = [other for other in named if other.startswith(("wss://", f"{here.scheme}://"))]
        self._learned_urls = usable or self._learned_urls

    def _resume(self, connection: Connection) -> None:
        """Restore on a new connection what the former one had: joins, sync, then the repeats."""
        self._connection = connection
        self._on_frame(connection.welcome)
        sync = {"type": "sync", "keep": True, "first": "1"}
        if self._position.at:
            sync["at"] = str(self._position.at)
        elif self._position.at == 0:  # the store was empty, but this device is not new
            sync["after"] = "1"
        joins: list[Frame] = [{"type": "join", "to": group} for group in self._groups]
        self._resuming = {next(self._ids): frame for frame in [*joins, sync]}
        for frame_id, frame in self._resuming.items():
            connection.write({**frame, "id": frame_id})
        for request in self._requests.values():
            self._write(request)

    async def _receive(self, connection: Connection) -> Frame:
        """Read a connection to its end, also during a move. Returns the kick."""
        began = time.monotonic()
        while True:
            frame = await connection.read(connection.idle_seconds)
            if time.monotonic() - began > STABLE_SECONDS and not self._move:
                self._recent_logins = 0
            match frame["type"]:
                case "kick":
                    return frame
                case "goaway":
                    self._learn(frame, connection.url)
                    self._move = self._move or asyncio.create_task(self._log_in())
                case "result":
                    self._on_result(frame)
                case "reset":
                    self._on_frame(frame)
                    self._position.forget()
                case "deliver" if "at" not in frame:
                    self._on_message(frame, connection)
                case "deliver" | "head" | "mark" | "recall" | "leave":
                    self._on_change(frame)

    def _on_result(self, result: Frame) -> None:
        frame_id, code = result.get("id", ""), result["code"]
        if request := self._requests.get(frame_id):
            repeated = request.frame["type"] == "send" and request.attempts > 1
            if repeated and code not in (DELIVERED, STORED):  # the first attempt may have arrived
                result = {**result, "code": UNKNOWN, "reason": "unknown"}
            if not request.result.done():
                request.result.set_result(result)
        elif frame := self._resuming.pop(frame_id, None):
            if frame["type"] == "sync" and code == OK:
                self._position.advance(int(result.get("at", 0)))
            elif frame["type"] == "join" and code != JOINED:
                self._on_change({**result, "type": "leave", "to": frame["to"]})

    def _on_message(self, message: Frame, connection: Connection) -> None:
        sender, message_id = message["instance"], message["id"]
        ack = {"type": "ack", "instance": sender, "id": message_id}
        is_direct = "kind" not in message  # this client serves no service
        if is_direct and message.get("ack") == "owner" and connection.welcome.get("receipts"):
            connection.write(ack)  # a receipt, which does not wait for the program
        seen = self._seen.setdefault(sender, OrderedDict())
        self._seen.move_to_end(sender)
        if message_id not in seen:
            self._on_frame(message)
            seen[message_id] = None
        for remembered in (seen, self._seen):
            if len(remembered) > REMEMBERED:
                remembered.popitem(last=False)
        if message.get("ack") == "client":  # a repeat too: the first ack may be lost
            connection.write(ack)

    def _on_change(self, change: Frame) -> None:
        at = int(change.get("at", 0))
        if 0 < at <= (self._position.at or 0):
            return
        if change["type"] == "leave" and "kind" not in change:
            self._groups.discard(change["to"])
        self._on_frame(change)
        if at:
            self._position.advance(at)


def lost(error: Exception) -> Frame:
    text = "closed" if isinstance(error, EOFError) else str(error) or "no answer"
    return {"type": "kick", "code": CONNECTION_LOST, "reason": "connection_lost", "text": text}
