"""The clients under threads, greenlets and forks."""

import asyncio
import multiprocessing
import os
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import httpx
import pytest
from conftest import KEY

import imroute

BOT, ANN = imroute.direct("bot", "ann"), imroute.direct("ann", "bot")


@pytest.mark.parametrize("kind", ["gevent", "gevent --preload", "gthread --threads 8 --preload"])
def test_django_under_gunicorn(nodes, tenant, kind):
    tests = Path(__file__).parent
    env = os.environ | {
        "PYTHONPATH": f"{tests}{os.pathsep}{tests.parent}",
        "IMROUTE_NODES": nodes.replace("127.0.0.1", "localhost"),  # asyncio resolves it in threads
        "IMROUTE_TENANT": tenant,
    }
    with socket.create_server(("127.0.0.1", 0)) as listener:
        url, fd = f"http://127.0.0.1:{listener.getsockname()[1]}", listener.fileno()
        # With --preload, Django needs gevent's patches before it is imported.
        patch = "gevent.monkey --module" if kind == "gevent --preload" else ""
        command = f"-B -m {patch} gunicorn -b fd://{fd} -t 0 -k {kind} django_site"
        server = subprocess.Popen(
            [sys.executable, *command.split()],
            env=env,
            pass_fds=[fd],
            stderr=subprocess.PIPE,
            text=True,
        )
    try:
        with httpx.Client(base_url=url, timeout=120, trust_env=False) as web:

            def get(path):
                return web.get(path, headers={"Connection": "close"}).text

            users = [f"user{i}" for i in range(8)]
            with ThreadPoolExecutor(8) as pool:
                assert list(pool.map(get, [f"/write/{user}" for user in users])) == users
                assert list(pool.map(get, ["/wait", "/stop"])) == ["stopped", "ok"]
            assert [get("/asyncio"), get("/write/last")] == ["ok", "last"]
    finally:
        server.terminate()
        print(log := server.communicate(timeout=180)[1])
    assert "Traceback" not in log
    assert "SIGKILL" not in log


PATCHED_LATE = """
import os, imroute
client = imroute.Client(os.environ["IMROUTE_NODES"], os.environ["IMROUTE_KEY"], timeout=120)
client.token("ann")
if pid := os.fork():
    raise SystemExit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))

import asyncio, gevent.monkey
gevent.monkey.patch_all()
calls = [gevent.spawn(client.token, "ann") for _ in range(20)]
calls.append(gevent.get_hub().threadpool.spawn(client.token, "ann"))
assert all(call.get() for call in calls)
with gevent.Timeout(0.1, False):
    client.changes_page("now", wait=60)
assert client.token("ann") and not asyncio._get_running_loop()
"""


def test_gevent_patches_after_the_import_and_exits(nodes):
    env = os.environ | {"IMROUTE_NODES": nodes.replace("127.0.0.1", "localhost")}
    package = Path(__file__).parents[1]
    command = [sys.executable, "-B", "-c", PATCHED_LATE]
    subprocess.run(command, cwd=package, env=env, check=True, timeout=180)


def in_child(work):
    child = multiprocessing.get_context("fork").Process(target=work, daemon=True)
    child.start()
    child.join(120)
    assert child.exitcode == 0


def test_client_survives_a_fork(client):
    def work():
        with pytest.raises(imroute.Error, match="process"):
            inherited.write("lost")
        with client.stream(BOT) as stream:
            stream.write("child")

    with client.stream(BOT) as inherited:
        in_child(work)
        inherited.write("parent")
    assert [m.text for m in client.history(ANN, after=0)] == ["parent", "child"]


def test_children_with_the_same_pid_lose_no_change(client):
    def edit(text):
        os.getpid = lambda: 4_999_999
        client.edit(BOT, seq, text)

    seq = client.send(BOT, "new")
    in_child(lambda: edit("running"))
    in_child(lambda: edit("done"))
    assert [m.text for m in client.history(ANN)] == ["done"]


def test_async_client_survives_a_fork_and_its_loop(client, nodes, tenant):
    aclient = imroute.AsyncClient(nodes, KEY, tenant=tenant, timeout=120)

    async def write(text):
        await asyncio.gather(*(aclient.token("ann") for _ in range(20)))
        async with await aclient.stream(BOT) as stream:
            stream.write(text)

    asyncio.run(write("before"))
    in_child(lambda: asyncio.run(write("child")))
    asyncio.run(write("after"))
    assert [m.text for m in client.history(ANN, after=0)] == ["before", "child", "after"]

    orphan = asyncio.run(aclient.stream(BOT))
    assert asyncio.run(asyncio.wait_for(orphan.wait_closed(), 120)).reason == "closed"
    asyncio.run(aclient.close())
