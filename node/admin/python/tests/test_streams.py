import time

import pytest

import imroute

BOT, ANN = imroute.direct("bot", "ann"), imroute.direct("ann", "bot")


def test_one_author(client):
    with client.stream(BOT, key="answer") as first:
        with client.stream(BOT, key="answer") as second, pytest.raises(imroute.NotAuthorError):
            second.write("mine")
        first.write("世界🌍" * 10_000)  # several pieces, which end inside characters
        first.set_data({"sources": ["a"]})
    third = client.stream(BOT, key="answer")
    assert (first.claim, second.claim, third.claim) == ("won", "held", "ended")
    [m] = client.history(ANN)
    assert (m.text, m.data, m.open) == ("世界🌍" * 10_000, {"sources": ["a"]}, False)


@pytest.mark.parametrize(
    ("pieces", "text"),
    [
        (["a\ud83d", "", "\ude00b"], "a😀b"),
        (["\ud83d\ude00\ud83d", "\ude00"], "😀😀"),
        (["a\ud83d", "b", "\ude00c", "\ud83dd"], "a\ufffdb\ufffdc\ufffdd"),
        (["\ufeffa\ud83d", b"b", "\ud83d"], "\ufeffa\ufffdb\ufffd"),
        ([b"\xf0\x9f", b"\x98\x80"], "😀"),
    ],
)
def test_halves_of_characters(client, pieces, text):
    with client.stream(BOT) as stream:
        for piece in pieces:
            stream.write(piece)
        with pytest.raises(TypeError, match="str or bytes"):
            stream.write(None)
    assert [(m.payload, m.incomplete) for m in client.history(ANN)] == [(text.encode(), False)]


def test_stop_reaches_only_its_silent_author(client):
    stopped, other = client.stream(BOT, stoppable_by="ann"), client.stream(BOT)
    client.stop(ANN, stopped.seq)
    assert isinstance(stopped.wait_closed(), imroute.StoppedError)
    with pytest.raises(imroute.StoppedError):
        stopped.write("more")
    other.end()
    assert [m.stopped for m in client.history(ANN, after=0)] == [True, False]


def test_exception_leaves_an_incomplete_message(client):
    with pytest.raises(imroute.Error, match="too_large"), client.stream(BOT) as stream:
        stream.write("Take 1")
        stream.write("0" * 2**20)
    assert [(m.text, m.incomplete) for m in client.history(ANN)] == [("Take 1", True)]


def test_quota_ends_a_stream(client, tenant):
    stream = client.stream(BOT)
    client.request("PUT", "/v1/store/quotas", {"tenant": tenant, "max_bytes": "2000"})
    with pytest.raises(imroute.Error, match="full"), stream:
        stream.write("x" * 5000)
    assert [m.incomplete for m in client.history(ANN)] == [True]


@pytest.mark.parametrize("lost", ["open", "end"])
def test_lost_response(proxied, proxy, lost):
    if lost == "open":
        proxy.lose_responses()
    with proxied.stream(BOT) as stream:
        proxy.lose_responses()
        stream.write("once")
    assert [(m.text, m.open) for m in proxied.history(ANN)] == [("once", False)]


def test_bad_pieces_are_refused_one_by_one(client, tenant):
    stream = client.stream(BOT)
    stop = {"from": "bot", "kind": "user", "to": "ann", "seq": str(stream.seq)}
    stop["append"] = {"end": True}
    pieces = [stop | {"from": "bot/phone"}, stop | {"to": ""}, stop | {"to": "eve"}, stop]
    response = client.request("POST", "/v1/pieces", {"pieces": pieces}, query={"tenant": tenant})
    reasons = [result.get("error", {}).get("reason") for result in response["results"]]
    assert reasons == ["bad_request", "bad_request", "not_found", None]
    with pytest.raises(imroute.Error, match="250"):
        client.request("POST", "/v1/pieces", {"pieces": [stop] * 251})


def block_until(condition):
    deadline = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.05)


@pytest.mark.anyio
async def test_blocked_event_loop_keeps_its_stream_for_a_while(aclient, client, monkeypatch):
    stream = await aclient.stream(BOT)
    stream.write("busy")
    block_until(lambda: next(client.history(ANN)).text == "busy")
    monkeypatch.setattr("imroute._pieces._MAX_HANG", 1)
    block_until(lambda: stream.error)
    assert (await stream.wait_closed()).reason == "closed"
