"""The messages of a prompt, as {"role", "parts"}, and their form for a model."""

import itertools
from typing import Any, Literal

from ._parts import text_parts
from ._text import to_json
from ._types import Fields

Format = Literal["openai", "text", "parts"]

_NO_RESULT = "The call was interrupted."
_NO_TEXT = "(no text)"  # some models refuse an empty answer, in all later prompts


def _text(value: Any) -> str:
    return value if isinstance(value, str) else to_json(value)


def _size(parts: list[Fields]) -> int:
    return sum(len(_text(part.get("text", part))) for part in parts)


def _of_type(parts: list[Fields], *types: str) -> list[Fields]:
    return [part for part in parts if part["type"] in types]


def _images(parts: list[Fields]) -> list[Fields]:
    return [part for part in _of_type(parts, "file") if part["mediaType"].startswith("image/")]


def _joined(parts: list[Fields], kind: str) -> str:
    return "".join(part["text"] for part in _of_type(parts, kind))


def without_steps(turn: Fields) -> Fields:
    """Leaves out reasoning and tools."""
    return turn | {"parts": _of_type(turn["parts"], "text", "file", "source-url")}


def without_reasoning(turn: Fields) -> Fields:
    parts = [part for part in turn["parts"] if part["type"] != "reasoning"]
    return turn | {"parts": parts or text_parts(_NO_TEXT)} if parts != turn["parts"] else turn


def with_named_files(turn: Fields, form: Format) -> Fields:
    """If a model would fetch files of a user's turn, they become lines of text."""
    parts = turn["parts"]
    fetched = {"openai": _images(parts), "parts": _of_type(parts, "file"), "text": []}[form]
    if not fetched or turn["role"] != "user":
        return turn
    return turn | {"parts": text_parts(_with_references(_joined(parts, "text"), parts))}


def within(newest_first: list[Fields], max_chars: int) -> list[Fields]:
    """The question always stays. An answer that is too long first loses its reasoning and tools."""
    kept = newest_first[:1]
    left = max_chars - sum(_size(turn["parts"]) for turn in kept)
    for turn in newest_first[1:]:
        kept.append(turn if _size(turn["parts"]) <= left else without_steps(turn))
        left -= _size(kept[-1]["parts"])
        if left < 0:
            return kept[:-1]
    return kept


def alternating(turns: list[Fields]) -> list[Fields]:
    """Begins with the user, and joins neighbours that have the same role."""
    joined: list[Fields] = []
    for turn in itertools.dropwhile(lambda turn: turn["role"] != "user", turns):
        if joined and joined[-1]["role"] == turn["role"]:
            turn = turn | {"parts": joined.pop()["parts"] + text_parts("\n\n") + turn["parts"]}
        joined.append(turn)
    return joined


def in_format(turn: Fields, form: Format) -> list[Fields]:
    role, parts = turn["role"], turn["parts"]
    if form == "parts":
        return [turn]
    if form == "text":
        text = _with_references(_joined(parts, "text"), parts)
        return [{"role": role, "content": text or (_NO_TEXT if role == "assistant" else "")}]
    return _openai_answer(parts) if role == "assistant" else [_openai_question(parts)]


def _with_references(text: str, parts: list[Fields]) -> str:
    """Chat APIs have no field for a source, or for the URL of a file."""
    lines = [text] if text else []
    for part in _of_type(parts, "file", "source-url"):
        label = "File" if part["type"] == "file" else "Source"
        name = part.get("filename") or part.get("title")
        lines.append(f"[{label}: {name}, {part['url']}]" if name else f"[{label}: {part['url']}]")
    return "\n".join(lines)


def _openai_question(parts: list[Fields]) -> Fields:
    images = _images(parts)
    text = _with_references(_joined(parts, "text"), [part for part in parts if part not in images])
    urls = [{"type": "image_url", "image_url": {"url": image["url"]}} for image in images]
    return {"role": "user", "content": text_parts(text) + urls if urls else text}


def _openai_answer(parts: list[Fields]) -> list[Fields]:
    """Each run of tool calls ends a message. The last message has none, so a user may follow."""
    messages: list[Fields] = []
    said: list[Fields] = []
    for are_calls, run in itertools.groupby(parts, lambda part: "toolCallId" in part):
        if are_calls:
            calls = list(run)
            messages.append(_said(said) | {"tool_calls": [_tool_call(call) for call in calls]})
            messages += [_tool_result(call) for call in calls]
            said = []
        else:
            said = list(run)
    last = _said(said)
    return [*messages, last | {"content": _with_references(last["content"], parts) or _NO_TEXT}]


def _said(parts: list[Fields]) -> Fields:
    reasoning = _joined(parts, "reasoning")
    message = {"role": "assistant", "content": _joined(parts, "text")}
    return message | ({"reasoning_content": reasoning} if reasoning else {})


def _tool_call(part: Fields) -> Fields:
    function = {"name": part["type"].removeprefix("tool-"), "arguments": to_json(part["input"])}
    return {"id": part["toolCallId"], "type": "function", "function": function}


def _tool_result(part: Fields) -> Fields:
    content = _text(part.get("errorText", part.get("output", _NO_RESULT)))
    return {"role": "tool", "tool_call_id": part["toolCallId"], "content": content}
