"""Confirms ovsdb-write-error.toml: strace fails one write of a follower with ENOSPC."""

import time

from native import Lab, Ovsdb, confirm


def shows_bug(lab: Lab, fault: bool) -> bool:
    """The cluster commits three transactions, and then the follower is restarted."""
    leader = Ovsdb(lab, "s1")
    leader.start()
    Ovsdb(lab, "s2", leader).start()
    follower = Ovsdb(lab, "s3", leader)
    process = follower.start()
    time.sleep(2)
    if fault:
        lab.inject(process, "s3/db", "write:error=ENOSPC:when=1")
    if not all(leader.commits() for _ in range(3)):
        raise RuntimeError("the cluster does not commit")
    time.sleep(1)
    process.terminate()
    process.wait(30)
    return not follower.restarts() and "error reading record" in lab.log()


confirm(shows_bug)
