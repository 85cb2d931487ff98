"""Confirms nats-disk-full.toml: strace fails the writes of a stream's messages with ENOSPC.

Usage: [SERVERS], the number of full disks: by default 3. With 2, an election decides.
"""

import sys
import time
from contextlib import suppress

from native import Lab, confirm, free_port, kill, nats_request, wait_until

FULL = int(sys.argv[1]) if sys.argv[1:] else 3


def shows_bug(lab: Lab, fault: bool) -> bool:
    """A stream gets two messages, the second on full disks. Then all servers are restarted."""
    ports = [free_port() for _ in range(3)]
    routes = [f"nats://127.0.0.1:{free_port()}" for _ in range(3)]
    commands = [
        f"""nats-server --name n{n} --addr 127.0.0.1 --port {ports[n]} --jetstream --store_dir n{n}
        --cluster_name main --cluster {routes[n]} --routes {",".join(routes)}"""
        for n in range(3)
    ]
    servers = [lab.start(command) for command in commands]
    config = {"name": "s", "num_replicas": 3}
    wait_until(lambda: "error" not in nats_request(ports[0], "$JS.API.STREAM.CREATE.s", config))
    wait_until(lambda: "error" not in nats_request(ports[0], "s", 1))
    time.sleep(2)
    for n in range(FULL if fault else 0):
        block = f"n{n}/jetstream/$G/streams/s/msgs/1.blk"
        lab.inject(servers[n], block, "write,pwrite64:error=ENOSPC")
    with suppress(OSError):
        nats_request(ports[0], "s", 2)
    time.sleep(6)
    print("  copies of the metadata:", len(list(lab.folder.glob("n?/jetstream/$SYS/_js_/_meta_"))))
    for server in servers:
        kill(server)
    for command in commands:
        lab.start(command)

    def has_answer() -> bool:
        reply.clear()
        reply.update(nats_request(ports[0], "$JS.API.STREAM.MSG.GET.s", {"seq": 1}))
        return "message" in reply or "stream not found" in str(reply)

    reply: dict[str, object] = {}
    time.sleep(20)
    wait_until(has_answer)
    print("  after the restart:", reply.get("error") or reply["message"])
    print("  folders of the stream:", len(list(lab.folder.glob("n?/jetstream/$G/streams/s"))))
    return "error" in reply


confirm(shows_bug)
