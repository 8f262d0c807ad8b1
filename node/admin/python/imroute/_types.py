"""What calls take and return, and its form in JSON."""

import base64
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Literal, Self
from urllib.parse import quote

from ._errors import Error
from ._text import well_formed

Fields = dict[str, Any]

MAX_DATA = 4 << 10  # bytes of JSON
MAX_STORED = 1 << 20  # bytes of a payload
MAX_LIVE = 16 << 20  # the highest --max-payload


def segment(name: str) -> str:
    """Escapes a name for a path. Dots are escaped too, because ".." is a valid name."""
    if not name:
        raise ValueError("a name must not be empty")
    return quote(name, safe="").replace(".", "%2E")


def given(**fields: Any) -> Fields:
    return {name: value for name, value in fields.items() if value is not None}


def payload_fields(payload: str | bytes, limit: int = MAX_STORED) -> Fields:
    """Refuses what no node accepts, which may close the connection before its reason is read."""
    if isinstance(payload, str):
        payload = well_formed(payload)
    size = len(payload.encode()) if isinstance(payload, str) else memoryview(payload).nbytes
    if size > limit:
        raise Error("too_large", f"the payload has {size} bytes: at most {limit}", 413)
    if isinstance(payload, str):
        return {"payload": payload}
    return {"payload_b64": base64.b64encode(payload).decode()}


@dataclass(frozen=True)
class Conversation:
    """A conversation as `user` sees it. Calls act in that user's name."""

    user: str
    kind: Literal["user", "group"]
    to: str

    def path(self, *below: str | int) -> str:
        """Returns the path of the conversation in the HTTP API, or of something below it."""
        names = [self.user, "conversations", self.kind, self.to, *map(str, below)]
        return "/v1/users/" + "/".join(map(segment, names))


def direct(user: str, other: str) -> Conversation:
    """Names the conversation of `user` with another user."""
    return Conversation(user, "user", other)


def in_room(user: str, room: str) -> Conversation:
    """Names a room, for calls in the name of `user`."""
    return Conversation(user, "group", room)


@dataclass(frozen=True)
class _Content:
    seq: int
    at: int
    time: datetime
    user: str  # without the device
    payload: bytes
    data: Any
    recalled: bool
    imported: bool
    open: bool
    stopped: bool
    incomplete: bool
    raw: Fields = field(repr=False)  # all fields of the HTTP API

    @property
    def text(self) -> str:
        return self.payload.decode(errors="replace")


def payload_of(raw: Fields) -> bytes:
    text: str = raw.get("payload", "")
    return text.encode() or base64.b64decode(raw.get("payload_b64", ""))


def _content(raw: Fields) -> Fields:
    flags = ("recalled", "imported", "open", "stopped", "incomplete")
    return {
        "seq": int(raw.get("seq", 0)),
        "at": int(raw["at"]),
        "time": datetime.fromisoformat(raw["time"]),
        "user": raw.get("from", "").partition("/")[0],
        "payload": payload_of(raw),
        "data": raw.get("data"),
        "raw": raw,
    } | {flag: raw.get(flag, False) for flag in flags}


@dataclass(frozen=True)
class Message(_Content):
    """A stored message. `reactions` has the count of each key."""

    version: int
    reactions: dict[str, int]

    @classmethod
    def parse(cls, raw: Fields) -> Self:
        reactions = {each["key"]: each["count"] for each in raw.get("reactions", [])}
        return cls(version=int(raw.get("version", 0)), reactions=reactions, **_content(raw))


@dataclass(frozen=True)
class Change(_Content):
    """An entry of the feed. `at` is its position. Ignore a `type` that you do not know."""

    type: str
    kind: Literal["user", "group"]
    to: str

    @classmethod
    def parse(cls, raw: Fields) -> Self:
        return cls(type=raw["type"], kind=raw["kind"], to=raw["to"], **_content(raw))

    @property
    def conversation(self) -> Conversation:
        return Conversation(self.user, self.kind, self.to)


@dataclass(frozen=True)
class ChangePage:
    """A part of the feed. It may be empty although there is `more`."""

    changes: list[Change]
    next: int
    more: bool


@dataclass(frozen=True)
class Summary:
    """A row of a user's list of conversations. `data` is that of a room."""

    conversation: Conversation
    last: int
    read: int
    unread: int
    muted: bool
    own_data: str
    data: Any

    @classmethod
    def parse(cls, user: str, raw: Fields) -> Self:
        return cls(
            conversation=Conversation(user, raw["kind"], raw["with"]),
            last=int(raw["last"]),
            read=int(raw["read"]),
            unread=raw["unread"],
            muted=raw.get("muted", False),
            own_data=raw.get("own_data", ""),
            data=raw.get("data"),
        )


@dataclass(frozen=True)
class Room:
    """The settings of a room.

    With `grants`, no setting for its access applies. Beside its members, it then admits servers and
    whom a token, the join hook or an ACL file allows.
    """

    name: str
    access: Literal["open", "members"]
    history: Literal["joined", "all"]
    announcements: bool
    data: Any
    grants: bool = False


@dataclass(frozen=True)
class Member:
    """A persistent member of a room, who has read up to message `read`."""

    user: str
    read: int
