"""A Django site that uses both clients beside its database. test_servers.py runs it."""

import asyncio
import os
import time

from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.db import connection
from django.http import HttpResponse
from django.urls import path

import imroute

settings.configure(
    ROOT_URLCONF=__name__,
    DEBUG_PROPAGATE_EXCEPTIONS=True,
    ALLOWED_HOSTS=["*"],
    SECRET_KEY="test",
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}},
)
NODES, KEY, TENANT = (os.environ[f"IMROUTE_{name}"] for name in ("NODES", "KEY", "TENANT"))
client = imroute.Client(NODES, KEY, tenant=TENANT, timeout=120)
aclient = imroute.AsyncClient(NODES, KEY, tenant=TENANT, timeout=120)
client.token("start")  # with --preload, that is before the fork
asyncio.run(aclient.token("start"))
waiting = []


def write(request, user):
    with client.stream(imroute.direct("bot", user)) as stream:
        connection.cursor().execute("select 1")
        stream.write(user)
    return HttpResponse(next(client.history(imroute.direct(user, "bot"))).text)


def with_asyncio(request):
    asyncio.run(aclient.token("ann"))
    connection.cursor().execute("select 1")
    return HttpResponse("ok")


def wait_for_stop(request):
    """Ends only if the server handles another request meanwhile."""
    stream = client.stream(imroute.direct("bot", "waiter"))
    waiting.append(stream.seq)
    return HttpResponse(stream.wait_closed().reason)


def stop(request):
    while not waiting:
        time.sleep(0.05)
    client.stop(imroute.direct("bot", "waiter"), waiting.pop())
    return HttpResponse("ok")


urlpatterns = [
    path("write/<user>", write),
    path("asyncio", with_asyncio),
    path("wait", wait_for_stop),
    path("stop", stop),
]
application = get_wsgi_application()
