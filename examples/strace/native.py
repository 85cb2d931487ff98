"""What the confirmations share: servers on the loopback device, and faults from strace."""

import json
import os
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any


def free_port() -> int:
    """Returns a port at which nothing listens."""
    with socket.create_server(("127.0.0.1", 0)) as probe:
        return int(probe.getsockname()[1])


class Lab:
    """A temporary folder, and the processes that were started in it."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.processes: list[subprocess.Popen[bytes]] = []

    def start(self, command: str) -> subprocess.Popen[bytes]:
        """Starts a command, whose output goes to the common log."""
        environment = {**os.environ, "OVS_RUNDIR": str(self.folder)}
        with (self.folder / "log").open("ab") as log:
            process = subprocess.Popen(
                command.split(), cwd=self.folder, env=environment, stdout=log, stderr=log
            )
        self.processes.append(process)
        return process

    def run(self, command: str) -> None:
        """Runs a command, which must succeed."""
        if self.start(command).wait(30) != 0:
            raise RuntimeError(f"{command} fails: {self.log()}")

    def inject(self, server: subprocess.Popen[bytes], path: str, fault: str) -> None:
        """Lets strace inject a fault, such as `write:error=EIO`, into the calls on one file."""
        target = f"-p {server.pid} -P {self.folder / path}"
        self.start(f"strace -f -o /dev/null {target} --inject={fault}")
        wait_until(lambda: f"Process {server.pid} attached" in self.log())
        time.sleep(0.2)

    def log(self) -> str:
        """Returns all that the processes have written."""
        return (self.folder / "log").read_text()


@contextmanager
def laboratory() -> Iterator[Lab]:
    """Yields a lab, and then ends its processes."""
    with tempfile.TemporaryDirectory() as folder:
        lab = Lab(Path(folder).resolve())
        try:
            yield lab
        finally:
            for process in lab.processes:
                kill(process)


def kill(process: subprocess.Popen[bytes]) -> None:
    """Kills a process, and waits for its end."""
    process.kill()
    process.wait(30)


def wait_until(condition: Callable[[], object], seconds: float = 40) -> None:
    """Waits until the condition is true, and raises no error of the network."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        try:
            if condition():
                return
        except OSError:
            pass
        time.sleep(0.2)
    raise TimeoutError("the condition never holds")


def confirm(shows_bug: Callable[[Lab, bool], bool]) -> None:
    """Exits with 0 if the bug shows with the fault, and not without it."""
    results = []
    for fault in (False, True):
        print("with the fault:" if fault else "without the fault:")
        with laboratory() as lab:
            results.append(shows_bug(lab, fault))
    sys.exit(0 if results == [False, True] else 1)


def nats_request(port: int, subject: str, body: object) -> dict[str, Any]:
    """Returns the reply of a NATS server to one request."""
    inbox, payload = f"inbox.{time.time_ns()}", json.dumps(body)
    lines = ['CONNECT {"verbose": false}', f"SUB {inbox} 1"]
    lines += [f"PUB {subject} {inbox} {len(payload)}", payload, ""]
    with socket.create_connection(("127.0.0.1", port), timeout=2) as connection:
        connection.sendall("\r\n".join(lines).encode())
        replies = connection.makefile("rb")
        for line in replies:
            if line.startswith(b"MSG "):
                return dict(json.loads(replies.readline()))
    raise ConnectionError("the server has closed the connection")


def mqtt(port: int, *packets: tuple[int, bytes]) -> bytes:
    """Sends short packets as the user `admin`, and returns all that the broker answers."""
    names = b"".join(map(mqtt_string, ("client", "admin", "secret")))
    connect = (0x10, mqtt_string("MQTT") + b"\x04\xc2\0\0" + names)
    answer = b""
    with socket.create_connection(("127.0.0.1", port), timeout=1) as connection:
        for kind, body in (connect, *packets):
            connection.sendall(bytes([kind, len(body)]) + body)
        try:
            while more := connection.recv(4096):
                answer += more
        except (TimeoutError, ConnectionResetError):
            pass
    return answer


def mqtt_string(text: str) -> bytes:
    """Encodes a string of MQTT."""
    return len(text).to_bytes(2, "big") + text.encode()


class Ovsdb:
    """One server of an OVSDB cluster, which it creates or else joins."""

    def __init__(self, lab: Lab, name: str, first: "Ovsdb | None" = None) -> None:
        self.lab, self.name = lab, name
        self.raft: str = f"tcp:127.0.0.1:{free_port()}"
        self.remote = f"unix:{lab.folder}/{name}/socket"
        self.command = f"ovsdb-server {name}/db --remote=p{self.remote} -vsyslog:off"
        (lab.folder / name).mkdir()
        if first:
            lab.run(f"ovsdb-tool join-cluster {name}/db Set {self.raft} {first.raft}")
        else:
            schema = {"name": "Set", "tables": {"T": {"columns": {"n": {"type": "integer"}}}}}
            (lab.folder / "schema.json").write_text(json.dumps(schema))
            lab.run(f"ovsdb-tool create-cluster {name}/db schema.json {self.raft}")

    def start(self) -> subprocess.Popen[bytes]:
        """Starts the server, and waits until it is a connected member."""
        process = self.lab.start(self.command)
        self.lab.run(f"ovsdb-client wait {self.remote} Set connected")
        return process

    def commits(self) -> bool:
        """Tells whether the server commits a transaction within 5 seconds."""
        transaction = json.dumps(["Set", {"op": "insert", "table": "T", "row": {"n": 1}}])
        command = ["ovsdb-client", "--timeout=5", "transact", self.remote, transaction]
        return b"uuid" in subprocess.run(command, capture_output=True, check=False).stdout

    def restarts(self) -> bool:
        """Starts the server, and tells whether it still runs 3 seconds later."""
        try:
            status = self.lab.start(self.command).wait(3)
        except subprocess.TimeoutExpired:
            print(f"  {self.name} starts again")
            return True
        errors = [line for line in self.lab.log().splitlines() if line.startswith("ovsdb-server:")]
        print(f"  {self.name} exits with status {status}:", *errors[-1:])
        return False
