import base64
import json
import os
import socket
import threading
import uuid
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import httpx
import pytest
from conftest import KEY

import imroute
from imroute import direct, in_room
from imroute._http import _is_local
from imroute._nodes import Nodes

SHOP, BOB = direct("shop", "bob"), direct("bob", "shop")


def texts(client, conversation=BOB):
    return [message.text for message in client.history(conversation, after=0)]


def test_both_clients_have_the_same_methods():
    def public(cls):
        return {name for name in vars(cls) if not name.startswith("_")}

    assert public(imroute.Client) == public(imroute.AsyncClient)
    assert public(imroute.Stream) == public(imroute.AsyncStream)


def test_token(client):
    token = client.token("ann", send=["group:chat-*"], join=[])
    claims = json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))
    assert (claims["sub"], claims["send"], claims["join"]) == ("ann", ["group:chat-*"], [])
    assert "slots" not in claims
    token = client.token("app", server=True)
    assert json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))["slots"]


def test_job_has_no_number(nodes):
    prefix = uuid.uuid4().hex + "-"
    url = f"http://{nodes.split(',')[0]}/v1/kinds/{prefix}*"
    httpx.put(url, headers={"Authorization": f"Bearer {KEY}"}, timeout=120).raise_for_status()
    with imroute.Client(nodes.split(",")[0], KEY, timeout=120) as client:
        assert client.send(direct(prefix + "1", prefix + "2"), "job") == 0
        assert client.send(direct("ann", prefix + "2"), "chat") == 1


def test_schedule(client):
    now = datetime.now(UTC)
    client.schedule(SHOP, "removed", key="a", due=now + timedelta(hours=1))
    assert [client.unschedule(SHOP, "a"), client.unschedule(SHOP, "a")] == [True, False]
    with pytest.raises(ValueError, match="time zone"):
        client.schedule(SHOP, "when?", key="a", due=now.replace(tzinfo=None))

    client.schedule(SHOP, "replaced", key="b", due=now + timedelta(hours=1))
    client.schedule(SHOP, "due", key="b", due=now)
    assert next(client.changes(follow=True)).text == "due"
    assert not client.unschedule(SHOP, "b")


def test_life_of_a_message(client):
    assert not client.send_live(SHOP, "anybody?")
    seq = client.send(SHOP, b"\xff\x00", key="order", data={"n": 1})
    assert client.send(SHOP, b"\xff\x00", key="order") == seq
    [first] = client.history(BOB)
    assert (first.user, first.payload, first.data) == ("shop", b"\xff\x00", {"n": 1})

    client.edit(SHOP, seq, "Grüße 🌍", if_version=first.version)
    with pytest.raises(imroute.Error) as refusal:
        client.edit(SHOP, seq, "stale", if_version=first.version)
    assert refusal.value.reason == "version_mismatch"
    client.set_data(SHOP, seq, None)
    client.react(BOB, seq, "👍")
    client.react(BOB, seq, "a/b")
    client.unreact(BOB, seq, "a/b")
    [edited] = client.history(BOB)
    assert (edited.text, edited.data, edited.reactions) == ("Grüße 🌍", None, {"👍": 1})

    assert [(c.conversation, c.unread) for c in client.conversations("bob")] == [(BOB, 1)]
    client.mark_read(BOB, seq)
    assert client.conversations("bob")[0].unread == 0
    client.recall(SHOP, seq)
    assert [(m.recalled, m.text) for m in client.history(BOB)] == [(True, "")]


def test_broken_characters(client):
    broken, repaired = "\ud83d\ude00 \ud83d!", "😀 \ufffd!"
    seq = client.send(SHOP, broken, data={broken: [broken]})
    assert [(m.text, m.data) for m in client.history(BOB)] == [(repaired, {repaired: [repaired]})]
    client.edit(SHOP, seq, broken * 2)
    client.set_room("news", data=broken)
    assert (texts(client), client.room("news").data) == ([repaired * 2], repaired)
    for conversation, key in (direct("shop", broken), None), (SHOP, broken):
        with pytest.raises(ValueError, match="surrogates"):
            client.send(conversation, "a name is never repaired", key=key)


def test_node_refuses_a_large_body_at_once(client, monkeypatch):
    failures, send = [], Nodes._send

    async def record(*args):
        try:
            return await send(*args)
        except imroute.Error as error:
            failures.append(error.reason)
            raise

    monkeypatch.setattr(Nodes, "_send", record)
    with pytest.raises(imroute.Error, match="too_large"):
        client.send_live(SHOP, "x" * (16 << 20))
    with pytest.raises(imroute.Error, match="too_large"):
        client.set_room("news", data="x" * (16 << 20))
    assert "unknown" not in failures


