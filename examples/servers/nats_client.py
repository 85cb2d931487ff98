"""A set whose elements are the messages of a JetStream stream.

Usage: HOST [--create-stream] [--one-replica] [--updates=yes]
With updates, the description of the stream is changed before every fifth message.
"""

import base64
import json
import socket
import sys
import time
from typing import Any

from workload import Call, NoEffect, serve

host = sys.argv[1]
# The name of the stream, and its only subject.
STREAM = "set"
REPLICAS = 1 if "--one-replica" in sys.argv else 3
CONFIG: dict[str, object] = {"name": STREAM, "num_replicas": REPLICAS}
NO_MESSAGE_FOUND = 10037


class JetStreamError(Exception):
    """JetStream has answered a request with an error."""

    def __init__(self, error: dict[str, Any]) -> None:
        super().__init__(error.get("description"))
        self.code = error.get("err_code")


ERRORS = (JetStreamError, OSError)


class Connection:
    """As much of the text protocol of NATS as a request and its reply need."""

    def __init__(self) -> None:
        try:
            with socket.create_connection((host, 4222), timeout=1) as connected:
                self.file = connected.makefile("rwb")
        except OSError as error:
            raise NoEffect(str(error)) from error
        # The inbox is unique, so a late reply to an earlier connection can't reach this one.
        self.inbox = f"inbox.{socket.gethostname()}.{time.time_ns()}"
        self.requests = 0
        self.send('CONNECT {"verbose": false}', f"SUB {self.inbox}.* 1")

    def send(self, *lines: str) -> None:
        self.file.write("".join(f"{line}\r\n" for line in lines).encode())
        self.file.flush()

    def request(self, subject: str, body: object) -> dict[str, Any]:
        self.requests += 1
        reply_to = f"{self.inbox}.{self.requests}"
        payload = json.dumps(body)
        self.send(f"PUB {subject} {reply_to} {len(payload)}", payload)
        for line in self.file:
            match line.decode().split():
                case ["PING"]:
                    self.send("PONG")
                case ["MSG", recipient, *_, size]:
                    message = self.file.read(int(size))
                    if recipient == reply_to and len(message) == int(size):
                        return dict(json.loads(message))
        raise ConnectionError("the server has closed the connection")


connection: Connection | None = None


def request(subject: str, body: object) -> dict[str, Any]:
    """Sends one request, on a new connection if the last one has failed."""
    global connection
    connection = connection or Connection()
    try:
        reply = connection.request(subject, body)
    except OSError:
        connection = None
        raise
    if "error" in reply:
        raise JetStreamError(reply["error"])
    return reply


def create_stream() -> None:
    """Repeats the request until the servers have elected a leader that accepts it."""
    while True:
        try:
            request(f"$JS.API.STREAM.CREATE.{STREAM}", CONFIG)
            return
        except ERRORS as error:
            print(error, file=sys.stderr)
            time.sleep(0.5)


def read() -> list[int]:
    elements: list[int] = []
    sequence = 1
    while True:
        try:
            next_message = {"seq": sequence, "next_by_subj": STREAM}
            message = request(f"$JS.API.STREAM.MSG.GET.{STREAM}", next_message)["message"]
        except JetStreamError as error:
            if error.code == NO_MESSAGE_FOUND:
                return elements
            raise
        elements.append(int(base64.b64decode(message["data"])))
        sequence = message["seq"] + 1


def perform(call: Call) -> object:
    if call["f"] == "read":
        return read()
    if "--updates=yes" in sys.argv and call["value"] % 5 == 0:
        config = CONFIG | {"description": str(call["value"])}
        request(f"$JS.API.STREAM.UPDATE.{STREAM}", config)
    request(STREAM, call["value"])
    return call["value"]


if "--create-stream" in sys.argv:
    create_stream()
else:
    serve(perform, ERRORS)
