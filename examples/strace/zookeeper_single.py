"""Confirms the crash of zookeeper-single.toml: strace kills the server at a log's first write."""

import socket
import struct
import subprocess
from contextlib import suppress

from native import Lab, confirm, free_port, kill, wait_until

COMMAND = """java -cp /usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar
    org.apache.zookeeper.server.ZooKeeperServerMain zoo.cfg"""


def open_session(port: int) -> bytes:
    """Opens a session, which the server logs, and returns the answer."""
    request = struct.pack(">iqiqi", 0, 0, 30_000, 0, 16) + bytes(16)
    with socket.create_connection(("127.0.0.1", port), timeout=5) as connection:
        connection.sendall(struct.pack(">i", len(request)) + request)
        return connection.recv(100)


def shows_bug(lab: Lab, fault: bool) -> bool:
    """The server is killed in or after its first transaction, and is started again."""
    port = free_port()
    settings = f"dataDir=data\nclientPort={port}\nclientPortAddress=127.0.0.1\n"
    (lab.folder / "zoo.cfg").write_text(settings + "admin.enableServer=false\n")
    server = lab.start(COMMAND)
    wait_until(lambda: "Snapshot taken" in lab.log())
    if fault:
        lab.inject(server, "data/version-2/log.1", "write:signal=KILL")
    with suppress(OSError):
        wait_until(lambda: server.poll() is not None or open_session(port))
    kill(server)
    try:
        print("  the server exits with status", lab.start(COMMAND).wait(10))
    except subprocess.TimeoutExpired:
        print("  the server starts again")
        return False
    return "EOFException" in lab.log()


confirm(shows_bug)
