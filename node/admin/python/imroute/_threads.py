"""Threads of the operating system, also where gevent has replaced them with greenlets.

asyncio knows one running loop for each real thread. A loop in a greenlet would count as running in
all of a server's requests, and Django then refuses them its database. It would also stop whenever
another greenlet is busy, and would live on in a forked child.
"""

import importlib
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

Signal = tuple[Callable[[], object], Callable[[], object]]  # send, and wait


def patching_gevent() -> Any:
    """Returns the package if it has patched this process, which may happen after the import."""
    monkey = sys.modules.get("gevent.monkey")
    return sys.modules["gevent"] if monkey and monkey.is_anything_patched() else None


def original(module: str, name: str) -> Any:
    """Returns a function of the standard library as it is without gevent."""
    if gevent := patching_gevent():
        return gevent.monkey.get_original(module, name)
    return getattr(importlib.import_module(module), name)


def new_lock() -> threading.Lock:
    """Returns a lock that blocks the whole thread, so its holder must never yield."""
    lock: threading.Lock = original("_thread", "allocate_lock")()
    return lock


def start_thread(run: Callable[[], None]) -> None:
    """Starts a thread that does not keep the process alive."""
    if patching_gevent():
        original("_thread", "start_new_thread")(run, ())
    else:
        threading.Thread(target=run, name="imroute", daemon=True).start()


@contextmanager
def signal() -> Iterator[Signal]:
    """Any thread may send it, once. Other greenlets of this thread run while the caller waits."""
    gevent = patching_gevent()
    if not gevent:
        event = threading.Event()
        yield event.set, event.wait
        return
    loop, waiter = gevent.get_hub().loop, importlib.import_module("gevent.event").Event()
    with loop.async_() as watcher:
        watcher.start(lambda: None)  # a hub without any watcher reports a deadlock
        yield lambda: loop.run_callback_threadsafe(waiter.set), waiter.wait
