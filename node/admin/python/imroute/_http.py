"""One HTTP request to one node. Only this module knows aiohttp."""

import asyncio
import functools
import ipaddress
import os
import socket
import ssl
import urllib.request
import weakref
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any
from urllib.parse import quote

import aiohttp
from aiohttp.abc import AbstractStreamWriter, ResolveResult
from yarl import URL

from ._background import call_in
from ._errors import UnavailableError
from ._types import Fields

_ANSWER_LIFETIME = 30  # of a name server's answer that came too late for its attempt
_IDLE_TIMEOUT = 5  # shorter than that of nodes and balancers, which would close under a request
_WRITE_BUFFER = 64 << 10  # aiohttp writes this much without waiting
_MAX_RESPONSE = 64 << 20  # far more than a node's largest page
_URL_CHARACTERS = "%/?&=:@!$'()*+,;"

type _Name = tuple[str, int, socket.AddressFamily]


@dataclass
class Response:
    url: URL
    status: int
    headers: Mapping[str, str]
    body: bytes


async def _read(response: aiohttp.ClientResponse) -> bytes:
    """Refuses a body that no node sends, at once if its length is announced."""
    body = bytearray()
    size = response.content_length or 0
    while size <= _MAX_RESPONSE:
        if not (piece := await response.content.readany()):
            return bytes(body)
        body += piece
        size = len(body)
    raise aiohttp.ClientPayloadError(f"the response is larger than {_MAX_RESPONSE >> 20} MiB")


def base_url(address: str) -> str:
    """A node speaks plain HTTP only on loopback, so that decides a missing scheme."""
    problem = f"address {address!r}: want a node's admin port, such as https://n1.example.com:7903"
    try:
        url = URL(address if "://" in address else f"https://{address}")
    except ValueError as error:
        raise ValueError(problem) from error
    if url.scheme not in ("http", "https") or not url.host or url.query:
        raise ValueError(problem)
    if "://" not in address and url.host in ("localhost", "127.0.0.1", "::1"):
        url = url.with_scheme("http")
    return str(url).rstrip("/")


def _is_local(url: str) -> bool:
    host = (URL(url).host or "").removesuffix(".")
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        return host == "localhost" or host.endswith(".localhost")
    address = getattr(address, "ipv4_mapped", None) or address
    return address.is_loopback or address.is_unspecified


def environment_proxy(base: str) -> URL | None:
    """A proxy cannot reach this machine's loopback, and must not see the key of a call to it.

    aiohttp's `trust_env` ignores ALL_PROXY, and reads the environment in a thread for each request.
    """
    url, proxies = URL(base), urllib.request.getproxies()
    address = proxies.get(url.scheme) or proxies.get("all")
    hosts = (url.raw_host or "", f"{url.host_subcomponent}:{url.port}")
    if not address or _is_local(base) or any(map(urllib.request.proxy_bypass, hosts)):
        return None
    proxy = URL(address if "://" in address else f"http://{address}")
    if proxy.scheme not in ("http", "https"):
        raise ValueError(
            f"the environment has a {proxy.scheme} proxy for {url.host}: "
            "name an HTTP proxy, add the host to NO_PROXY, or pass trust_env=False"
        )
    return proxy


def _url(base: str, path: str, query: Fields) -> URL:
    """Keeps the path's escapes, because a name may be ".." or contain a slash."""
    url = URL(base + quote(path, safe=_URL_CHARACTERS), encoded=True)
    return url.update_query({k: _parameter(v) for k, v in query.items()}) if query else url


def _parameter(value: Any) -> Any:
    if isinstance(value, list | tuple):
        return [_parameter(each) for each in value]
    if isinstance(value, bool):
        return "true" if value else "false"
    return "" if value is None else str(value)


class _Upload(aiohttp.Payload):
    """A body with a timeout. aiohttp has none for writing to a node that has stopped reading."""

    def __init__(self, content: bytes, seconds: float) -> None:
        super().__init__(content)
        self._content = content
        self._seconds = seconds

    @property
    def size(self) -> int:
        return len(self._content)

    def decode(self, encoding: str = "utf-8", errors: str = "strict") -> str:
        return self._content.decode(encoding, errors)

    async def write(self, writer: AbstractStreamWriter) -> None:
        async with asyncio.timeout(self._seconds):
            await writer.write(self._content)


async def _without_repeat(
    request: aiohttp.ClientRequest, send: aiohttp.ClientHandlerType
) -> aiohttp.ClientResponse:
    """Hides the errors after which aiohttp repeats a PUT or DELETE. The caller decides that."""
    try:
        return await send(request)
    except aiohttp.ClientConnectorError:
        raise
    except (aiohttp.ClientOSError, aiohttp.ServerDisconnectedError) as error:
        raise aiohttp.ClientConnectionError(str(error)) from error


