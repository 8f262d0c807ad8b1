"""What a worker's handler receives, and the meaning of the messages' data."""

from typing import Any, get_args

from ._client import AsyncClient
from ._errors import Error, UnavailableError
from ._parts import files_of, log_of, parts_of_answer, text_parts
from ._turns import (
    Format,
    alternating,
    in_format,
    with_named_files,
    within,
    without_reasoning,
    without_steps,
)
from ._types import Change, Conversation, Fields, Message, direct, in_room

_MAX_SKIPPED = 1000  # a prompt gives up its search after this many unusable messages
_REDUCE = "reducePrompts"  # in the data of a failed answer whose prompt may have been refused


def data_field(data: Any, name: str) -> Any:
    """Clients choose a message's data, so it can be any JSON value."""
    return data.get(name) if isinstance(data, dict) else None


def seq_field(data: Any, name: str) -> int:
    """Returns the number of the message that a field names, or 0."""
    text = str(data_field(data, name))
    return int(text) if text.isdecimal() and len(text) <= 20 else 0


def answer_fields(question: int, attempt: int) -> Fields:
    """Returns what workers read in the data of an answer."""
    return {"question": str(question)} | ({"workerAttempt": attempt} if attempt > 1 else {})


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

    whole = [m for m in newest_first if not (m.open or m.incomplete or is_replaced(m))]
    return [m for m in whole if _has_content(m, assistant)]


def _without_failed(
    context: list[Message | Change], read: list[Message | Change], assistant: str, up_to: int
) -> list[Message | Change]:
    """Leaves out the questions whose answer failed, or was stopped before its first word.

    Such a question may be the cause, and would then fail every later answer too. It still counts
    against the prompt's limit, so a history that has become too long shrinks with each failure.
    """
    answers = [m for m in read if m.user == assistant]
    failed = {_question_of(m) for m in answers if _has_failed(m) and _question_of(m) <= up_to}
    failed -= {_question_of(m) for m in context if m.user == assistant}
    kept = context[:1] + [m for m in context[1:] if m.seq not in failed]
    if len(kept) < len(context) and kept[-1].user == assistant and _question_of(kept[-1]):
        kept.pop()  # the limit has cut off its question
    return kept


def _has_failed(answer: Message | Change) -> bool:
    return answer.incomplete or (answer.stopped and not answer.payload)


def _question_of(answer: Message | Change) -> int:
    return seq_field(answer.data, "question")


def _has_content(m: Message | Change, assistant: str) -> bool:
    if m.user != assistant:
        return bool(m.payload or files_of(m))
    return bool(m.payload or (log_of(m) and _question_of(m) and not m.stopped))


