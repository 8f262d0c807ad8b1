"""usage: python3 main.py ID TOKEN_FILE POSITION_FILE ws://HOST:PORT/v1/ws...

Prints what the client receives, and reads one command per line:
  send bob TEXT, send #GROUP TEXT    send a message
  keep bob TEXT, keep #GROUP TEXT    store a message
  join GROUP, leave GROUP            be in a group while this program runs
  stay GROUP, quit GROUP             begin or end a persistent membership"""

import asyncio
import contextlib
import sys
import threading
from pathlib import Path

from client import Client, EndedError, Frame, Position


def show(frame: Frame) -> None:
    match frame["type"]:
        case "welcome":
            print("connected to", frame["node"], flush=True)
        case "kick":
            print("disconnected:", frame["reason"], frame.get("text", ""), flush=True)
        case "deliver":
            group = f" in #{frame['to']}" if frame.get("kind") == "group" else ""
            print(f"{frame['from']}{group}: {frame.get('payload', '(no text)')}", flush=True)
        case "leave" if "kind" not in frame:
            print(f"no longer in #{frame['to']}", flush=True)


async def execute(client: Client, line: str) -> None:
    match line.split(" ", 2):
        case ["send" | "keep" as verb, to, text]:
            kind = "group" if to.startswith("#") else "client"
            result = await client.send(to.removeprefix("#"), text, kind=kind, keep=verb == "keep")
        case ["join" | "stay" as verb, group]:
            result = await client.join(group, keep=verb == "stay")
        case ["leave" | "quit" as verb, group]:
            result = await client.leave(group, keep=verb == "quit")
        case _:
            print("unknown command", flush=True)
            return
    why = f" ({result['text']})" if result.get("text") else ""
    print(f"result: {result['reason']}{why}", flush=True)


def read_commands(client: Client, running: asyncio.Task[None]) -> None:
    """Runs in a thread, because asyncio cannot read every kind of standard input."""
    loop = running.get_loop()
    with open(sys.stdin.fileno(), encoding="utf-8", errors="replace", closefd=False) as lines:
        for line in lines:
            asyncio.run_coroutine_threadsafe(execute(client, line.rstrip("\n")), loop).result()
    loop.call_soon_threadsafe(running.cancel)


async def main(client_id: str, token_file: str, position_file: str, *urls: str) -> None:
    def token() -> str:
        return Path(token_file).read_text().strip()

    client = Client(list(urls), client_id, token, Position(Path(position_file)), show)
    running = asyncio.create_task(client.run())
    threading.Thread(target=read_commands, args=(client, running), daemon=True).start()
    with contextlib.suppress(asyncio.CancelledError):  # the end of the input, or Ctrl-C
        await running


if __name__ == "__main__":
    if len(sys.argv) < 5 or not all(url.startswith(("ws://", "wss://")) for url in sys.argv[4:]):
        sys.exit(__doc__)
    try:
        asyncio.run(main(*sys.argv[1:]))
    except (EndedError, OSError) as error:
        sys.exit(f"ended: {error}")
