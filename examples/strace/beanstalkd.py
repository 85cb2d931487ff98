"""Confirms the bugs of beanstalkd.toml. Usage: compaction|torn-job|disk-error"""

import socket
import sys
from contextlib import suppress

from native import Lab, confirm, free_port, kill, wait_until

BUG = sys.argv[1]
# The log, and the fault that strace injects into the calls on it. A new job takes four writes.
FAULTS = {
    "torn-job": ("binlog.1", "write:signal=KILL:when=4"),
    "disk-error": ("binlog.1", "write:error=EIO:when=1"),
}


def ask(port: int, request: bytes) -> bytes:
    """Returns the answer to one request."""
    with socket.create_connection(("127.0.0.1", port), timeout=2) as connection:
        connection.sendall(request + b"\r\nquit\r\n")
        return connection.makefile("rb").read()


def put(port: int, body: bytes) -> bytes | None:
    """Adds a job, and returns its id if the server acknowledges it."""
    answer = ask(port, b"put 0 0 100 %d\r\n%s" % (len(body), body))
    return answer.split()[1] if answer.startswith(b"INSERTED") else None


def shows_bug(lab: Lab, fault: bool) -> bool:
    """Some jobs are added, and the server is killed and started again."""
    port = free_port()
    command = f"beanstalkd -l 127.0.0.1 -p {port} -b {lab.folder} -f 0 -s 4096"
    server = lab.start(command)
    wait_until(lambda: ask(port, b"stats"))
    jobs = [put(port, b"keep")]
    if fault and BUG == "compaction":
        # The server stops after this call, and is killed once the client has timed out.
        lab.inject(server, "binlog.1", "unlink:signal=STOP")
    elif fault:
        lab.inject(server, *FAULTS[BUG])
    with suppress(OSError):
        for _ in range(30):
            if BUG != "compaction":
                jobs.append(put(port, b"keep"))
            elif job := put(port, bytes(600)):
                ask(port, b"delete " + job)
    kill(server)
    lab.start(command)
    wait_until(lambda: ask(port, b"stats"))
    lost = [job for job in jobs if job and b"keep" not in ask(port, b"peek " + job)]
    second = ask(port, b"peek 2")
    print(f"  {len(lost)} acknowledged jobs are lost, and job 2 is {second!r}")
    return second.endswith(bytes(6)) if BUG == "torn-job" else bool(lost)


confirm(shows_bug)
