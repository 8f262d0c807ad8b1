"""What a worker's handler writes to."""

import secrets
from typing import Any

from ._part_writer import PartWriter
from ._question import Question, answer_fields
from ._stream import AsyncStream
from ._types import given


def _check_strings(**arguments: object) -> None:
    for name, value in arguments.items():
        if not isinstance(value, str):
            raise TypeError(f"{name} must be a str, not {type(value).__name__}")


class Answer:
    """The message that answers a question. The worker ends it when the handler returns.

    Text and other parts appear in the order of the calls, of which only `set_data` waits for the
    cluster. Add parts from the handler's event loop. Together they have at most 512 KiB: a call
    beyond that raises an Error with the reason "too_large", and adds nothing.
    """

    def __init__(self, stream: AsyncStream, question: Question) -> None:
        self.seq = stream.seq
        self._fields = answer_fields(question.seq, question.attempt)
        self._writer = PartWriter(
            question._client, question.conversation, stream, self._fields, question._change.time
        )
        self._has_result: dict[str, bool] = {}  # by the id of a tool call

    def write(self, text: str) -> None:
        """Adds text, which is all that readers without parts get."""
        self._writer.write(text)

    def write_reasoning(self, text: str) -> None:
        """Adds a piece of the model's reasoning."""
        self._writer.write_reasoning(text)

    def add_tool_call(self, name: str, arguments: Any, *, id: str | None = None) -> str:
        """Adds a call with its arguments as a JSON value, and returns its id.

        That is a new one if `id` is missing, or was already used in this answer.
        """
        if not id or id in self._has_result:
            id = secrets.token_hex(5)[:9]  # the only length that all common APIs accept
        _check_strings(name=name, id=id)
        self._writer.add("tool-call", {"toolCallId": id, "toolName": name, "input": arguments})
        self._has_result[id] = False
        return id

    def add_tool_result(self, call: str, output: Any = None, *, error: str | None = None) -> None:
        """Adds the JSON value that the call with this id has returned, or the text of its error."""
        if self._has_result.get(call, True):
            raise ValueError(f"no tool call {call!r} waits for its result")
        result = {"output": output} if error is None else {"errorText": str(error)}
        self._writer.add("tool-result", {"toolCallId": call} | result)
        self._has_result[call] = True

    def add_source(self, url: str, title: str | None = None) -> None:
        """Adds a page on which the answer is based."""
        _check_strings(url=url, title=title or "")
        self._writer.add("source-url", given(url=url, title=title))

    def add_file(self, url: str, media_type: str, filename: str | None = None) -> None:
        """Adds a reference to a file that is stored elsewhere."""
        _check_strings(url=url, media_type=media_type, filename=filename or "")
        self._writer.add("file", given(url=url, mediaType=media_type, filename=filename))

    async def set_data(self, data: dict[str, Any]) -> None:
        """Replaces your own fields of the data, which has at most 4 KiB, or 2 KiB beside parts."""
        await self._writer.set_data(data | self._fields)
