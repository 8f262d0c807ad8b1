"""What a worker's handler receives, and the meaning of the messages' data."""

from typing import Any

from ._client import AsyncClient
from ._errors import Error, UnavailableError
from ._stream import AsyncStream
from ._types import Change, Conversation, Message, direct, in_room

_MAX_SKIPPED = 1000  # a prompt gives up its search after this many unusable messages


def data_field(data: Any, name: str) -> Any:
    """Clients choose a message's data, so it can be any JSON value."""
    return data.get(name) if isinstance(data, dict) else None


def seq_field(data: Any, name: str) -> int:
    """Returns the number of the message that a field names, or 0."""
    text = str(data_field(data, name))
    return int(text) if text.isdecimal() and len(text) <= 20 else 0


def answer_conversation(assistant: str, question: Change) -> Conversation:
    if question.kind == "group":
        return in_room(assistant, question.to)
    return direct(assistant, question.user)


def _usable(newest_first: list[Message | Change], assistant: str) -> list[Message | Change]:
    """A question with "replaces" supersedes its user's from that number on, and their answers.

    An earlier question that was withdrawn counts as replaced too.
    """
    replaced_from: dict[str, int] = {}  # by user
    replaced = {m.seq for m in newest_first[1:] if data_field(m.data, "withdrawn") is True}
    for m in newest_first:
        first = replaced_from.get(m.user, m.seq + 1)
        if m.seq >= first:
            replaced.add(m.seq)
        replaced_from[m.user] = min(first, seq_field(m.data, "replaces") or first)
    # An answer may have been read while its question has not.
    unread = range(min(replaced_from.values()), newest_first[-1].seq)

    def is_replaced(m: Message | Change) -> bool:
        seq = seq_field(m.data, "question") if m.user == assistant else m.seq
        return seq in replaced or seq in unread

    return [m for m in newest_first if m.payload and not (m.open or m.incomplete or is_replaced(m))]


class Question:
    """A message that needs an answer. `room` is None in a direct conversation."""

    def __init__(self, client: AsyncClient, assistant: str, change: Change) -> None:
        self.user = change.user
        self.text = change.text
        self.data = change.data
        self.seq = change.seq
        self.room = change.to if change.kind == "group" else None
        self.conversation = answer_conversation(assistant, change)  # as the assistant sees it
        self._client = client
        self._assistant = assistant
        self._change = change

    async def prompt(self, *, system: str = "", limit: int = 20) -> list[Any]:
        """Returns `system`, `limit` earlier messages and the question, as {"role", "content"}.

        It has only what the asking user may read, and no failed, open or replaced answers.
        """
        instructions = [{"role": "system", "content": system}] if system else []
        return instructions + [
            {"role": "assistant" if m.user == self._assistant else "user", "content": m.text}
            for m in reversed(await self._context(limit))
        ]

    async def _context(self, limit: int) -> list[Message | Change]:
        """Returns the question and `limit` usable messages before it, the newest first."""
        read: list[Message | Change] = [self._change]
        while True:
            size = max(limit, len(read))
            page = await self._earlier(read[-1].seq, size)
            read += page
            usable = _usable(read, self._assistant)
            if len(usable) > limit or len(page) < size or len(read) > limit + _MAX_SKIPPED:
                return usable[: limit + 1]

    async def _earlier(self, before: int, limit: int) -> list[Message]:
        while True:
            history = self._client.history(self._change.conversation, before=before, limit=limit)
            try:
                return [message async for message in history]
            except UnavailableError:
                continue  # the worker cancels the handler if the outage lasts
            except Error as error:
                if error.reason == "not_found":  # the user is no persistent member
                    return []
                raise


class Answer:
    """The message that answers a question. The worker ends it when the handler returns."""

    def __init__(self, stream: AsyncStream, question: Question) -> None:
        self.seq = stream.seq
        self._stream = stream
        self._question = question

    def write(self, text: str) -> None:
        """Adds text without waiting for the cluster."""
        self._stream.write(text)

    async def set_data(self, data: dict[str, Any]) -> None:
        """Replaces the data, such as sources or tool calls. The field "question" stays."""
        await self._stream.set_data(data | {"question": str(self._question.seq)})
