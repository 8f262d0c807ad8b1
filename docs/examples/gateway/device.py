"""A device for the gateway. It logs in as "pump" at the given port, and answers in capitals."""

import socket
import struct
import sys

connection = socket.create_connection(("127.0.0.1", int(sys.argv[1]))).makefile("rwb")


def send(frame: bytes) -> None:
    connection.write(struct.pack(">H", len(frame)) + frame)
    connection.flush()


send(b"pump")
while head := connection.read(2):
    frame = connection.read(struct.unpack(">H", head)[0])
    message_id, command = frame[:16], frame[16:]
    print(command.decode(), flush=True)
    send(message_id + command.upper())
