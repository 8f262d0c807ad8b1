"""Whether a handler's error is a model's refusal of its prompt."""

from typing import Any

import httpx

from ._errors import Error

_REFUSING = (400, 413, 422)
_MAX_CAUSES = 20  # they can form a cycle


def is_refusal(error: BaseException) -> bool | None:
    """Only an HTTP status proves a refusal.

    None means unknown: a model in this process raises the same types as a faulty program.
    """
    for _ in range(_MAX_CAUSES):
        if isinstance(error, Error) and not error.__cause__:
            return False
        if status := _status_of(error):
            return status in _REFUSING
        if isinstance(error, OSError | httpx.TransportError):
            return False
        if not error.__cause__:
            break
        error = error.__cause__
    return None


def _status_of(error: BaseException) -> int:
    """Reads the status where HTTP clients and the providers' SDKs keep it."""
    response: Any = getattr(error, "response", None)
    names = ("status_code", "status", "http_status", "code")
    found = [getattr(source, name, None) for name in names for source in (error, response)]
    if isinstance(response, dict):  # botocore
        found.append(response.get("ResponseMetadata", {}).get("HTTPStatusCode"))
    return next((status for status in found if isinstance(status, int) and 300 <= status < 600), 0)
