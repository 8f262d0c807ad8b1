"""Requests to a cluster: the choice of a node, and retries."""

import asyncio
import functools
import itertools
import json
import os
import random
import secrets
from collections.abc import Callable, Sequence
from contextlib import nullcontext, suppress
from dataclasses import dataclass, field, replace
from typing import Any

from ._background import PerProcess, in_background
from ._errors import Error, UnavailableError, parse_error
from ._files import as_text, trusting
from ._http import Connections, Response, base_url, environment_proxy
from ._text import to_json, well_formed_data
from ._types import Fields

# A stream's author must get past a frozen node before it counts as silent, which takes 7 s.
_ATTEMPT_TIMEOUT = 2.5
_SLOW_UPLOAD = 1 << 20  # bytes per second; an attempt with a large body has that much longer
_MAX_PAUSE = 0.5
_MAX_REQUESTS = 64  # each needs a connection, so further ones wait
_ORDERED_ROUNDS = 4
_MAX_BODY = 128 << 20  # a node closes the connection instead of refusing a larger one


class _OvertakenError(Exception):
    """A deletion was refused, because a concurrent call with a higher number came first."""


@dataclass(frozen=True)
class Call:
    method: str
    path: str
    query: Fields = field(default_factory=dict)
    body: Fields | None = None
    headers: dict[str, str] = field(default_factory=dict)
    wait: float = 0  # seconds that a healthy node may hold the request
    queued: bool = True  # counts against _MAX_REQUESTS
    repeatable: bool = True
    unsent: tuple[str, ...] = ("unreachable",)  # the reasons after which any call is repeated
    check: Callable[[Fields], None] | None = None  # raises for a failure that has status 200
    # Gets the result or the refusal, if an earlier attempt may have counted.
    check_repeat: Callable[[Fields | Error], None] | None = None


def _encode(body: Fields) -> bytes:
    """Repairs broken characters in content. A repaired name or key could be somebody else's."""
    try:
        encoded = to_json(body).encode()
    except UnicodeEncodeError:
        content = {name: value for name, value in body.items() if name in ("payload", "data")}
        encoded = to_json(body | well_formed_data(content)).encode()
    if len(encoded) > _MAX_BODY:
        raise Error("too_large", f"the body is larger than {_MAX_BODY} bytes", 413)
    return encoded


def _parse(call: Call, response: Response) -> Any:
    status = response.status
    if status == 409 and call.method == "DELETE" and "Imroute-Superseded-By" in response.headers:
        raise _OvertakenError
    try:
        body = json.loads(response.body)
        if 200 <= status < 300:
            return body
        raise parse_error(body["error"], status)
    except ValueError, KeyError, TypeError, AttributeError:
        text = response.body[:200].decode(errors="replace")
        what = f"{response.url.host_port_subcomponent} answered {status} {text!r}"
    if status >= 500 or status in (408, 429):
        was_forwarded = status >= 500 and status != 503  # a proxy's node may have got the call
        raise UnavailableError("unknown" if was_forwarded else "unavailable", what, status)
    raise Error("bad_response", f"{what}: is that a node's admin port?", status)


def _is_open(failure: UnavailableError) -> bool:
    return failure.reason in ("timeout", "unknown")


def _check_repeat(call: Call, failures: list[UnavailableError], outcome: Fields | Error) -> None:
    if call.check_repeat and any(map(_is_open, failures)):
        call.check_repeat(outcome)


def _last_failure(call: Call, failures: list[UnavailableError]) -> UnavailableError:
    """A retry that was not begun says nothing about an earlier attempt of a change."""
    last = failures[-1]
    if call.method == "GET" or _is_open(last) or not any(map(_is_open, failures)):
        return last
    text = f"an attempt may have arrived, and the retry failed ({last})"
    return UnavailableError("unknown", text)


def _was_slow(failure: UnavailableError) -> bool:
    return failure.reason == "timeout" or isinstance(failure.__cause__, TimeoutError)