def test_far_too_large_is_not_sent(proxied, proxy):
    seq, requests = proxied.send(SHOP, "x" * 2**20), []
    proxy.handle = requests.append
    for call in (
        lambda: proxied.send(SHOP, "界" * 2**19),
        lambda: proxied.edit(SHOP, seq, bytes(12 << 20)),
        lambda: proxied.send_live(SHOP, "x" * (17 << 20)),
    ):
        with pytest.raises(imroute.Error, match="too_large"):
            call()
    assert requests == []


@pytest.mark.parametrize("name", ["..", "a/b c?d=%2F#世界"])
def test_room(client, name):
    client.set_room(name, access="members", history="all", data={"title": "Refund"})
    client.set_room(name, announcements=True)
    assert client.room(name) == imroute.Room(name, "members", "all", True, {"title": "Refund"})
    client.send(in_room("shop", name), "welcome")
    client.add_member(name, "ann")
    assert texts(client, in_room("ann", name)) == ["welcome"]
    client.remove_member(name, "ann")
    assert list(client.members(name)) == []
    client.delete_room(name)
    assert client.room(name).data is None


def test_room_without_a_setting_admits_grants(client):
    room = client.room("new")
    assert (room.access, room.grants) == ("members", True)


def test_pages(client, monkeypatch):
    monkeypatch.setattr("imroute._client._PAGE", 2)
    names = list("abcde")
    seqs = [client.send(SHOP, name) for name in names]
    for name in names:
        client.add_member("a", name)
        client.add_member(name, "a")
    assert texts(client) == names
    assert [m.text for m in client.history(BOB)] == names[::-1]
    assert [m.text for m in client.history(BOB, before=seqs[4], limit=3)] == ["d", "c", "b"]
    assert [member.user for member in client.members("a")] == names
    assert list(client.rooms()) == names
    assert [c.text for c in client.changes() if c.type == "message"] == names


def test_blocking_iterators_switch_threads_once_for_each_page(client, monkeypatch):
    for name in "abcdefgh":
        client.send(SHOP, name)
        client.add_member("a", name)
        client.add_member(name, "a")
    switches, wait_for = [], imroute._blocking.wait_for

    def count(call):
        switches.append(call)
        return wait_for(call)

    monkeypatch.setattr("imroute._blocking.wait_for", count)
    for items in client.history(BOB), client.members("a"), client.rooms(), client.changes():
        switches.clear()
        assert len(list(items)) >= 8
        assert len(switches) <= 3  # the page, perhaps an empty one, and the end


def test_feed_continues_at_a_cursor(client):
    client.send(SHOP, "one")
    feed = client.changes(follow=True)
    first = next(feed)
    assert client.cursor("index") is None
    client.set_cursor("index", first.at)
    client.send(SHOP, "two")
    assert next(feed).text == "two"
    assert [change.text for change in client.changes(client.cursor("index"))] == ["two"]
    client.set_cursor("index", None)
    assert client.cursor("index") is None


def test_key_of_one_tenant(client, nodes, tenant):
    request = {"name": tenant, "scopes": ["send", "history"], "tenant": tenant}
    key = client.request("POST", "/v1/api-keys", request)["key"]
    with imroute.Client(f" http://{nodes.split(',')[0]}/ ", f"\ufeff{key}\r\n") as bound:
        with bound.stream(SHOP) as stream:
            stream.write("hello")
        bound.set_cursor("index", 0)
        with pytest.raises(imroute.Error, match="forbidden"):
            bound.token("ann")
    assert (texts(client), client.cursor("index")) == (["hello"], 0)


@pytest.mark.parametrize("fault", ["lost", "frozen", "gateway"])
def test_failover_stores_once(proxied, proxy, fault):
    if fault == "lost":
        proxy.lose_responses()
    elif fault == "frozen":
        proxy.freeze()
    else:
        proxy.handle = lambda forward: httpx.Response(502, text="<h1>Bad Gateway</h1>")
    proxied.send(SHOP, "once")
    assert texts(proxied) == ["once"]


def test_offline_after_a_lost_answer_is_unknown(client, proxied, proxy):
    assert not client.send_live(SHOP, "hello")
    proxy.lose_responses()
    with pytest.raises(imroute.UnavailableError) as raised:
        proxied.send_live(SHOP, "hello")
    assert raised.value.reason == "unknown"


