"""The errors of the package."""

from typing import Any

_CODE_FULL = 16
_TRANSIENT = {"unavailable", "timeout", "unknown", "overloaded", "rate_limited", "internal"}


class Error(Exception):
    """A call failed. Compare `reason`, such as "not_found" or "forbidden", and never the text.

    `status` is the HTTP status of a refused request, and 0 for any other error.
    """

    def __init__(self, reason: str, message: str = "", status: int = 0) -> None:
        super().__init__(reason, message, status)
        self.reason = reason
        self.message = message
        self.status = status

    def __str__(self) -> str:
        return f"{self.reason}: {self.message}" if self.message else self.reason


class UnavailableError(Error):
    """No node completed the call in time. It may have taken effect nevertheless."""


class StoppedError(Error):
    """A reader or a back end has stopped the stream."""


class NotAuthorError(Error):
    """The stream has another author, or had ended before it was opened."""


class FaultError(Error):
    """The handler of a request has failed. `fault` is its error number, and `message` its text."""

    def __init__(self, fault: int, message: str = "") -> None:
        super().__init__("refused", message)
        self.fault = fault
        self.args = (fault, message)  # for pickle


class SignatureError(Error):
    """A webhook request has no valid signature."""


class AnswerError(Error):
    """A worker's handler raises it to tell the conversation's readers why the answer failed."""

    def __init__(self, message: str, reason: str = "error") -> None:
        super().__init__(reason, message)
        self.args = (message, reason)  # for pickle


def error_for(reason: str, message: str, status: int = 0) -> Error:
    if reason in _TRANSIENT:
        return UnavailableError(reason, message, status)
    classes = {"stopped": StoppedError, "not_author": NotAuthorError}
    return classes.get(reason, Error)(reason, message, status)


def parse_error(fields: dict[str, Any], status: int = 0) -> Error:
    """Converts the "error" object of a response."""
    reason = "full" if fields.get("code") == _CODE_FULL else fields["reason"]
    hint = f" ({fields['hint']})" if fields.get("hint") else ""
    return error_for(reason, fields["message"] + hint, status)
