"""The package's own event loop, in which requests and heartbeats go on while a caller is busy."""

import asyncio
import os
from collections.abc import Callable, Coroutine
from contextlib import suppress
from typing import Any, Self

from ._threads import new_lock, original, signal, start_thread


class PerProcess[T]:
    """Servers such as Gunicorn fork after the import. No thread follows, and sockets are shared.

    A child keeps its parent's value, whose finalizers would disturb the parent's connections.
    """

    def __init__(self, create: Callable[[], T]) -> None:
        self._create = create
        self._values: dict[int, T] = {}

    def get(self) -> T:
        pid = os.getpid()
        if pid not in self._values:
            self._values.setdefault(pid, self._create())
        return self._values[pid]


class _Loop(asyncio.SelectorEventLoop):
    """Resolves names in threads of its own, without asyncio's executor.

    Python shuts that executor down when the main thread ends, although other threads and atexit
    handlers may still make calls. Under gevent, an exit would also wait for its greenlets.
    """

    async def getaddrinfo(self, host: Any, port: Any, **options: Any) -> Any:
        return await self._in_thread(original("socket", "getaddrinfo"), host, port, **options)

    async def getnameinfo(self, sockaddr: Any, flags: int = 0) -> Any:
        return await self._in_thread(original("socket", "getnameinfo"), sockaddr, flags)

    async def _in_thread(self, function: Callable[..., Any], *args: Any, **options: Any) -> Any:
        done, outcome = asyncio.Event(), list[Any]()

        def run() -> None:
            try:
                outcome.append(function(*args, **options))
            except Exception as error:
                outcome.append(error)
            call_in(self, done.set)

        start_thread(run)
        await done.wait()
        if isinstance(outcome[0], Exception):
            raise outcome[0]
        return outcome[0]


class _LoopThread:
    def __init__(self) -> None:
        self._lock = new_lock()
        self._loop: asyncio.AbstractEventLoop | None = None
        self._failure: Exception | None = None

    def loop(self) -> asyncio.AbstractEventLoop:
        with self._lock:
            if not self._loop:
                created = new_lock()
                created.acquire()
                start_thread(lambda: self._run(created.release))
                created.acquire()
            if not self._loop:
                raise RuntimeError("cannot start imroute's event loop") from self._failure
            return self._loop

    def _run(self, created: Callable[[], None]) -> None:
        try:  # gevent ties the loop's sockets to the thread that creates them
            self._loop = _Loop()
        except Exception as error:
            self._failure = error
            return
        finally:
            created()
        self._loop.run_forever()


_thread = PerProcess(_LoopThread)


def background_loop() -> asyncio.AbstractEventLoop:
    return _thread.get().loop()


def call_in(loop: asyncio.AbstractEventLoop, callback: Callable[[], object]) -> None:
    with suppress(RuntimeError):  # the loop is closed
        loop.call_soon_threadsafe(callback)


class _Job[T]:
    """A task of the background loop, which is cancelled when the caller leaves the block.

    concurrent.futures would do, but under gevent its locks are those of greenlets.
    """

    def __init__(self, call: Coroutine[Any, Any, T], done: Callable[[], object]) -> None:
        self._loop = background_loop()
        self._ended = False
        self._loop.call_soon_threadsafe(self._start, call, done)

    def result(self) -> T:
        self._ended = True
        return self._task.result()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        if not self._ended:
            self._loop.call_soon_threadsafe(self._cancel)

    def _start(self, call: Coroutine[Any, Any, T], done: Callable[[], object]) -> None:
        self._task = self._loop.create_task(call)
        self._task.add_done_callback(lambda _: done())

    def _cancel(self) -> None:
        self._task.cancel()
        # asyncio logs an exception that nobody has asked for.
        self._task.add_done_callback(lambda task: task.cancelled() or task.exception())


async def in_background[T](call: Coroutine[Any, Any, T]) -> T:
    loop, done = asyncio.get_running_loop(), asyncio.Event()
    if loop is background_loop():
        return await call
    with _Job(call, lambda: call_in(loop, done.set)) as job:
        await done.wait()
        return job.result()


def wait_for[T](call: Coroutine[Any, Any, T]) -> T:
    """Blocks the calling thread or greenlet."""
    with signal() as (send, wait), _Job(call, send) as job:
        wait()
        return job.result()