class Question:
    """A message that needs an answer. `room` is None in a direct conversation.

    `attempt` is 1, or higher if earlier workers began the answer and did not end it.
    `files` has a dict for each attached file, with "url", "mediaType" and perhaps "filename".
    """

    def __init__(
        self,
        client: AsyncClient,
        assistant: str,
        change: Change,
        attempt: int = 1,
        *,
        repeats: bool = False,
    ) -> None:
        self.attempt = attempt
        self.user = change.user
        self.text = change.text
        self.files = files_of(change)
        self.data = change.data
        self.seq = change.seq
        self.room = change.to if change.kind == "group" else None
        self.conversation = answer_conversation(assistant, change)  # as the assistant sees it
        self._client = client
        self._assistant = assistant
        self._change = change
        self._repeats = repeats  # a refused prompt costs no answer
        # Prompts set the first three, and the worker the others: see Worker._call_handler.
        self._keeps_failed = False  # a prompt has a question whose answer has failed
        self._may_repeat = False  # a second call would get another prompt
        self._may_be_stuck = False  # a prompt could be reduced, and the last answer has failed
        self._is_repeated = False
        self._maybe_refused = False
        self._needs_reduction = False  # the prompt was refused, and no second call is allowed

    def _failure_fields(self) -> Fields:
        reduces = self._needs_reduction or (self._may_be_stuck and self._maybe_refused)
        return {_REDUCE: True} if reduces else {}

    async def prompt(
        self,
        *,
        system: str = "",
        limit: int = 20,
        max_chars: int | None = None,
        alternate: bool = False,
        keep_failed: bool | None = None,
        keep_reasoning: bool | None = None,
        keep_images: bool | None = None,
        format: Format = "openai",
    ) -> list[Any]:
        """Returns `system`, `limit` earlier messages and the question, as {"role", "content"}.

        It has only what the asking user may read, and no failed, open or replaced answers. The
        oldest messages are left out until all fit into `max_chars`. With `alternate`, the user
        begins, and neighbours of one role are joined.

        Some models refuse earlier reasoning, and the URL of an earlier image may have expired. So
        the prompt has no such reasoning unless `keep_reasoning`, and only names such images unless
        `keep_images`. Both default to True for the format "parts", and with `Worker(repeat=True)`.

        `keep_failed` decides on earlier questions whose answer failed. By default they stay. If the
        handler raises an error with the `status_code` 400, 413 or 422 before it has written
        anything, later prompts have neither them nor earlier reasoning and images. With
        `Worker(repeat=True)`, the handler is called once more with such a prompt.

        Reasoning, tool calls and images take the form of OpenAI's chat completions. The `format`
        "text" has only strings as content, and "parts" has the AI SDK's "parts" in its place.
        """
        if format not in get_args(Format):
            raise ValueError(f"format is one of {get_args(Format)}, not {format!r}")
        read = await self._read(limit)
        context = _usable(read, self._assistant)[: limit + 1]
        answers = [m for m in read if m.user == self._assistant and _question_of(m)]
        marked = [_question_of(m) for m in answers if data_field(m.data, _REDUCE) is True]
        reduce_to = self.seq - 1 if self._is_repeated else max(marked, default=0)
        answered = _without_failed(context, read, self._assistant, self.seq)
        if keep_failed is None:
            context = _without_failed(context, read, self._assistant, reduce_to)
        elif not keep_failed:
            context = answered

        turns = await self._turns(context, read)
        if format == "text":
            turns = [without_steps(turn) for turn in turns]
        keeps_parts = self._repeats or format == "parts"
        if reduce_to or not (keeps_parts if keep_reasoning is None else keep_reasoning):
            turns = [without_reasoning(turn) for turn in turns]
        if not (keeps_parts if keep_images is None else keep_images):
            reduce_to = self.seq - 1
        turns = [
            with_named_files(turn, format) if m.seq <= reduce_to else turn
            for turn, m in zip(turns, context, strict=True)
        ]
        if max_chars is not None:
            turns = within(turns, max_chars - len(system))

        has_failed = keep_failed is None and len(answered) < len(context)
        self._keeps_failed |= has_failed
        reduced = [with_named_files(without_reasoning(turn), format) for turn in turns[1:]]
        if has_failed or reduced != turns[1:]:
            self._may_repeat |= keep_failed is None
            self._may_be_stuck |= bool(answers) and _has_failed(answers[0])

        turns = alternating(turns[::-1]) if alternate else turns[::-1]
        instructions = [{"role": "system", "content": system}] if system else []
        return instructions + [message for turn in turns for message in in_format(turn, format)]

    async def _turns(
        self, context: list[Message | Change], read: list[Message | Change]
    ) -> list[Fields]:
        """The parts of an earlier answer may continue in messages after the question."""
        ends = [seq_field(log_of(m), "after") for m in context if m.user == self._assistant]
        last = max(ends, default=0)
        later = await self._earlier(last + 1, last - self.seq) if last > self.seq else []
        by_seq = {str(m.seq): m for m in [*read, *later]}
        return [
            {"role": "assistant", "parts": parts_of_answer(m, by_seq)}
            if m.user == self._assistant
            else {"role": "user", "parts": files_of(m) + text_parts(m.text)}
            for m in context
        ]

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
