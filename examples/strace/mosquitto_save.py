"""Confirms mosquitto-save.toml: strace fails the writes of one save with ENOSPC."""

from native import Lab, confirm, free_port, mqtt, mqtt_string, wait_until

COMMAND = "mosquitto -c mosquitto.conf"
PUBLISH_RETAINED, SUBSCRIBE = 0x31, 0x82


def shows_bug(lab: Lab, fault: bool) -> bool:
    """The broker is stopped cleanly twice, the second time with a full disk."""
    port = free_port()
    settings = f"listener {port} 127.0.0.1\nallow_anonymous true\nuser root\npersistence true\n"
    (lab.folder / "mosquitto.conf").write_text(settings)
    for is_first in (True, False):
        broker = lab.start(COMMAND)
        wait_until(lambda: mqtt(port))
        if is_first:
            mqtt(port, (PUBLISH_RETAINED, mqtt_string("old") + b"precious"))
        elif fault:
            lab.inject(broker, "mosquitto.db.new", "write:error=ENOSPC")
        broker.terminate()
        status, size = broker.wait(30), (lab.folder / "mosquitto.db").stat().st_size
        print(f"  the broker exits with status {status}, and its database has {size} bytes")
    print("  it has logged an error:", "Error" in lab.log())
    lab.start(COMMAND)
    wait_until(lambda: mqtt(port))
    is_kept = b"precious" in mqtt(port, (SUBSCRIBE, b"\0\1" + mqtt_string("old") + b"\0"))
    print("  the old message is", "kept" if is_kept else "lost")
    return not is_kept


confirm(shows_bug)
