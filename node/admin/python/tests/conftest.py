"""Each test has its own tenant in the cluster that node/internal/test/e2e/pythontest starts.

IMROUTE_NODES has the admin addresses, and IMROUTE_KEY a key with the scope admin.
"""

import os
import uuid

import pytest
from support import Proxy, check_exchange

import imroute
from imroute._nodes import Nodes, _encode

KEY = os.environ.get("IMROUTE_KEY")


@pytest.fixture
def anyio_backend():
    return "asyncio"


@pytest.fixture
def nodes():
    return os.environ.get("IMROUTE_NODES") or pytest.skip("IMROUTE_NODES names no admin address")


@pytest.fixture
def tenant():
    return uuid.uuid4().hex


@pytest.fixture
def client(nodes, tenant):
    with imroute.Client(nodes, KEY, tenant=tenant, timeout=120) as client:
        yield client


@pytest.fixture
async def aclient(nodes, tenant):
    async with imroute.AsyncClient(nodes, KEY, tenant=tenant, timeout=120) as client:
        yield client


@pytest.fixture
def proxy(nodes):
    with Proxy(nodes.split(",")[0]) as proxy:
        yield proxy


@pytest.fixture
def proxied(proxy, nodes, tenant):
    """A client whose first node is behind the proxy."""
    with imroute.Client(f"{proxy.address},{nodes}", KEY, tenant=tenant, timeout=120) as client:
        yield client


@pytest.fixture(autouse=True)
def follows_openapi(monkeypatch):
    """Checks every successful exchange of every test against openapi.yaml."""
    exchanges, send = [], Nodes._send

    async def record(self, url, call, seconds):
        response = await send(self, url, call, seconds)
        exchanges.append((call.method, call.body and _encode(call.body), response))
        return response

    monkeypatch.setattr(Nodes, "_send", record)
    yield
    for method, body, response in exchanges:
        if response.status < 300:
            check_exchange(method.lower(), body, response)
