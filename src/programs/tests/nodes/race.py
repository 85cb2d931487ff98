"""A node for the workload unique-ids, with a thread for each request.

Its counter has no lock, unless --lock is given. With --log, there is a system
call between its read and its write.
"""

import json
import sys
import threading
from contextlib import nullcontext
from typing import Any


class Node:
    def __init__(self) -> None:
        self.counter_lock = threading.Lock() if "--lock" in sys.argv else nullcontext()
        self.output_lock = threading.Lock()
        self.logs = "--log" in sys.argv
        self.next = 0

    def generate(self, name: str) -> str:
        with self.counter_lock:
            mine = self.next
            if self.logs:
                print("handing out", mine, file=sys.stderr)
            # CPython switches threads only at calls and loops.
            new_id = "-".join([name, str(mine)])
            self.next = mine + 1
        return new_id

    def handle(self, request: dict[str, Any]) -> None:
        kind = request["body"]["type"]
        body = {"type": kind + "_ok", "in_reply_to": request["body"]["msg_id"]}
        if kind == "generate":
            body["id"] = self.generate(request["dest"])
        line = json.dumps({"src": request["dest"], "dest": request["src"], "body": body})
        with self.output_lock:
            print(line, flush=True)


def main() -> None:
    node = Node()
    for request in map(json.loads, sys.stdin):
        threading.Thread(target=node.handle, args=[request]).start()


if __name__ == "__main__":
    main()
