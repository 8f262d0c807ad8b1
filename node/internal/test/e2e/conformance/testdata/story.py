"""The story of TestRealClients, told with Paho for Python: story.py LEVEL PREFIX URL URL"""

import queue
import socket
import sys
from typing import Any
from urllib.parse import urlparse

import paho.mqtt.client as mqtt
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

LEVEL = int(sys.argv[1])
PREFIX, FIRST, SECOND = sys.argv[2:]
PATIENCE = 30  # seconds


class Device:
    """A client with a persistent session."""

    def __init__(self, url: str, name: str, will: bool = False) -> None:
        address = urlparse(url)
        self.answers: queue.Queue[Any] = queue.Queue()
        self.messages: queue.Queue[Any] = queue.Queue()
        self.client = mqtt.Client(
            client_id=PREFIX + name,
            clean_session=None if LEVEL == 5 else False,
            protocol=LEVEL,
            transport="websockets" if address.scheme == "ws" else "tcp",
            reconnect_on_failure=False,
        )
        self.client.on_connect = lambda _client, _data, flags, *_: self.answers.put(flags)
        self.client.on_subscribe = lambda *_: self.answers.put("subscribed")
        self.client.on_message = lambda _client, _data, message: self.messages.put(message)
        if will:
            self.client.will_set(f"{PREFIX}/will", "gone", qos=1)
        options = {}
        if LEVEL == 5:
            session = Properties(PacketTypes.CONNECT)
            session.SessionExpiryInterval = 3600
            options = {"clean_start": False, "properties": session}
        self.client.connect(address.hostname, address.port, **options)
        self.client.loop_start()
        self.present = self.answers.get(timeout=PATIENCE)["session present"]

    def subscribe(self, topic_filter: str) -> None:
        self.client.subscribe(f"{PREFIX}/{topic_filter}", qos=2)
        self.answers.get(timeout=PATIENCE)

    def publish(self, topic: str, payload: str, qos: int, retain: bool = False) -> None:
        properties = None
        if LEVEL == 5:
            properties = Properties(PacketTypes.PUBLISH)
            properties.ResponseTopic = "reply"
            properties.UserProperty = [("unit", "°C")]
        sent = self.client.publish(f"{PREFIX}/{topic}", payload, qos, retain, properties)
        sent.wait_for_publish(PATIENCE)
        assert sent.is_published(), topic

    def expect(self, topic: str, payload: str, qos: int, retain: bool = False) -> None:
        message = self.messages.get(timeout=PATIENCE)
        got = (message.topic, message.payload.decode(), message.qos, message.retain)
        assert got == (f"{PREFIX}/{topic}", payload, qos, retain), got
        if LEVEL == 5 and topic != "will":
            assert message.properties.ResponseTopic == "reply"
            assert message.properties.UserProperty == [("unit", "°C")]

    def leave(self) -> None:
        self.client.disconnect()
        self.client.loop_stop()

    def crash(self) -> None:
        with socket.fromfd(self.client.socket().fileno(), socket.AF_INET, socket.SOCK_STREAM) as s:
            s.shutdown(socket.SHUT_RDWR)
        self.client.loop_stop()


def main() -> None:
    sender = Device(FIRST, "sender", will=True)
    sender.publish("state", "on", 1, retain=True)
    phone = Device(SECOND, "phone")
    phone.subscribe("+")
    phone.expect("state", "on", 1, retain=True)
    for qos in range(3):
        sender.publish("live", "hello", qos)
        phone.expect("live", "hello", qos)

    tablet = Device(SECOND, "tablet")
    tablet.subscribe("inbox/#")
    tablet.leave()
    sender.publish("inbox/a", "queued", 2)
    tablet = Device(FIRST, "tablet")
    assert tablet.present
    tablet.expect("inbox/a", "queued", 2)
    tablet.leave()

    sender.crash()
    phone.expect("will", "gone", 1)
    phone.leave()
    print("ok")


main()
