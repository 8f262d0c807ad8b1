"""Text with halves of characters.

A model's JSON may split an emoji into two surrogates, which Python keeps apart and UTF-8 cannot
hold. Halves that meet are joined, and any other becomes U+FFFD, as in the JavaScript SDK.
"""

import json
from typing import Any


def well_formed(text: str) -> str:
    if text.isascii():
        return text
    return text.encode("utf-16-le", "surrogatepass").decode("utf-16-le", "replace")


def to_json(value: Any) -> str:
    return json.dumps(value, ensure_ascii=False, allow_nan=False)


def well_formed_data(data: Any) -> Any:
    """Returns a copy of a JSON value, or raises if it is none."""
    return json.loads(well_formed(to_json(data)))


class Encoder:
    """Encodes the pieces of one text. It holds a first half back until the next piece."""

    def __init__(self) -> None:
        self._half = ""

    def encode(self, piece: str | bytes) -> bytes:
        if isinstance(piece, bytes | bytearray | memoryview):
            return self.flush() + piece
        if not isinstance(piece, str):
            raise TypeError(f"a piece is str or bytes, not {type(piece).__name__}")
        text = self._half + piece
        self._half = text[-1] if "\ud800" <= text[-1:] <= "\udbff" else ""
        return well_formed(text.removesuffix(self._half)).encode()

    def flush(self) -> bytes:
        half, self._half = self._half, ""
        return well_formed(half).encode()
