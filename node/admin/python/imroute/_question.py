"""What a worker's handler receives, and the meaning of the messages' data."""

import itertools
from typing import Any

from ._client import AsyncClient
from ._errors import Error, UnavailableError
from ._stream import AsyncStream
from ._types import Change, Conversation, Fields, Message, direct, in_room

_MAX_SKIPPED = 1000  # a prompt gives up its search after this many unusable messages


def data_field(data: Any, name: str) -> Any:
    """Clients choose a message's data, so it can be any JSON value."""
    return data.get(name) if isinstance(data, dict) else None


def seq_field(data: Any, name: str) -> int:
    """Returns the number of the message that a field names, or 0."""
    text = str(data_field(data, name))
    return int(text) if text.isdecimal() and len(text) <= 20 else 0


def answer_fields(question: int, attempt: int) -> Fields:
    """Returns what workers read in the data of an answer."""
    return {"question": str(question)} | ({"attempt": attempt} if attempt > 1 else {})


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
        seq = _question_of(m) if m.user == assistant else m.seq
        return seq in replaced or seq in unread

    return [m for m in newest_first if m.payload and not (m.open or m.incomplete or is_replaced(m))]


def _without_failed(
    context: list[Message | Change], read: list[Message | Change], assistant: str
) -> list[Message | Change]:
    """Leaves out the questions whose answer failed, or was stopped before its first word.

    Such a question may be the cause, and would then fail every later answer too. It still counts
    against the prompt's limit, so a history that has become too long shrinks with each failure.
    """
    answers = [m for m in read if m.user == assistant]
    failed = {_question_of(m) for m in answers if m.incomplete or (m.stopped and not m.payload)}
    failed -= {_question_of(m) for m in context if m.user == assistant}
    kept = context[:1] + [m for m in context[1:] if m.seq not in failed]
    if len(kept) < len(context) and kept[-1].user == assistant and _question_of(kept[-1]):
        kept.pop()  # the limit has cut off its question
    return kept


def _question_of(answer: Message | Change) -> int:
    return seq_field(answer.data, "question")


def _within(newest_first: list[Message | Change], max_chars: int) -> list[Message | Change]:
    """The question stays, however long it is."""
    totals = itertools.accumulate(len(m.text) for m in newest_first)
    return newest_first[: max(1, sum(total <= max_chars for total in totals))]


def _alternating(messages: list[Fields]) -> list[Fields]:
    """Begins with the user, and joins neighbours that have the same role."""
    from_user = itertools.dropwhile(lambda m: m["role"] != "user", messages)
    return [
        {"role": role, "content": "\n\n".join(m["content"] for m in neighbours)}
        for role, neighbours in itertools.groupby(from_user, lambda m: m["role"])
    ]


class Question:
    """A message that needs an answer. `room` is None in a direct conversation.

    `attempt` is 1, or higher if earlier workers began the answer and did not end it.
    """

    def __init__(
        self, client: AsyncClient, assistant: str, change: Change, attempt: int = 1
    ) -> None:
        self.attempt = attempt
        self.user = change.user
        self.text = change.text
        self.data = change.data
        self.seq = change.seq
        self.room = change.to if change.kind == "group" else None
        self.conversation = answer_conversation(assistant, change)  # as the assistant sees it
        self._client = client
        self._assistant = assistant
        self._change = change

    async def prompt(
        self,
        *,
        system: str = "",
        limit: int = 20,
        max_chars: int | None = None,
        alternate: bool = False,
        keep_failed: bool = False,
    ) -> list[Any]:
        """Returns `system`, `limit` earlier messages and the question, as {"role", "content"}.

        It has only what the asking user may read, and no failed, open or replaced answers. The
        questions of failed answers are left out too, unless `keep_failed` is set. The oldest
        messages are left out until all fit into `max_chars`. With `alternate`, the user begins, and
        neighbours of one role are joined.
        """
        read = await self._read(limit)
        context = _usable(read, self._assistant)[: limit + 1]
        if not keep_failed:
            context = _without_failed(context, read, self._assistant)
        if max_chars is not None:
            context = _within(context, max_chars - len(system))
        messages = [
            {"role": "assistant" if m.user == self._assistant else "user", "content": m.text}
            for m in reversed(context)
        ]
        instructions = [{"role": "system", "content": system}] if system else []
        return instructions + (_alternating(messages) if alternate else messages)

    async def _read(self, limit: int) -> list[Message | Change]:
        """Returns the question and its history, the newest first, with `limit` usable messages."""
        read: list[Message | Change] = [self._change]
        while True:
            size = max(limit, len(read))
            page = await self._earlier(read[-1].seq, size)
            read += page
            usable = _usable(read, self._assistant)
            if len(usable) > limit or len(page) < size or len(read) > limit + _MAX_SKIPPED:
                return read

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
        self._fields = answer_fields(question.seq, question.attempt)

    def write(self, text: str) -> None:
        """Adds text without waiting for the cluster."""
        self._stream.write(text)

    async def set_data(self, data: dict[str, Any]) -> None:
        """Replaces the data, such as sources or tool calls. The workers' own fields stay."""
        await self._stream.set_data(data | self._fields)
