"""Two tests of what Mosquitto stores. Usage: HOST roles|retained|seed

roles: a set whose elements are roles of the dynamic security plugin.
retained: each step changes a retained message, and checks that an old one is still there.
seed: publishes that old message.
"""

import json
import socket
import sys
from typing import Any

from workload import Call, NoEffect, serve

host, mode = sys.argv[1:]
CONNECT, PUBLISH, SUBSCRIBE, PING = 0x10, 0x30, 0x82, 0xC0
RETAIN = 1
CONTROL = "$CONTROL/dynamic-security/v1"


def string(text: str) -> bytes:
    """Encodes a string of MQTT."""
    return len(text).to_bytes(2, "big") + text.encode()


class Connection:
    """As much of MQTT 3.1.1 as the tests need."""

    def __init__(self) -> None:
        try:
            with socket.create_connection((host, 1883), timeout=1) as connected:
                self.file = connected.makefile("rwb")
        except OSError as error:
            raise NoEffect(str(error)) from error
        # A clean session without keep-alive, a client's name, a user and a password.
        names = string("client") + string("admin") + string("secret")
        self.send(CONNECT, string("MQTT") + b"\x04\xc2\0\0" + names)
        if self.receive() != b"\0\0":
            raise NoEffect("the broker refuses the user")

    def send(self, kind: int, body: bytes) -> None:
        """Sends a packet, which must be shorter than 128 bytes."""
        self.file.write(bytes([kind, len(body)]) + body)
        self.file.flush()

    def take(self, count: int) -> bytes:
        """Reads exactly that many bytes."""
        data = self.file.read(count)
        if len(data) < count:
            raise ConnectionError("the broker has closed the connection")
        return data

    def receive(self) -> bytes:
        """Returns the body of the next packet."""
        self.take(1)
        size = shift = 0
        while (digit := self.take(1)[0]) >= 128:
            size += (digit - 128) << shift
            shift += 7
        return self.take(size + (digit << shift))

    def subscribe(self, topic: str) -> None:
        """Subscribes, and waits for the confirmation."""
        self.send(SUBSCRIBE, b"\0\1" + string(topic) + b"\0")
        self.receive()


def control(**command: str) -> dict[str, Any]:
    """Returns the plugin's response to one command."""
    connection = Connection()
    topic = f"{CONTROL}/response"
    connection.subscribe(topic)
    connection.send(PUBLISH, string(CONTROL) + json.dumps({"commands": [command]}).encode())
    (response,) = json.loads(connection.receive().removeprefix(string(topic)))["responses"]
    if "error" in response:
        raise NoEffect(response["error"])
    return dict(response)


def perform_on_roles(call: Call) -> object:
    """Returns the result of a call of the set."""
    if call["f"] == "read":
        roles = control(command="listRoles")["data"]["roles"]
        return sorted(int(role) for role in roles if role.isdigit())
    control(command="createRole", rolename=str(call["value"]))
    return call["value"]


def retain(topic: str) -> Connection:
    """Publishes a retained message, and waits until the broker has handled it."""
    connection = Connection()
    connection.send(PUBLISH | RETAIN, string(topic) + b"text")
    connection.send(PING, b"")
    connection.receive()
    return connection


def step(_call: Call) -> None:
    """Makes the broker save its database. Exits if the old message is lost."""
    connection = retain("new")
    connection.subscribe("old")
    # A retained message comes before the answer to this ping, which is empty.
    connection.send(PING, b"")
    if not connection.receive():
        sys.exit("the retained message that was saved before the test is lost")


if mode == "seed":
    retain("old")
else:
    serve(perform_on_roles if mode == "roles" else step, (OSError,))
