"""usage: python3 main.py ID TOKEN_FILE POSITION_FILE ws://HOST:PORT/v1/ws...

Prints what the client receives, and reads one command per line:
  send bob TEXT, send #GROUP TEXT    send a message
  keep bob TEXT, keep #GROUP TEXT    store a message
  join GROUP, leave GROUP            be in a group while this program runs
  stay GROUP, quit GROUP             begin or end a persistent membership"""

import asyncio
import sys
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


async def execute(client: Client, line: str) -> str:
    match line.split(" ", 2):
        case ["send" | "keep" as verb, to, text]:
            kind = "group" if to.startswith("#") else "client"
            result = await client.send(to.removeprefix("#"), text, kind=kind, keep=verb == "keep")
        case ["join" | "stay" as verb, group]:
            result = await client.join(group, keep=verb == "stay")
        case ["leave" | "quit" as verb, group]:
            result = await client.leave(group, keep=verb == "quit")
        case _:
            return "unknown command"
    return f"result: {result['reason']}"


async def read_commands(client: Client) -> None:
    lines = asyncio.StreamReader(limit=32 << 20)
    loop = asyncio.get_running_loop()
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    async for line in lines:
        print(await execute(client, line.decode().rstrip("\r\n")), flush=True)


async def main(client_id: str, token_file: str, position_file: str, *urls: str) -> None:
    def token() -> str:
        return Path(token_file).read_text().strip()

    client = Client(list(urls), client_id, token, Position(Path(position_file)), show)
    tasks = [asyncio.create_task(client.run()), asyncio.create_task(read_commands(client))]
    await next(asyncio.as_completed(tasks))  # asyncio.run cancels the other task


if __name__ == "__main__":
    if len(sys.argv) < 5 or not all(url.startswith(("ws://", "wss://")) for url in sys.argv[4:]):
        sys.exit(__doc__)
    try:
        asyncio.run(main(*sys.argv[1:]))
    except (EndedError, OSError) as error:
        sys.exit(f"ended: {error}")
