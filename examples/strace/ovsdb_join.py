"""Confirms ovsdb-join.toml: strace kills a joining server once it has stored the snapshot."""

from native import Lab, Ovsdb, confirm, kill


def shows_bug(lab: Lab, fault: bool) -> bool:
    """The third server joins, and is killed either at that call or after it has joined."""
    first = Ovsdb(lab, "s1")
    first.start()
    Ovsdb(lab, "s2", first).start()
    third = Ovsdb(lab, "s3", first)
    if fault:
        # The second sync of the folder follows the rename of the snapshot.
        strace = f"strace -D -f -o /dev/null -P {lab.folder}/s3 --inject=fsync:signal=KILL:when=2"
        lab.start(f"{strace} {third.command}").wait(30)
    else:
        kill(third.start())
    return not third.restarts() and "server does not belong to cluster" in lab.log()


confirm(shows_bug)
