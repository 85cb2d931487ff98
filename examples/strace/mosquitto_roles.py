"""Confirms mosquitto-roles.toml: strace kills the broker as it writes its users and roles."""

from glob import glob

from native import Lab, confirm, free_port, kill, mqtt, mqtt_string, wait_until

COMMAND = "mosquitto -c mosquitto.conf"
PUBLISH, ACCEPTED = 0x30, b"\x20\x02\0\0"
CREATE_ROLE = b'{"commands": [{"command": "createRole", "rolename": "new"}]}'


def shows_bug(lab: Lab, fault: bool) -> bool:
    """A role is created, and the broker is killed while or after it saves it."""
    port = free_port()
    (plugin,) = glob("/usr/lib/*/mosquitto_dynamic_security.so")
    (lab.folder / "mosquitto.conf").write_text(
        f"listener {port} 127.0.0.1\nuser root\n"
        f"plugin {plugin}\nplugin_opt_config_file users.json\n"
    )
    lab.run("mosquitto_ctrl dynsec init users.json admin secret")
    broker = lab.start(COMMAND)
    wait_until(lambda: mqtt(port) == ACCEPTED)
    if fault:
        lab.inject(broker, "users.json", "write:signal=KILL")
    mqtt(port, (PUBLISH, mqtt_string("$CONTROL/dynamic-security/v1") + CREATE_ROLE))
    kill(broker)
    print("  the file has", (lab.folder / "users.json").stat().st_size, "bytes")
    lab.start(COMMAND)
    wait_until(lambda: mqtt(port))
    is_accepted = mqtt(port) == ACCEPTED
    print("  the administrator is", "accepted" if is_accepted else "refused")
    return not is_accepted


confirm(shows_bug)
