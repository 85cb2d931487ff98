"""A replicated set on PySyncObj. Every call goes through the log.

Usage: NAME MEMBERS ENTRIES (after which the log is compacted)
"""

import json
import socket
import sys
import threading
from typing import Any

from pysyncobj import (  # type: ignore[import-not-found]
    SyncObj,
    SyncObjConf,
    SyncObjException,
    replicated,
)

name = sys.argv[1]
members = sys.argv[2].split(",")
entries_per_compaction = int(sys.argv[3])
STATES = ["follower", "candidate", "leader"]


def log_state(_old: int, new: int) -> None:
    print("state", STATES[new], flush=True)


# PySyncObj has no annotations.
class Store(SyncObj):  # type: ignore[misc]
    def __init__(self) -> None:
        configuration = SyncObjConf(
            journalFile="journal",
            fullDumpFile="dump",
            onStateChanged=log_state,
            logCompactionMinEntries=entries_per_compaction,
        )
        peers = [f"{member}:7000" for member in members if member != name]
        super().__init__(f"{name}:7000", peers, configuration)
        self.elements: list[int] = []

    @replicated  # type: ignore[untyped-decorator]
    def add(self, element: int) -> None:
        self.elements.append(element)

    @replicated  # type: ignore[untyped-decorator]
    def read(self) -> list[int]:
        return sorted(set(self.elements))


def answer_to(call: dict[str, Any]) -> dict[str, object]:
    try:
        if call["f"] == "read":
            return {"type": "ok", "value": store.read(sync=True, timeout=1)}
        store.add(call["value"], sync=True, timeout=1)
        return {"type": "ok"}
    except SyncObjException as error:
        return {"type": "info", "error": str(error.errorCode)}


def serve(connection: socket.socket) -> None:
    with connection:
        try:
            line = connection.makefile().readline()
            if line.endswith("\n"):
                connection.sendall(json.dumps(answer_to(json.loads(line))).encode() + b"\n")
        except OSError:
            pass


store = Store()
listener = socket.create_server(("", 8000))
while True:
    threading.Thread(target=serve, args=(listener.accept()[0],)).start()