class Nodes:
    """Stays with one node until it fails."""

    def __init__(
        self,
        addresses: str | Sequence[str],
        key: str | None,
        ca: str | os.PathLike[str] | None,
        timeout: float,
        trust_env: bool,
    ) -> None:
        if isinstance(addresses, str):
            addresses = addresses.replace(",", " ").split()
        self._urls = [base_url(address.strip()) for address in addresses]
        if not self._urls:
            raise ValueError("name at least one node, such as 127.0.0.1:7903")
        self._headers = {"Content-Type": "application/json"}
        if key := as_text(key or "", "the API key").strip():
            if not (key.isascii() and key.isprintable()):
                raise ValueError("the API key has a line break or another character that none has")
            self._headers["Authorization"] = f"Bearer {key}"
        self._current = 0
        # A forked child needs a name of its own. Its pid is none, because a later child may get it.
        self._order = PerProcess(lambda: (secrets.token_hex(16), itertools.count(1)))
        self._timeout = timeout
        proxies = {url: environment_proxy(url) for url in self._urls} if trust_env else {}
        self._connections = PerProcess(functools.partial(Connections, trusting(ca), proxies))
        self._slots = PerProcess(functools.partial(asyncio.Semaphore, _MAX_REQUESTS))

    async def close(self) -> None:
        await in_background(self._connections.get().close())

    async def do(self, call: Call) -> Any:
        """Tries the nodes in turn, until one answers or the client's timeout is over."""
        return await in_background(self._do(call))

    async def _do(self, call: Call) -> Any:
        failures: list[UnavailableError] = []
        try:
            async with asyncio.timeout(self._timeout + call.wait):
                return await self._in_order(call, failures)
        except TimeoutError:
            if failures:
                raise _last_failure(call, failures) from None
            raise UnavailableError("timeout", f"no answer within {self._timeout:g} s") from None

    async def _in_order(self, call: Call, failures: list[UnavailableError]) -> Any:
        """Numbers a change, so that no attempt undoes a later one. A last piece may set data.

        An overtaken deletion gets a new number. If that keeps happening, it goes without one.
        """
        if call.method in ("PUT", "DELETE") or call.path == "/v1/pieces":
            caller, numbers = self._order.get()
            for _ in range(_ORDERED_ROUNDS):
                order = {"Imroute-Order": f"{caller}:{next(numbers)}"}
                with suppress(_OvertakenError):
                    return await self._retry(replace(call, headers=order), failures)
        return await self._retry(call, failures)

    async def _retry(self, call: Call, failures: list[UnavailableError]) -> Any:
        while True:
            rounds = len(failures) // len(self._urls)
            try:
                async with self._slots.get() if call.queued else nullcontext():
                    result = await self._attempt(call, self._attempt_timeout(failures))
                break
            except UnavailableError as error:
                if not call.repeatable and error.reason not in call.unsent:
                    raise
                failures.append(error)
            except Error as refusal:
                _check_repeat(call, failures, refusal)
                raise
            except asyncio.CancelledError:
                if call.method != "GET" and failures:  # they would say that nothing was sent
                    text = f"the last attempt got no answer, and the one before {failures[-1]}"
                    failures.append(UnavailableError("timeout", text))
                raise
            await asyncio.sleep(min(0.1 * rounds, _MAX_PAUSE) * random.uniform(0.5, 1))
        _check_repeat(call, failures, result)
        return result

    def _attempt_timeout(self, failures: list[UnavailableError]) -> float:
        """If all nodes are slow to connect or to answer, each round gives them longer."""
        slow_rounds = sum(map(_was_slow, failures)) // len(self._urls)
        return _ATTEMPT_TIMEOUT * (1 + slow_rounds)

    async def _attempt(self, call: Call, seconds: float) -> Any:
        node = self._current
        try:
            result = _parse(call, await self._send(self._urls[node], call, seconds))
            if call.check:
                call.check(result)
            return result
        except UnavailableError:
            if self._current == node:  # otherwise another call has moved on already
                self._current = (node + 1) % len(self._urls)
            raise

    async def _send(self, url: str, call: Call, seconds: float) -> Response:
        body = None if call.body is None else _encode(call.body)
        upload = len(body or b"") / _SLOW_UPLOAD
        return await self._connections.get().request(
            call.method,
            url,
            call.path,
            query=call.query,
            headers=self._headers | call.headers,
            body=body,
            seconds=call.wait + (seconds + upload if call.repeatable else self._timeout),
            connect_seconds=seconds,
        )
