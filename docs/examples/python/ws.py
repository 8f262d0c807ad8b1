"""The client side of WebSocket (RFC 6455), which the standard library lacks.

In your own program, the package "websockets" can take the place of this file.
"""

import asyncio
import base64
import hashlib
import os
import struct
from urllib.parse import urlsplit

TEXT, CLOSE, PING, PONG = 1, 8, 9, 10
FINAL = MASKED = 0x80
ACCEPT_SUFFIX = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
MAX_MESSAGE = 128 << 20  # the largest payload, with each byte escaped for JSON


class WebSocket:
    """A connection for text messages. Every failure is an OSError or an EOFError."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader = reader
        self._writer = writer

    def send(self, text: str) -> None:
        """Queue a message. If the connection is broken, receive reports that."""
        self._write(TEXT, text.encode())

    async def receive(self) -> str:
        message = bytearray()
        while True:
            first, size = await self._reader.readexactly(2)
            if size >= 126:
                size = int.from_bytes(await self._reader.readexactly(2 if size == 126 else 8))
            if len(message) + size > MAX_MESSAGE:
                raise ConnectionError(f"a message has more than {MAX_MESSAGE} bytes")
            data = await self._reader.readexactly(size)
            opcode = first & 0x0F
            if opcode == CLOSE:
                raise ConnectionError("the server closed the connection")
            if opcode == PING:
                self._write(PONG, data)
            elif opcode != PONG:
                message += data
                if first & FINAL:
                    return message.decode()

    def close(self) -> None:
        self._write(CLOSE, b"")
        self._writer.close()

    def _write(self, opcode: int, data: bytes) -> None:
        if self._writer.is_closing():
            return
        if len(data) < 126:
            header = struct.pack("!BB", FINAL | opcode, MASKED | len(data))
        elif len(data) < 1 << 16:
            header = struct.pack("!BBH", FINAL | opcode, MASKED | 126, len(data))
        else:
            header = struct.pack("!BBQ", FINAL | opcode, MASKED | 127, len(data))
        mask = os.urandom(4)
        self._writer.write(header + mask + bytes(b ^ mask[i % 4] for i, b in enumerate(data)))


async def connect(url: str, subprotocol: str) -> WebSocket:
    """Connect to a ws:// or wss:// URL."""
    parts = urlsplit(url)
    secure = parts.scheme == "wss"
    port = parts.port or (443 if secure else 80)
    reader, writer = await asyncio.open_connection(parts.hostname, port, ssl=secure)
    key = base64.b64encode(os.urandom(16)).decode()
    request = [
        f"GET {parts.path or '/'} HTTP/1.1",
        f"Host: {parts.netloc}",
        "Connection: Upgrade",
        "Upgrade: websocket",
        "Sec-WebSocket-Version: 13",
        f"Sec-WebSocket-Key: {key}",
        f"Sec-WebSocket-Protocol: {subprotocol}",
    ]
    try:
        writer.write("\r\n".join([*request, "", ""]).encode())
        answer = await reader.readuntil(b"\r\n\r\n")
        if base64.b64encode(hashlib.sha1((key + ACCEPT_SUFFIX).encode()).digest()) not in answer:
            raise ConnectionError(f"{url} answers {answer.splitlines()[0].decode('latin-1')}")
    except BaseException:
        writer.close()
        raise
    return WebSocket(reader, writer)
