import asyncio
import base64
import contextlib
import json
import pickle

import aiohttp
import httpx
import pytest

import imroute


@contextlib.asynccontextmanager
async def pump(aclient, tenant):
    """Connects the client "pump", and yields the payloads that it has received."""
    query = {"client": "pump", "tenant": tenant, "transport": "ws"}
    address = (await aclient.request("GET", "/v1/assign", query=query))["url"]
    login = {"type": "login", "client": "pump", "instance": "2", "attempt": "1", "version": 1}
    received = []

    async def answer(socket):
        async for message in socket:
            frame = message.json()
            if frame["type"] != "deliver":
                continue
            received.append(frame["payload"])
            reply = {"type": "send", "to": frame["from"], "id": str(len(received))}
            reply |= {"re": frame["id"], "re_instance": frame["instance"]}
            match frame["payload"]:
                case "fail":
                    await socket.send_json(reply | {"fault": 404, "payload": "no such part"})
                case "bytes":
                    await socket.send_json(
                        reply | {"payload_b64": base64.b64encode(b"\xff").decode()}
                    )
                case "who":
                    await socket.send_json(reply | {"payload": frame["from"]})

    async with (
        aiohttp.ClientSession() as session,
        session.ws_connect(address, protocols=["imroute.v1.json"]) as socket,
    ):
        await socket.send_json(login | {"token": await aclient.token("pump")})
        assert (await socket.receive_json())["type"] == "welcome"
        answering = asyncio.create_task(answer(socket))
        yield received
        answering.cancel()


@pytest.mark.anyio
async def test_ask(aclient, client, tenant):
    async with pump(aclient, tenant):
        assert await aclient.ask("pump", "who", timeout=60) == b"api"
        assert await aclient.ask("pump", "bytes", timeout=60, once=True) == b"\xff"
        assert (
            await asyncio.to_thread(client.ask, "pump", "who", sender="shop", timeout=60) == b"shop"
        )
        with pytest.raises(imroute.FaultError) as failure:
            await aclient.ask("pump", "fail", timeout=60)
        fault = pickle.loads(pickle.dumps(failure.value))
        assert (fault.reason, fault.fault, fault.message) == ("refused", 404, "no such part")
        with pytest.raises(imroute.UnavailableError, match="timeout"):
            await aclient.ask("pump", "silence", timeout=0.2)
        with pytest.raises(imroute.Error, match="with a key"):
            await aclient.ask("pump", "who", key="order-17", timeout=60)
        with pytest.raises(imroute.Error, match="offline"):
            await aclient.ask("pump", "who", service=True, timeout=60)


@pytest.mark.anyio
async def test_ask_is_not_repeated(aclient, tenant, proxy, proxied):
    async with pump(aclient, tenant) as received:
        proxy.lose_responses()
        with pytest.raises(imroute.UnavailableError, match="unknown"):
            await asyncio.to_thread(proxied.ask, "pump", "who", timeout=60)
        assert received == ["who"]


def answer_in_turn(proxy, *results):
    """Lets the proxy answer requests itself. None loses a response. Returns what is left."""
    left = list(results)

    def handle(forward):
        if (result := left.pop(0)) is None:
            return None
        reply = {"result": result, "code": 0, "id": "00000000000000a7.1", "rtt_us": 1}
        return httpx.Response(200, content=json.dumps(reply | {"payload": "paid"}))

    proxy.handle = handle
    return left


def test_ask_with_a_key_is_retried(proxy):
    with imroute.Client(proxy.address, timeout=120) as client:
        answer_in_turn(proxy, None, "timeout", "unknown", "unavailable", "ok")
        assert client.ask("account", "pay", key="order-17") == b"paid"

        answer_in_turn(proxy, "timeout", "offline")
        with pytest.raises(imroute.UnavailableError, match="may have been handled"):
            client.ask("account", "pay", key="order-17")

        left = answer_in_turn(proxy, "unknown", "ok")
        with pytest.raises(imroute.UnavailableError, match="unknown"):
            client.ask("account", "pay", key="order-17", once=True)
        assert left == ["ok"]
