"""Secrets and certificates, read as a node reads them."""

import codecs
import os
import re
import ssl
from pathlib import Path

_UTF16_MARKS = (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)


def as_text(content: str | bytes, name: str) -> str:
    """Returns the text without byte order marks, and with a line feed as the line end.

    Bytes are UTF-16 if they have that mark, and otherwise UTF-8. What is not valid raises a
    ValueError that begins with `name`.
    """
    if isinstance(content, bytes):
        is_utf16 = content.startswith(_UTF16_MARKS)
        encoding = "UTF-16" if is_utf16 else "UTF-8"
        try:
            content = content.decode(encoding)
        except UnicodeDecodeError:  # it has the content, which may be secret
            raise ValueError(f"{name} is not valid {encoding}: save it as UTF-8") from None
    if "\0" in content:
        raise ValueError(
            f"{name} has NUL characters, as UTF-16 has when it is read as UTF-8: save it as UTF-8"
        )
    lines = re.split("\r\n?|\n", content)
    # Files that were joined, such as a chain of certificates, have a mark for each part.
    return "\n".join(line.lstrip("\ufeff") for line in lines)


def trusting(ca: str | os.PathLike[str] | None) -> ssl.SSLContext:
    """Trusts the authorities in a file, or else those of the system."""
    if not ca:
        return ssl.create_default_context()
    try:
        content = Path(ca).read_bytes()
        text = as_text(content, str(ca))
        if not any(mark in content for mark in (codecs.BOM_UTF8, *_UTF16_MARKS)):
            return ssl.create_default_context(cafile=ca)  # cadata skips a TRUSTED CERTIFICATE
        # cadata must be ASCII, which comments need not be. If empty, it means the system's list.
        pem = text.encode("ascii", "backslashreplace").decode()
        return ssl.create_default_context(cadata=pem + "\n")
    except OSError as error:
        error.add_note(f"ca is {ca}: want a file with certificates in PEM")
        raise
