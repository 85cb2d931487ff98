"""Confirms etcd-single.toml: strace kills a member right after it has renamed `wal.tmp`."""

import time

from native import Lab, confirm, free_port


def shows_bug(lab: Lab, fault: bool) -> bool:
    """The member has 15 seconds to become the leader."""
    client, peer = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
    command = f"""etcd --data-dir data --listen-client-urls {client}
        --advertise-client-urls {client} --listen-peer-urls {peer}
        --initial-advertise-peer-urls {peer} --initial-cluster default={peer}"""
    if fault:
        # The sync of this folder follows the rename.
        target = f"-P {lab.folder}/data/member --inject=fsync:signal=KILL"
        lab.start(f"strace -f -o /dev/null {target} {command}").wait(30)
    member = lab.start(command)
    time.sleep(15)
    is_leader = "became leader" in lab.log()
    print(f"  it runs: {member.poll() is None}; it has become the leader: {is_leader}")
    return member.poll() is None and not is_leader


confirm(shows_bug)
