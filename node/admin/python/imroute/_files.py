"""Secrets and certificates as editors save them, read as a node reads them."""

import codecs
import os
import ssl
from pathlib import Path


def as_utf8(content: str | bytes) -> bytes:
    """Converts UTF-16 and line ends, and removes byte order marks."""
    if isinstance(content, str):
        if "\0" in content:  # UTF-16 that was read as UTF-8 or Latin-1
            content = content.lstrip("\xff\xfe\ufffd").replace("\0", "").replace("\n\n", "\n")
        content = content.encode()
    if encoding := _utf16_encoding(content):
        content = content.decode(encoding, "replace").encode()
    content = content.replace(b"\r\n", b"\n").replace(b"\r", b"\n")
    return content.removeprefix(codecs.BOM_UTF8).replace(b"\n" + codecs.BOM_UTF8, b"\n")


def _utf16_encoding(content: bytes) -> str | None:
    """Recognizes UTF-16 by its mark, or by the zero bytes of two ASCII characters."""
    if len(content) % 2:
        return None
    if content.startswith(codecs.BOM_UTF16_LE) or (content[1:4:2] == b"\0\0" and content[0]):
        return "utf-16-le"
    if content.startswith(codecs.BOM_UTF16_BE) or (content[0:3:2] == b"\0\0" and content[1]):
        return "utf-16-be"
    return None


def trusting(ca: str | os.PathLike[str] | None) -> ssl.SSLContext:
    """Trusts the authorities in a file, or else those of the system."""
    content = Path(ca).read_bytes() if ca and Path(ca).is_file() else b""
    try:
        if _utf16_encoding(content) or b"\n" + codecs.BOM_UTF8 in content:
            # Empty data would mean the system's authorities.
            pem = as_utf8(content).decode("ascii", "ignore") + "\n"
            return ssl.create_default_context(cadata=pem)
        return ssl.create_default_context(cafile=ca)
    except OSError as error:
        error.add_note(f"ca is {ca}: want a file with certificates in PEM")
        raise
