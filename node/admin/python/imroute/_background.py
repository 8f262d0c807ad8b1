"""The package's own event loop, in which requests and heartbeats go on while a caller is busy."""

import asyncio
import os
import threading
from collections.abc import Coroutine
from typing import Any, TypeVar

T = TypeVar("T")

# By process id, because servers such as Gunicorn fork after the import, and no thread follows.
_loops: dict[int, asyncio.AbstractEventLoop] = {}


def background_loop() -> asyncio.AbstractEventLoop:
    pid = os.getpid()
    if pid not in _loops:
        loop = asyncio.new_event_loop()
        if _loops.setdefault(pid, loop) is loop:
            threading.Thread(target=loop.run_forever, name="imroute", daemon=True).start()
        else:
            loop.close()
    return _loops[pid]


async def in_background(call: Coroutine[Any, Any, T]) -> T:
    loop = background_loop()
    if asyncio.get_running_loop() is loop:
        return await call
    return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(call, loop))
