"""The chat's back end. It gives out login tokens, manages rooms, and answers imroute's webhooks.

It needs API_KEY and IMROUTE_WEBHOOK_SECRET in its environment.
"""

import hmac
import json
import os
import re
import time
from email.message import Message
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.error import HTTPError
from urllib.request import ProxyHandler, Request, build_opener

Json = dict[str, Any]

NODES = ["http://127.0.0.1:7713", "http://127.0.0.1:7723", "http://127.0.0.1:7733"]
HTTP = build_opener(ProxyHandler({}))  # HTTP_PROXY must not get the API key
API_KEY = os.environ["API_KEY"]
WEBHOOK_SECRET = os.environ["IMROUTE_WEBHOOK_SECRET"].encode()
MAX_BODY = 8 << 20
# What the owner of a room can do to a user: the method, and the room's list that it changes.
ACTIONS = {
    "invite": ("PUT", "members"),
    "remove": ("DELETE", "members"),
    "mute": ("PUT", "muted"),
    "unmute": ("DELETE", "muted"),
}


class ApiError(Exception):
    def __init__(self, status: int, text: str) -> None:
        super().__init__(text)
        self.status = status


def imroute(method: str, path: str, body: Json | None = None) -> Json:
    """Call the first node that can answer. All calls of this program are safe to repeat."""
    data = json.dumps(body).encode() if body else None
    for node in NODES:
        request = Request(node + path, data, {"Authorization": f"Bearer {API_KEY}"}, method=method)
        try:
            with HTTP.open(request, timeout=15) as response:
                answer: Json = json.loads(response.read() or "{}")
                return answer
        except HTTPError as error:
            print(f"{method} {node}{path}: {error.code} {error.read().decode()}", flush=True)
        except OSError as error:
            print(f"{method} {node}{path}: {error}", flush=True)
    raise ApiError(503, "The chat is not available. Try again.")


def checked_name(name: object) -> str:
    """Return the name of a user or a room, which is then safe in a path."""
    if not isinstance(name, str) or not re.fullmatch(r"[a-z0-9_-]{1,32}", name):
        raise ApiError(400, "A name has 1 to 32 small letters, digits, - or _.")
    return name


def current_user(headers: Message) -> str:
    """Believes the page. Replace this with a look at your own session cookie."""
    return checked_name(headers["X-User"])


def login_token(user: str) -> Json:
    claims = {"client": user, "ttl_seconds": 900, "send": ["group:*"], "watch": []}
    return imroute("POST", "/v1/client-tokens", claims)


def create_room(user: str, name: str) -> Json:
    room = f"{user}:{name}"  # names its owner, so this example needs no database
    imroute("PUT", f"/v1/groups/{room}", {"access": "members"})
    imroute("PUT", f"/v1/groups/{room}/members/{user}")
    return {"room": room}


def moderate(user: str, room: str, action: str, other: str) -> Json:
    owner, _, name = room.partition(":")
    if owner != user:
        raise ApiError(403, "Only the owner of the room can do that.")
    method, users = ACTIONS[action]
    imroute(method, f"/v1/groups/{owner}:{checked_name(name)}/{users}/{other}")
    return {}


def check_message(message: Json) -> None:
    if "payload_b64" in message:
        raise ApiError(403, "Only text, please.")
    if re.search(r"https?://", message.get("payload", ""), re.IGNORECASE):
        raise ApiError(403, "No links, please.")


def push(event: Json) -> None:
    """Call Web Push, APNs or FCM here."""
    text = event.get("text", "")
    print(f"push to {event.get('client')}: {text!r}, badge {event.get('unread')}", flush=True)


def check_signature(signature: str, body: bytes) -> None:
    parts = re.fullmatch(r"t=([0-9]{1,12}),v1=([0-9a-f]{64})", signature)
    if not parts or abs(time.time() - int(parts[1])) > 300:
        raise ApiError(401, "The signature is missing or too old.")
    want = hmac.digest(WEBHOOK_SECRET, parts[1].encode() + b"." + body, "sha256").hex()
    if not hmac.compare_digest(want, parts[2]):
        raise ApiError(401, "The signature is wrong.")


def webhook(call: Json) -> Json:
    if "message" in call:
        check_message(call["message"])
    for event in call.get("events", []):
        push(event)
    return {}


def route(path: str, headers: Message, body: bytes) -> Json:
    if path == "/webhook":
        check_signature(headers.get("Imroute-Signature", ""), body)
        return webhook(json.loads(body))
    user = current_user(headers)
    match path, json.loads(body):
        case "/api/token", _:
            return login_token(user)
        case "/api/rooms", {"name": name}:
            return create_room(user, checked_name(name))
        case "/api/members", {"room": str(room), "action": str(action), "user": other}:
            if action in ACTIONS:
                return moderate(user, room, action, checked_name(other))
    raise ApiError(404, "There is no such call.")


class Handler(BaseHTTPRequestHandler):
    timeout = 30

    def do_POST(self) -> None:
        try:
            size = int(self.headers.get("Content-Length", 0))
            if not 0 <= size <= MAX_BODY:
                raise ApiError(413, "The request is too large.")
            self.reply(200, route(self.path, self.headers, self.rfile.read(size)))
        except ValueError as error:
            self.reply(400, {"error": f"The request is malformed: {error}"})
        except ApiError as error:
            self.reply(error.status, {"error": str(error)})

    def reply(self, status: int, answer: Json) -> None:
        body = json.dumps(answer).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_request(self, code: int | str = "-", size: int | str = "-") -> None:
        """Stay quiet, so that the pushes stand out in the terminal."""


if __name__ == "__main__":
    ThreadingHTTPServer(("127.0.0.1", 7700), Handler).serve_forever()
