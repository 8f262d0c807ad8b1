"""Requests to a cluster: the choice of a node, and retries."""

import asyncio
import functools
import ipaddress
import itertools
import os
import random
import secrets
from collections.abc import Callable, Sequence
from contextlib import nullcontext, suppress
from dataclasses import dataclass, field, replace
from typing import Any

import httpx

from ._background import PerProcess, in_background
from ._errors import Error, UnavailableError, parse_error
from ._files import as_text, trusting
from ._text import to_json, well_formed_data
from ._types import Fields

# A stream's author must get past a frozen node before it counts as silent, which takes 7 s.
_ATTEMPT_TIMEOUT = 2.5
_MAX_PAUSE = 0.5
# The work of httpx's pool grows with the square of its requests, so further ones wait outside.
_MAX_REQUESTS = 16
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
    check: Callable[[Fields], None] | None = None  # raises for a failure that has status 200
    check_repeat: Callable[[Fields], None] | None = None  # likewise, if an attempt may have counted


def _base_url(address: str) -> str:
    """A node speaks plain HTTP only on loopback, so that decides a missing scheme."""
    problem = f"address {address!r}: want a node's admin port, such as https://n1.example.com:7903"
    try:
        url = httpx.URL(address if "://" in address else f"https://{address}")
    except httpx.InvalidURL as error:
        raise ValueError(problem) from error
    if url.scheme not in ("http", "https") or not url.host or url.query:
        raise ValueError(problem)
    if "://" not in address and url.host in ("localhost", "127.0.0.1", "::1"):
        url = url.copy_with(scheme="http")
    return str(url).rstrip("/")


def _is_local(url: str) -> bool:
    host = httpx.URL(url).host.removesuffix(".")
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        return host == "localhost" or host.endswith(".localhost")
    address = getattr(address, "ipv4_mapped", None) or address
    return address.is_loopback or address.is_unspecified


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


def _parse(response: httpx.Response) -> Any:
    status = response.status_code
    superseded = "Imroute-Superseded-By" in response.headers
    if status == 409 and superseded and response.request.method == "DELETE":
        raise _OvertakenError
    try:
        body = response.json()
        if response.is_success:
            return body
        raise parse_error(body["error"], status)
    except (ValueError, KeyError, TypeError, AttributeError):
        what = f"{response.url.netloc.decode()} answered {status} {response.text[:200]!r}"
    if status >= 500 or status in (408, 429):
        raise UnavailableError("unavailable", what, status)
    raise Error("bad_response", f"{what}: is that a node's admin port?", status)


class _Connections:
    """A proxy cannot reach this machine's loopback, and must not see the key of a call to it."""

    def __init__(
        self,
        urls: list[str],
        headers: dict[str, str],
        ca: str | os.PathLike[str] | None,
        trust_env: bool,
    ) -> None:
        tls = trusting(ca)
        limits = httpx.Limits(max_connections=None, max_keepalive_connections=2 * _MAX_REQUESTS)
        may_proxy = {url: trust_env and not _is_local(url) for url in urls}
        clients = {
            each: httpx.AsyncClient(headers=headers, verify=tls, limits=limits, trust_env=each)
            for each in set(may_proxy.values())
        }
        self.by_url = {url: clients[may_proxy[url]] for url in urls}
        self.slots = asyncio.Semaphore(_MAX_REQUESTS)

    async def close(self) -> None:
        for client in self.by_url.values():
            await client.aclose()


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
        self._urls = [_base_url(address.strip()) for address in addresses]
        if not self._urls:
            raise ValueError("name at least one node, such as 127.0.0.1:7903")
        headers = {"Content-Type": "application/json"}
        if key := as_text(key or "", "the API key").strip():
            if not (key.isascii() and key.isprintable()):
                raise ValueError("the API key has a line break or another character that none has")
            headers["Authorization"] = f"Bearer {key}"
        self._current = 0
        # A forked child needs a name of its own. Its pid is none, because a later child may get it.
        self._order = PerProcess(lambda: (secrets.token_hex(16), itertools.count(1)))
        self._timeout = timeout
        connect = functools.partial(_Connections, self._urls, headers, ca, trust_env)
        self._connections = PerProcess(connect)
        self._connections.get()  # reports a bad `ca` at once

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
                raise failures[-1] from None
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
                async with self._connections.get().slots if call.queued else nullcontext():
                    result = await self._attempt(call, self._attempt_timeout(call, failures))
                break
            except UnavailableError as error:
                if not call.repeatable and error.reason != "unreachable":
                    raise
                failures.append(error)
            await asyncio.sleep(min(0.1 * rounds, _MAX_PAUSE) * random.uniform(0.5, 1))
        if call.check_repeat and any(error.reason in ("timeout", "unknown") for error in failures):
            call.check_repeat(result)
        return result

    def _attempt_timeout(self, call: Call, failures: list[UnavailableError]) -> float:
        """If all nodes are slow, each round gives them longer."""
        if not call.repeatable:
            return self._timeout
        slow_rounds = sum(error.reason == "timeout" for error in failures) // len(self._urls)
        return call.wait + _ATTEMPT_TIMEOUT * (1 + slow_rounds)

    async def _attempt(self, call: Call, seconds: float) -> Any:
        node = self._current
        try:
            result = _parse(await self._send(self._urls[node], call, seconds))
            if call.check:
                call.check(result)
            return result
        except UnavailableError:
            if self._current == node:  # otherwise another call has moved on already
                self._current = (node + 1) % len(self._urls)
            raise

    async def _send(self, url: str, call: Call, seconds: float) -> httpx.Response:
        content = None if call.body is None else _encode(call.body)
        http = self._connections.get().by_url[url]
        try:
            return await http.request(
                call.method,
                httpx.URL(url + call.path).copy_merge_params(call.query),
                headers=call.headers,
                content=content,
                timeout=httpx.Timeout(seconds, connect=_ATTEMPT_TIMEOUT),
            )
        except (httpx.ConnectError, httpx.ConnectTimeout, httpx.ProxyError) as error:
            raise UnavailableError("unreachable", f"{url}: {error!r}") from error
        except httpx.TimeoutException as error:
            raise UnavailableError("timeout", f"{url} did not answer") from error
        except httpx.RequestError as error:
            raise UnavailableError("unknown", f"{url}: {error!r}") from error