@pytest.mark.parametrize("refusal", ["out_of_order", "forbidden", "too_large"])
def test_refusal_after_a_lost_answer_is_unknown(proxy, refusal):
    counts = dict.fromkeys(["code", "count", "missed", "rtt_us"], 0)
    result = {"result": refusal, "id": "0000000000000001.1", "owner": "n1"} | counts
    responses = [httpx.Response(200, json=result), httpx.Response(504)]
    proxy.handle = lambda forward: responses.pop()
    client = imroute.Client(proxy.address, KEY)
    with client, pytest.raises(imroute.UnavailableError, match=refusal) as raised:
        client.send_live(SHOP, "hello")
    assert raised.value.reason == "unknown"


def test_change_after_a_lost_answer_stays_open(proxy):
    statuses = [504]
    proxy.handle = lambda forward: httpx.Response(statuses.pop() if statuses else 503)
    client = imroute.Client(proxy.address, KEY, timeout=1)
    with client, pytest.raises(imroute.UnavailableError) as raised:
        client.edit(SHOP, 1, "hello")
    assert raised.value.reason in ("unknown", "timeout")


def test_abandoned_attempt_does_not_follow_its_successor(client, proxied, proxy):
    seq, held = client.send(SHOP, "queued"), []
    proxy.handle = held.append
    proxied.edit(SHOP, seq, "running")
    proxied.edit(SHOP, seq, "done")
    for forward in held:
        forward()
    assert texts(client) == ["done"]


@pytest.mark.parametrize("times", [1, 100])
@pytest.mark.anyio
async def test_overtaken_deletion_is_repeated(aclient, monkeypatch, times):
    send, users = Nodes._send, [f"user{i}" for i in range(times)]

    async def overtake(self, url, call, seconds):
        if call.method == "DELETE" and users:
            await aclient.add_member("news", users.pop())
        return await send(self, url, call, seconds)

    monkeypatch.setattr(Nodes, "_send", overtake)
    await aclient.delete_room("news")
    assert [member async for member in aclient.members("news")] == []


def test_other_requests_are_not_repeated(proxied, proxy, tenant):
    proxy.lose_responses()
    with pytest.raises(imroute.UnavailableError, match="unknown"):
        proxied.request("POST", "/v1/messages", {"tenant": tenant, "to": "bob", "payload": "x"})


def test_no_node_answers():
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{unused.getsockname()[1]}"
        with imroute.Client(address, timeout=0.2) as lone, pytest.raises(imroute.UnavailableError):
            lone.token("ann")


@pytest.mark.parametrize("address", ["", " , ", "ws://127.0.0.1:7902", "127.0.0.1:port"])
def test_bad_address(address):
    with pytest.raises(ValueError, match="such as"):
        imroute.Client(address)


@pytest.fixture
def forward_proxy(monkeypatch):
    """The environment's proxy. The list gets each request's method, and the proxy refuses it."""
    seen = []

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            seen.append(self.command)
            self.send_error(403)

    for name in list(os.environ):
        if name.lower().endswith("_proxy"):
            monkeypatch.delenv(name)
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.02]).start()
        monkeypatch.setenv("HTTP_PROXY", f"http://127.0.0.1:{server.server_port}")
        yield seen
        server.shutdown()


@pytest.mark.parametrize("host", ["127.0.0.1", "LOCALHOST"])
def test_no_proxy_for_loopback(nodes, forward_proxy, monkeypatch, host):
    monkeypatch.setenv("ALL_PROXY", "socks5://127.0.0.1:1")
    with imroute.Client(nodes.replace("127.0.0.1", host), KEY, timeout=120) as client:
        assert client.token("ann")
    assert forward_proxy == []


def test_forms_of_loopback():
    local = ["127.8.9.1", "[::1]", "[::ffff:127.0.0.1]", "0.0.0.0", "localhost.", "a.localhost"]
    others = ["128.0.0.1", "[2001:db8::1]", "localhost.example", "127.0.0.1.example"]
    assert [host for host in local + others if _is_local(f"http://{host}:7903")] == local


def test_proxy_for_other_hosts(nodes, forward_proxy, monkeypatch):
    monkeypatch.setattr("imroute._http._is_local", lambda url: False)
    with imroute.Client(nodes, KEY, timeout=120, trust_env=False) as client:
        assert client.cursor("none") is None
    assert forward_proxy == []
    with imroute.Client(nodes, KEY, timeout=120) as client:
        with pytest.raises(imroute.Error, match="403"):
            client.cursor("none")
        assert set(forward_proxy) == {"GET"}
    monkeypatch.setenv("NO_PROXY", "127.0.0.1")
    with imroute.Client(nodes, KEY, timeout=120) as client:
        assert client.cursor("none") is None
