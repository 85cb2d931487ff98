"""Confirms nats-update.toml: strace kills the server as it writes a stream's configuration."""

from contextlib import suppress

from native import Lab, confirm, free_port, kill, nats_request, wait_until


def shows_bug(lab: Lab, fault: bool) -> bool:
    """A stream with one message is updated, and the server is killed in or after the update."""
    port = free_port()
    command = f"nats-server --addr 127.0.0.1 --port {port} --jetstream --store_dir data"
    server = lab.start(command)
    wait_until(lambda: "error" not in nats_request(port, "$JS.API.STREAM.CREATE.s", {"name": "s"}))
    print("  published:", nats_request(port, "s", 1))
    if fault:
        lab.inject(server, "data/jetstream/$G/streams/s/meta.inf", "write:signal=KILL")
    with suppress(OSError):
        nats_request(port, "$JS.API.STREAM.UPDATE.s", {"name": "s", "description": "new"})
    kill(server)
    lab.start(command)
    wait_until(lambda: nats_request(port, "$JS.API.INFO", {}))
    reply = nats_request(port, "$JS.API.STREAM.MSG.GET.s", {"seq": 1})
    print("  after the restart:", reply.get("error") or reply["message"])
    return "stream not found" in str(reply)


confirm(shows_bug)
