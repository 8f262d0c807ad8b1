"""Whether a handler's error is a model's refusal of its prompt."""

import sys
from typing import Any

from ._errors import Error, UnavailableError

_REFUSING = (400, 413, 422)
_MAX_CAUSES = 20  # they can form a cycle


def is_refusal(error: BaseException) -> bool | None:
    """Only an HTTP status proves a refusal.

    None means unknown: a model in this process raises the same types as a faulty program.
    """
    for cause in _causes(error):
        if isinstance(cause, UnavailableError) or (
            isinstance(cause, Error) and not cause.__cause__
        ):
            return False
        if status := _status_of(cause):
            return status in _REFUSING
        if _is_network_error(cause):
            return False
    return None


def has_status_code(error: BaseException) -> bool:
    """Most models' SDKs set `status_code`. The HTTP clients that a handler's tools use do not."""
    return any(getattr(cause, "status_code", None) in _REFUSING for cause in _causes(error))


def _is_network_error(error: BaseException) -> bool:
    """Many models' SDKs use httpx, whose errors are no OSError. This package does not need it."""
    return isinstance(
        error, (OSError, getattr(sys.modules.get("httpx"), "TransportError", OSError))
    )


def _causes(error: BaseException) -> list[BaseException]:
    """Returns the error, and those that it was raised from."""
    causes = [error]
    while (cause := causes[-1].__cause__) and len(causes) < _MAX_CAUSES:
        causes.append(cause)
    return causes


def _status_of(error: BaseException) -> int:
    """Reads the status where HTTP clients and the providers' SDKs keep it."""
    response: Any = getattr(error, "response", None)
    names = ("status_code", "status", "http_status", "code")
    found = [getattr(source, name, None) for name in names for source in (error, response)]
    if isinstance(response, dict):  # botocore
        found.append(response.get("ResponseMetadata", {}).get("HTTPStatusCode"))
    return next((status for status in found if isinstance(status, int) and 300 <= status < 600), 0)