class _Resolver(aiohttp.ThreadedResolver):
    """Lets a lookup outlive the attempt that began it, so that the next attempt gets its answer.

    An answer serves only the attempts that wait for it, or the first one after them. It is not
    cached any further, because a node that was replaced may have a new address.
    """

    def __init__(self) -> None:
        super().__init__()
        self._lookups: dict[_Name, asyncio.Task[list[ResolveResult]]] = {}

    async def resolve(
        self, host: str, port: int = 0, family: socket.AddressFamily = socket.AF_INET
    ) -> list[ResolveResult]:
        name = (host, port, family)
        lookup = self._lookups.get(name)
        if not lookup:
            lookup = self._lookups[name] = asyncio.create_task(super().resolve(*name))
            lookup.add_done_callback(functools.partial(self._finished, name))
        await asyncio.wait([lookup])  # a cancellation ends only the wait
        self._forget(name, lookup)
        return lookup.result()

    def _finished(self, name: _Name, lookup: asyncio.Task[list[ResolveResult]]) -> None:
        if lookup.exception():
            self._forget(name, lookup)
        else:
            lookup.get_loop().call_later(_ANSWER_LIFETIME, self._forget, name, lookup)

    def _forget(self, name: _Name, lookup: asyncio.Task[list[ResolveResult]]) -> None:
        if self._lookups.get(name) is lookup:
            del self._lookups[name]


class _Connector(aiohttp.TCPConnector):
    def __del__(self, *unused: object) -> None:
        """Leaves the sockets to _release. This may run in any thread, and in a forked child."""


def _release(connector: _Connector, loop: asyncio.AbstractEventLoop, pid: int) -> None:
    """Closes the connections of a client that was collected without being closed."""
    if pid == os.getpid():
        call_in(loop, lambda: asyncio.ensure_future(connector.close(), loop=loop))


class Connections:
    """The connections of one client in one process. Its methods run in the background loop."""

    def __init__(self, tls: ssl.SSLContext, proxies: Mapping[str, URL | None]) -> None:
        self._tls = tls
        self._proxies = proxies

    @functools.cached_property
    def _connector(self) -> _Connector:
        connector = _Connector(
            ssl=self._tls,
            limit=0,
            keepalive_timeout=_IDLE_TIMEOUT,
            resolver=_Resolver(),
            use_dns_cache=False,
        )
        release = weakref.finalize(
            self, _release, connector, asyncio.get_running_loop(), os.getpid()
        )
        release.atexit = False  # the program's own atexit handlers may still make calls
        return connector

    @functools.cached_property
    def _cookies(self) -> aiohttp.CookieJar:
        return aiohttp.CookieJar()

    def _session(self) -> aiohttp.ClientSession:
        """Each request has its own session, because aiohttp logs an error for one left open.

        It has no default headers, because aiohttp would show them to a proxy.
        """
        return aiohttp.ClientSession(
            connector=self._connector,
            connector_owner=False,
            cookie_jar=self._cookies,
            middlewares=[_without_repeat],
        )

    async def close(self) -> None:
        await self._connector.close()

    async def request(
        self,
        method: str,
        base: str,
        path: str,
        *,
        query: Fields,
        headers: Mapping[str, str],
        body: bytes | None,
        seconds: float,
        connect_seconds: float,
    ) -> Response:
        """Gives the node `seconds` to take the body, and as long for each part of its response.

        `connect_seconds` covers the name server, TCP and TLS.

        The reason of an UnavailableError is "unreachable" only if nothing was sent.
        """
        url = _url(base, path, query)
        try:
            async with (
                self._session() as session,
                session.request(
                    method,
                    url,
                    headers=headers,
                    data=_Upload(body, seconds) if body and len(body) > _WRITE_BUFFER else body,
                    proxy=self._proxies.get(base),
                    allow_redirects=False,
                    timeout=aiohttp.ClientTimeout(connect=connect_seconds, sock_read=seconds),
                ) as response,
            ):
                return Response(url, response.status, response.headers, await _read(response))
        except (aiohttp.ClientConnectorError, aiohttp.ConnectionTimeoutError) as error:
            raise UnavailableError("unreachable", f"{base}: {error}") from error
        except aiohttp.ClientHttpProxyError as error:  # its text has the proxy's password
            refusal = f"{base}: the proxy answered {error.status} {error.message}"
            raise UnavailableError("unreachable", refusal) from None
        except TimeoutError as error:
            raise UnavailableError("timeout", f"{base} did not answer") from error
        except aiohttp.ClientError as error:  # its repr may have the API key
            raise UnavailableError("unknown", f"{base}: {error}") from error
