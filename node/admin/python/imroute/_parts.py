"""Reads the parts of a stored message.

node/admin/python/DESIGN.md#the-format-of-parts describes the format.

Parts have the form that the AI SDK gives them. Other clients choose their data, so whatever is
malformed is skipped.
"""

import json
from collections.abc import Iterator, Mapping
from typing import Any

from ._types import Change, Fields, Message

Stored = Message | Change


def _object(value: Any) -> Fields:
    return value if isinstance(value, dict) else {}


def _array(value: Any) -> list[Any]:
    return value if isinstance(value, list) else []


def _strings(fields: Fields, *names: str) -> Fields:
    return {name: fields[name] for name in names if isinstance(fields.get(name), str)}


def log_of(message: Stored) -> Fields:
    return _object(_object(message.data).get("partsLog"))


def _file_part(fields: Fields) -> list[Fields]:
    part = {"type": "file"} | _strings(fields, "url", "mediaType", "filename")
    return [part] if "url" in part and "mediaType" in part else []


def files_of(message: Stored) -> list[Fields]:
    files = map(_object, _array(_object(message.data).get("fileParts")))
    return [part for file in files if file.get("type") == "file" for part in _file_part(file)]


def text_parts(text: str) -> list[Fields]:
    return [{"type": "text", "text": text}] if text else []


def parts_of_answer(answer: Stored, by_seq: Mapping[str, Stored]) -> list[Fields]:
    """`by_seq` has the continuations of the answer's log."""
    units = answer.text.encode("utf-16-le")
    parts: list[Fields] = []
    position = 0
    for header, content in _records(answer, by_seq):
        if isinstance(at := header.get("at"), int) and at > position:
            parts += text_parts(units[2 * position : 2 * at].decode("utf-16-le", "replace"))
            position = at
        _add_record(parts, header.get("type"), content)
    return parts + text_parts(units[2 * position :].decode("utf-16-le", "replace"))


def _records(answer: Stored, by_seq: Mapping[str, Stored]) -> Iterator[tuple[Fields, str]]:
    records: list[tuple[Fields, list[str]]] = []
    for entry in _entries(answer, by_seq):
        if not isinstance(entry, str):
            records.append((_object(entry), []))
        elif records:
            records[-1][1].append(entry)
    return ((header, "".join(pieces)) for header, pieces in records)


def _entries(answer: Stored, by_seq: Mapping[str, Stored]) -> list[Any]:
    chain = [answer]
    while earlier := by_seq.get(str(log_of(chain[-1]).get("after"))):
        owner = (earlier.user, _object(earlier.data).get("partsOf"))
        in_order = len(chain) == 1 or earlier.seq < chain[-1].seq
        if owner != (answer.user, str(answer.seq)) or not in_order:
            break
        chain.append(earlier)
    return [entry for m in reversed(chain) for entry in _array(log_of(m).get("entries"))]


def _add_record(parts: list[Fields], kind: object, content: str) -> None:
    if kind == "reasoning":
        parts.append({"type": kind, "text": content})
        return
    try:
        fields = _object(json.loads(content))
    except ValueError, RecursionError:
        return
    strings = _strings(fields, "url", "toolCallId", "toolName", "errorText")
    call_id = strings.get("toolCallId")
    call = next((part for part in parts if call_id and part.get("toolCallId") == call_id), None)
    if kind == "file":
        parts += _file_part(fields)
    elif kind == "source-url" and "url" in strings:
        parts.append({"type": kind, "sourceId": str(len(parts))} | _strings(fields, "url", "title"))
    elif kind == "tool-call" and call_id and not call and "toolName" in strings:
        part = {"type": "tool-" + strings["toolName"], "toolCallId": call_id}
        parts.append(part | {"state": "input-available", "input": fields.get("input")})
    elif kind == "tool-result" and call and "errorText" in strings:
        call.update(state="output-error", errorText=strings["errorText"])
    elif kind == "tool-result" and call:
        call.update(state="output-available", output=fields.get("output"))
