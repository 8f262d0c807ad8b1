import json
import os
import random

import pytest

from imroute import SignatureError, verify_webhook


def test_request_of_a_node():
    recorded = os.environ.get("IMROUTE_WEBHOOK_SAMPLE") or pytest.skip("the Go test records one")
    secret, signature, body = json.loads(recorded)
    body = body.encode()
    assert verify_webhook(secret + "\r\n", signature, body, tolerance=3600)["events"]
    for wrong in [(secret + "x", signature, body), (secret, signature, body + b" ")]:
        with pytest.raises(SignatureError, match="differs"):
            verify_webhook(*wrong)
    with pytest.raises(SignatureError, match="its time"):
        verify_webhook(secret, signature, body, tolerance=0)


def test_any_other_header_is_refused():
    parts = ["t=", "t=1,", "v1=", ",", "=", " ", "-", "ab", "é", "²", "9" * 5000]
    choose = random.Random(1).choices
    for header in [None, *("".join(choose(parts, k=n % 7)) for n in range(3000))]:
        with pytest.raises(SignatureError):
            verify_webhook("secret", header, b"{}")


def test_empty_secret():
    with pytest.raises(ValueError, match="empty"):
        verify_webhook("\n", "t=1,v1=ab", b"{}")
