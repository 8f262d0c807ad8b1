"""The driver of this package for "make costs": see testdata/tools/compare/README.md.

It has the commands of testdata/scenarios/README.md that suit a back end, `members` and `changes`.
Its answers are always brief.
"""

import asyncio
import json
import sys
from collections.abc import AsyncIterator
from typing import Any

import imroute

type Fields = dict[str, Any]

users: dict[str, tuple[imroute.AsyncClient, str]] = {}


def print_line(line: Fields) -> None:
    print(json.dumps(line), flush=True)


async def count(items: AsyncIterator[object]) -> int:
    return len([item async for item in items])


async def carry_out(command: Fields, to: str) -> Fields:
    if command["do"] == "connect":
        users[command["who"]] = imroute.AsyncClient(command["urls"]), command["client"]
        return {}
    client, user = users[command["who"]]
    conversation = imroute.direct(user, to)
    match command["do"]:
        case "close":
            await client.close()
        case "send":
            await client.send(conversation, command["text"])
        case "markRead":
            await client.mark_read(conversation, int(command["seq"]))
        case "react":
            await client.react(conversation, int(command["seq"]), command["key"])
        case "history":
            messages = client.history(conversation, limit=int(command["limit"]))
            return {"messages": await count(messages)}
        case "list":
            return {"conversations": len(await client.conversations(user))}
        case "members":
            return {"members": await count(client.members(to))}
        case "changes":
            return {"changes": await count(client.changes(int(command["since"])))}
        case other:
            raise ValueError(f"no command {other}")
    return {}


async def answer(command: Fields) -> Fields:
    names = [
        command.get("to", "").replace("#", str(i)) for i in range(int(command.get("times", 1)))
    ]
    try:
        answers = await asyncio.gather(*(carry_out(command, to) for to in names))
    except imroute.Error as error:
        return {"error": error.reason}
    return answers[0]


def main() -> None:
    print_line({"offers": ["costs"]})
    with asyncio.Runner() as runner:
        for line in sys.stdin:
            command = json.loads(line)
            print_line(runner.run(answer(command)) | {"id": command["id"]})


if __name__ == "__main__":
    main()
