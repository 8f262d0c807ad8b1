"""The check of a webhook's signature."""

import hmac
import json
import re
import time
from typing import Any

from ._errors import SignatureError
from ._files import as_text


def verify_webhook(
    secret: str | bytes, signature: str | None, body: bytes, *, tolerance: float = 300
) -> dict[str, Any]:
    """Returns the parsed body of a request from a node, or raises SignatureError.

    `signature` is the header Imroute-Signature, and `body` the bytes as they arrived. The
    signature's time may differ from this machine's by `tolerance` seconds.
    """
    key = as_text(secret, "the webhook secret").strip().encode()  # as a node reads its file
    if not key:
        raise ValueError("the webhook secret is empty")
    parts = [part.strip().partition("=") for part in (signature or "").split(",")]
    signed_at = next((value for name, _, value in parts if name == "t"), "")
    sums = [value.lower() for name, _, value in parts if name == "v1" and value.isascii()]
    if not re.fullmatch("[0-9]{1,18}", signed_at) or not sums:
        raise SignatureError("bad_signature", "want the header Imroute-Signature: t=UNIX,v1=HEX")
    signed = signed_at.encode() + b"." + body
    expected = hmac.new(key, signed, "sha256").hexdigest()
    if not any(hmac.compare_digest(expected, given) for given in sums):
        raise SignatureError("bad_signature", "the secret differs, or the body was changed")
    if abs(time.time() - int(signed_at)) > tolerance:
        raise SignatureError("bad_signature", f"its time is more than {tolerance:g} s off")
    return dict(json.loads(body))
