import os
import uuid
from pathlib import Path
from typing import Annotated

import imroute
from fastapi import Body, FastAPI, HTTPException
from fastapi.staticfiles import StaticFiles

client = imroute.Client(os.environ["IMROUTE_NODES"], os.getenv("IMROUTE_KEY"))
app = FastAPI()


@app.post("/api/login")
def login(user: str) -> dict[str, object]:  # take the user from your own session instead
    token = client.token(user, send=["group:chat-*"], join=["group:chat-*"])
    return {"token": token, "addrs": os.environ["IMROUTE_SOCKETS"].split(",")}


@app.post("/api/chats")
def new_chat(user: str) -> str:
    room = f"chat-{uuid.uuid4().hex}"
    client.set_room(room, access="members", history="all", data={"assistant": "assistant"})
    client.add_member(room, user)
    return room


@app.post("/api/chats/{room}/handover")
def hand_over(user: str, room: str) -> None:
    if all(member.user != user for member in client.members(room)):
        raise HTTPException(403)
    client.set_room(room, data={"assistant": None})
    client.add_member(room, "ivo")
    client.send(imroute.in_room("assistant", room), "Ivo takes over.", key=f"handover-{room}")


@app.post("/api/files")
def upload(text: Annotated[str, Body(max_length=50_000)]) -> str:  # use your own file storage
    name = f"{uuid.uuid4().hex}.txt"
    Path("static", name).write_text(text, "utf-8")
    return f"/{name}"


app.mount("/", StaticFiles(directory="static", html=True))
