"""What the client needs of its HTTP library, against played nodes and proxies."""

import asyncio
import gc
import os
import socket
import subprocess
import sys
import threading
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

import imroute
from imroute._background import background_loop
from imroute._http import _Connector, environment_proxy
from imroute._nodes import Nodes

SHOP = imroute.direct("shop", "bob")


@pytest.fixture(autouse=True)
def follows_openapi():
    """Replaces the check of conftest.py: these tests invent paths and responses."""


@pytest.fixture(autouse=True)
def without_proxies(monkeypatch):
    for name in list(os.environ):
        if name.lower().endswith("_proxy"):
            monkeypatch.delenv(name)


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def answer(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.requests.append((self.path, self.headers, self.client_address))
        if self.path == "/hang-up":
            self.close_connection = True
            return
        body = b'{"result": "delivered"}'
        self.send_response_only(403 if self.command == "CONNECT" else 200)
        if self.path == "/endless":
            self.end_headers()
            while True:
                self.wfile.write(b" " * (1 << 20))
        self.send_header("Content-Length", str(1 << 40 if self.path == "/huge" else len(body)))
        self.end_headers()
        self.wfile.write(body)

    def handle(self):
        with suppress(ConnectionError):
            super().handle()
        self.server.disconnected.set()

    do_GET = do_PUT = do_POST = do_CONNECT = answer  # noqa: N815


@pytest.fixture
def server():
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.address = f"127.0.0.1:{server.server_port}"
        server.requests, server.disconnected = [], threading.Event()
        threading.Thread(target=server.serve_forever, args=[0.02]).start()
        yield server
        server.shutdown()


def test_a_send_takes_few_function_calls_and_no_new_connection(server):
    sends, calls = 20, []

    def profile(function):
        background_loop().call_soon_threadsafe(sys.setprofile, function)
        sys.setprofile(function)

    with imroute.Client(server.address, timeout=120) as client:
        client.send_live(SHOP, "connect")
        profile(lambda frame, event, arg: event == "call" and calls.append(None))
        try:
            for _ in range(sends):
                client.send_live(SHOP, "hello")
        finally:
            profile(None)
    assert 50 < len(calls) / sends < 600
    assert len({connection for _, _, connection in server.requests}) == 1


def test_paths_and_queries(server):
    query = {"on": True, "off": False, "none": None, "n": [1, 0.5], "text": "a&b+c;/ü"}
    with imroute.Client(server.address, timeout=120) as client:
        client.request("GET", "/%2E%2E/a%2Fb/ü c?given=1", query=query)
    assert server.requests[0][0] == (
        "/%2E%2E/a%2Fb/%C3%BC%20c"
        "?given=1&on=true&off=false&none=&n=1&n=0.5&text=a%26b%2Bc%3B/%C3%BC"
    )


def test_the_library_repeats_nothing(server):
    with imroute.Client(server.address, timeout=120) as client:
        client.request("GET", "/connect")
        with pytest.raises(imroute.UnavailableError, match="unknown"):
            client.request("PUT", "/hang-up", {})
    assert [path for path, _, _ in server.requests] == ["/connect", "/hang-up"]


@pytest.mark.parametrize("path", ["/huge", "/endless"])
def test_a_response_has_a_limit(server, path):
    with (
        imroute.Client(server.address, timeout=120) as client,
        pytest.raises(imroute.UnavailableError, match="larger than 64 MiB"),
    ):
        client.request("PUT", path, {})


def test_upload_leaves_a_node_that_does_not_read(server):
    with socket.create_server(("127.0.0.1", 0)) as frozen:
        nodes = [f"127.0.0.1:{frozen.getsockname()[1]}", server.address]
        with imroute.Client(nodes, timeout=120) as client:
            assert client.send_live(SHOP, "x" * (15 << 20))


def test_proxy_of_a_tunnel_does_not_see_the_key(server, monkeypatch):
    monkeypatch.setattr("imroute._http._is_local", lambda url: False)
    monkeypatch.setenv("ALL_PROXY", f"ann:hidden@{server.address}")
    with imroute.Client(f"https://{server.address}", "secret", timeout=120) as client:
        nodes = client._inner._nodes
        call = imroute._nodes.Call("GET", "/v1/health")
        with pytest.raises(imroute.UnavailableError, match="proxy answered 403") as raised:
            imroute._background.wait_for(nodes._attempt(call, 120))
    [(_, headers, _)] = server.requests
    assert "secret" not in str(headers)
    assert headers["Proxy-Authorization"] == "Basic YW5uOmhpZGRlbg=="
    assert "hidden" not in str(raised.value)


def test_choice_of_a_proxy(monkeypatch):
    monkeypatch.setenv("HTTPS_PROXY", "http://proxy.example:3128")
    monkeypatch.setenv("ALL_PROXY", "socks5://proxy.example")
    monkeypatch.setenv("NO_PROXY", ".inner.example, n2.example:7903, 2001:db8::1")
    assert str(environment_proxy("https://n2.example:7913")) == "http://proxy.example:3128"
    for host in "n1.inner.example", "n2.example", "[2001:db8::1]":
        assert environment_proxy(f"https://{host}:7903") is None
    with pytest.raises(ValueError, match="socks5 proxy"):
        environment_proxy("http://n1.example:7903")


def test_forgotten_client_closes_its_connections(server, caplog):
    imroute.Client(server.address, timeout=120).request("GET", "/")
    for _ in range(1200):  # the loop's thread may still refer to the client
        gc.collect()
        if server.disconnected.wait(0.1):
            break
    assert server.disconnected.is_set()
    assert caplog.records == []


NEVER_CLOSED = """
import os, sys, warnings, imroute
warnings.filterwarnings("ignore", ".* is multi-threaded")  # as at any fork beside a thread
client = imroute.Client(sys.argv[1], timeout=120)
client.request("GET", "/")
if os.fork():
    os.wait()
    client.request("POST", "/")
"""


def test_exit_without_close_is_silent_and_spares_the_parent(server):
    command = [sys.executable, "-B", "-c", NEVER_CLOSED, server.address]
    ended = subprocess.run(command, cwd=Path(__file__).parents[1], capture_output=True, timeout=180)
    assert (ended.returncode, ended.stderr) == (0, b"")


AFTER_MAIN = """
import atexit, sys, threading, imroute
client = imroute.Client(sys.argv[1], timeout=120)
def call(path):
    client.request("GET", path)
    imroute.Client(sys.argv[1], timeout=120).request("GET", path + "-new")
atexit.register(call, "/atexit")
threading.Thread(target=lambda: (threading.main_thread().join(), call("/thread"))).start()
if sys.argv[2] == "used":
    client.request("GET", "/main")
"""


@pytest.mark.parametrize("before", ["used", "unused"])
def test_calls_after_the_main_thread_has_ended(server, before):
    command = [sys.executable, "-B", "-c", AFTER_MAIN, f"localhost:{server.server_port}", before]
    ended = subprocess.run(command, cwd=Path(__file__).parents[1], capture_output=True, timeout=180)
    assert (ended.returncode, ended.stderr) == (0, b"")
    paths = [path for path, _, _ in server.requests]
    assert paths[-4:] == ["/thread", "/thread-new", "/atexit", "/atexit-new"]


@pytest.fixture
def attempts(monkeypatch):
    """Shortens the first attempt, and lists the seconds that each attempt is given."""
    given, send = [], Nodes._send

    def record(self, url, call, seconds):
        given.append(seconds)
        return send(self, url, call, seconds)

    monkeypatch.setattr("imroute._nodes._ATTEMPT_TIMEOUT", 0.05)
    monkeypatch.setattr(Nodes, "_send", record)
    return given


def test_a_later_attempt_gets_the_answer_of_a_slow_name_server(server, attempts, monkeypatch):
    lookups, answer, resolve, send = [], threading.Event(), socket.getaddrinfo, Nodes._send

    def slow(host, *args, **options):
        lookups.append(host)
        answer.wait(120)
        return resolve("127.0.0.1", *args, **options)

    def answer_during_the_third(self, url, call, seconds):
        if len(attempts) >= 2:
            answer.set()
            seconds = 120
        return send(self, url, call, seconds)

    monkeypatch.setattr(socket, "getaddrinfo", slow)
    monkeypatch.setattr(Nodes, "_send", answer_during_the_third)
    with imroute.Client(f"localhost:{server.server_port}", timeout=120) as client:
        client.request("GET", "/")
        assert (lookups, attempts) == (["localhost"], [0.05, 0.1, 120])
        with pytest.raises(imroute.UnavailableError):
            client.request("PUT", "/hang-up", {})
        client.request("GET", "/")
    assert lookups == ["localhost"] * 2  # a new connection asks again


def test_the_time_to_connect_grows_also_for_a_call_that_is_not_repeated(server, monkeypatch):
    connect = _Connector._create_connection

    async def slow(*args):
        await asyncio.sleep(0.12)
        return await connect(*args)

    monkeypatch.setattr("imroute._nodes._ATTEMPT_TIMEOUT", 0.05)
    monkeypatch.setattr(_Connector, "_create_connection", slow)
    with imroute.Client(server.address, timeout=120) as client:
        client.request("PUT", "/once", {})
    assert [path for path, _, _ in server.requests] == ["/once"]
