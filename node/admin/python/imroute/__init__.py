"""The imroute client for back ends. Start with Client, AsyncClient or Worker."""

from ._answer import Answer
from ._blocking import Client, Stream
from ._client import AsyncClient
from ._errors import (
    AnswerError,
    Error,
    FaultError,
    NotAuthorError,
    SignatureError,
    StoppedError,
    UnavailableError,
)
from ._question import Question
from ._stream import AsyncStream
from ._types import (
    Change,
    ChangePage,
    Conversation,
    Member,
    Message,
    Room,
    Summary,
    direct,
    in_room,
)
from ._webhook import verify_webhook
from ._worker import Worker

__all__ = [
    "Answer",
    "AnswerError",
    "AsyncClient",
    "AsyncStream",
    "Change",
    "ChangePage",
    "Client",
    "Conversation",
    "Error",
    "FaultError",
    "Member",
    "Message",
    "NotAuthorError",
    "Question",
    "Room",
    "SignatureError",
    "StoppedError",
    "Stream",
    "Summary",
    "UnavailableError",
    "Worker",
    "direct",
    "in_room",
    "verify_webhook",
]
