"""Facts about Linux that servers rely on. Usage: list | NAME

`list` prints the names of the facts. With a name, it prints `holds`, or raises an exception.
"""

import ctypes
import errno
import fcntl
import mmap
import os
import select
import signal
import socket
import struct
import sys
import tempfile
import threading
import time
from collections.abc import Callable

LIBC = ctypes.CDLL(None, use_errno=True)
FACTS: dict[str, Callable[[], None]] = {}


def fact(check: Callable[[], None]) -> None:
    FACTS[check.__name__] = check


def spawn(work: Callable[[], object]) -> int:
    """Starts a child process that does `work` and exits."""
    child = os.fork()
    if child == 0:
        work()
        os._exit(0)
    return child


def error_of(work: Callable[[], object]) -> int | None:
    try:
        work()
    except OSError as error:
        return error.errno
    return None


def connection(host: str = "127.0.0.1") -> tuple[socket.socket, socket.socket]:
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    listener = socket.create_server((host, 0), family=family)
    return socket.create_connection(listener.getsockname()[:2]), listener.accept()[0]


def udp_socket(port: int = 0) -> socket.socket:
    bound = socket.socket(type=socket.SOCK_DGRAM)
    bound.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    bound.bind(("127.0.0.1", port))
    return bound


def text_of(path: str) -> str:
    with open(path) as file:
        return file.read()


@fact
def the_second_waiter_for_a_child_gets_echild() -> None:
    child = spawn(lambda: time.sleep(0.05))
    errors: list[int | None] = []

    def reap() -> None:
        errors.append(error_of(lambda: os.waitpid(child, 0)))

    thread = threading.Thread(target=reap)
    thread.start()
    reap()
    thread.join()
    assert set(errors) == {None, errno.ECHILD}


@fact
def the_next_owner_of_a_robust_mutex_learns_that_the_last_has_died() -> None:
    mutex = (ctypes.c_char * 64).from_buffer(mmap.mmap(-1, 4096))
    attributes = ctypes.create_string_buffer(16)
    LIBC.pthread_mutexattr_init(attributes)
    LIBC.pthread_mutexattr_setpshared(attributes, 1)
    LIBC.pthread_mutexattr_setrobust(attributes, 1)
    LIBC.pthread_mutex_init(mutex, attributes)
    os.waitpid(spawn(lambda: LIBC.pthread_mutex_lock(mutex)), 0)
    assert LIBC.pthread_mutex_lock(mutex) == errno.EOWNERDEAD


@fact
def a_worker_can_die_with_its_parent() -> None:
    set_parent_death_signal = 1
    reader, writer = os.pipe()

    def worker() -> None:
        LIBC.prctl(set_parent_death_signal, signal.SIGKILL)
        time.sleep(9)
        os.write(writer, b"alive")

    def parent() -> None:
        spawn(worker)
        time.sleep(0.5)

    spawn(parent)
    os.close(writer)
    assert os.read(reader, 5) == b""


@fact
def a_blocking_send_to_a_unix_socket_sends_all() -> None:
    sender, receiver = socket.socketpair()

    def drain() -> None:
        while receiver.recv(4096):
            pass

    threading.Thread(target=drain, daemon=True).start()
    assert sender.send(bytes(1 << 20)) == 1 << 20


@fact
def a_timeout_ends_a_blocked_write_to_a_unix_socket() -> None:
    sender, _receiver = socket.socketpair()
    sender.setsockopt(socket.SOL_SOCKET, socket.SO_SNDTIMEO, struct.pack("ll", 0, 50_000))
    while not (error := error_of(lambda: os.write(sender.fileno(), bytes(4096)))):
        pass
    assert error == errno.EAGAIN


@fact
def a_socket_stays_in_its_epoll_if_it_connects_again() -> None:
    listener, client, poller = socket.socket(), socket.socket(), select.epoll()
    listener.bind(("127.0.0.1", 0))
    client.setblocking(False)
    poller.register(client, select.EPOLLOUT)
    for _ in range(4):
        client.connect_ex(listener.getsockname())
        time.sleep(0.01)
        listener.listen()
    assert client.send(b"x") == 1 and len(poller.poll(1)) == 1


@fact
def each_arrival_is_an_edge() -> None:
    (sender, receiver), poller = connection(), select.epoll()
    sender.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    poller.register(receiver, select.EPOLLIN | select.EPOLLET)
    for _ in range(40):
        assert sender.send(b"x") == 1 and len(poller.poll(1)) == 1


@fact
def a_connected_udp_socket_is_preferred() -> None:
    unconnected = udp_socket()
    connected = udp_socket(unconnected.getsockname()[1])
    connected.settimeout(1)
    for _ in range(8):
        sender = udp_socket()
        connected.connect(sender.getsockname())
        sender.sendto(b"x", unconnected.getsockname())
        assert connected.recv(9) == b"x"


@fact
def a_datagram_comes_with_its_packet_info() -> None:
    ip_pktinfo = 8
    receiver = udp_socket()
    receiver.setsockopt(socket.IPPROTO_IP, ip_pktinfo, 1)
    receiver.sendto(b"x", receiver.getsockname())
    [(_, kind, info)] = receiver.recvmsg(9, 99)[1]
    assert kind == ip_pktinfo and socket.inet_ntoa(info[8:]) == "127.0.0.1"


@fact
def tcp_info_has_the_state() -> None:
    established = b"\x01"
    client, _server = connection()
    assert client.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1) == established


@fact
def anybody_may_read_the_state_of_the_clock() -> None:
    assert LIBC.ntp_adjtime(ctypes.create_string_buffer(256)) >= 0


@fact
def capget_takes_the_own_id() -> None:
    header = (ctypes.c_int * 2)(0x20080522, os.getpid())
    assert LIBC.capget(header, ctypes.create_string_buffer(24)) == 0


@fact
def setsid_makes_a_session() -> None:
    def lead() -> None:
        os.setsid()
        os._exit(os.getsid(0) != os.getpid())

    # The first session has the id 0 on a host whose first process has never called `setsid`.
    session = os.getsid(0)
    assert os.waitpid(spawn(lead), 0)[1] == 0 and os.getsid(0) == session


@fact
def a_program_may_have_hundreds_of_processes() -> None:
    reader, writer = os.pipe()
    children = [spawn(lambda: os.read(reader, 1)) for _ in range(300)]
    os.write(writer, bytes(len(children)))
    assert all(os.waitpid(child, 0)[1] == 0 for child in children)


@fact
def a_pidfd_is_readable_when_its_process_has_ended() -> None:
    child = spawn(lambda: time.sleep(60))
    pidfd = os.pidfd_open(child)
    assert not select.select([pidfd], [], [], 0.05)[0]
    signal.pidfd_send_signal(pidfd, signal.SIGTERM)
    assert select.select([pidfd], [], [], 9)[0]
    result = os.waitid(os.P_PIDFD, pidfd, os.WEXITED)
    assert result and (result.si_pid, result.si_status) == (child, signal.SIGTERM)


@fact
def sendfile_and_splice_reach_a_socket() -> None:
    (sender, receiver), (reader, writer) = connection(), os.pipe()
    with tempfile.TemporaryFile(buffering=0) as file:
        file.write(b"0123456789")
        assert os.sendfile(sender.fileno(), file.fileno(), 2, 5) == 5
    assert os.splice(receiver.fileno(), writer, 99) == 5
    assert os.splice(reader, receiver.fileno(), 99) == 5
    assert sender.recv(99) == b"23456"


@fact
def ipv6_works_beside_ipv4() -> None:
    client, server = connection("::1")
    assert client.send(b"x") == 1 and server.recv(9) == b"x"
    assert server.getpeername() == client.getsockname()


@fact
def the_first_device_is_the_loopback() -> None:
    assert socket.if_nameindex()[0] == (1, "lo")


@fact
def unix_sockets_may_be_abstract_or_in_tmp() -> None:
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:
        for name in (f"\0{folder}", f"{folder}/socket"):
            listener, client = socket.socket(socket.AF_UNIX), socket.socket(socket.AF_UNIX)
            listener.bind(name)
            listener.listen()
            client.connect(name)
            assert os.fsdecode(client.getpeername()) == name


@fact
def a_path_can_be_walked_from_the_root() -> None:
    folder = os.open("/", os.O_RDONLY)
    for name in os.getcwd().split("/")[1:]:
        assert name in os.listdir(folder)
        folder = os.open(name, os.O_RDONLY | os.O_NOFOLLOW, dir_fd=folder)
    assert os.path.samestat(os.fstat(folder), os.stat("."))


@fact
def proc_and_sys_describe_the_machine_and_the_process() -> None:
    assert "processor" in text_of("/proc/cpuinfo") and "MemTotal:" in text_of("/proc/meminfo")
    assert text_of("/sys/devices/system/cpu/online").startswith("0")
    assert text_of("/proc/self/stat").split()[0] == str(os.getpid())
    assert "1" in os.listdir(f"/proc/{os.getpid()}/fd")
    assert os.path.samefile(os.readlink("/proc/self/exe"), sys.executable)


@fact
def a_file_has_the_time_of_its_last_write() -> None:
    with open("stamp", "wb", buffering=0) as file:
        created = os.stat("stamp").st_mtime
        assert abs(created - time.time()) < 60
        time.sleep(0.05)
        file.write(b"x")
    assert os.stat("stamp").st_mtime > created


@fact
def a_process_may_own_a_socket() -> None:
    """nginx does this for the channel to each worker."""
    channel, _ = socket.socketpair()
    fcntl.fcntl(channel, fcntl.F_SETOWN, os.getpid())


@fact
def a_semaphore_of_system_v_wakes_its_waiter() -> None:
    private, remove = 0, 0
    semaphore = LIBC.semget(private, 1, 0o600)

    def add(count: int) -> None:
        assert LIBC.semop(semaphore, struct.pack("Hhh", 0, count, 0), 1) == 0

    timer = threading.Timer(0.05, add, [1])
    timer.start()
    add(-1)
    timer.join()
    assert LIBC.semctl(semaphore, 0, remove) == 0


@fact
def a_subreaper_adopts_living_and_dead_orphans() -> None:
    set_child_subreaper, own = 36, os.getpid()
    assert LIBC.prctl(set_child_subreaper, 1, 0, 0, 0) == 0

    def outlive_parent() -> None:
        while os.getppid() not in (own, 1):
            time.sleep(0.01)
        os._exit(2)

    def leave_orphans() -> None:
        os.waitid(os.P_PID, spawn(lambda: os._exit(1)), os.WEXITED | os.WNOWAIT)
        spawn(outlive_parent)

    spawn(leave_orphans)
    assert sorted(os.WEXITSTATUS(os.wait()[1]) for _ in range(3)) == [0, 1, 2]


@fact
def a_lock_names_its_owner() -> None:
    def is_owned_by_parent() -> bool:
        query = struct.pack("hhqqi4x", fcntl.F_WRLCK, 0, 0, 0, 0)
        owner: int = struct.unpack("hhqqi4x", fcntl.fcntl(file, fcntl.F_GETLK, query))[4]
        return owner == os.getppid()

    with open("lock", "wb") as file:
        fcntl.lockf(file, fcntl.LOCK_EX)
        assert os.waitpid(spawn(lambda: os._exit(not is_owned_by_parent())), 0)[1] == 0


@fact
def a_duplicate_sends_after_a_refused_connect() -> None:
    listener, client = socket.socket(), socket.socket()
    listener.bind(("127.0.0.1", 0))
    duplicate = client.dup()
    assert client.connect_ex(listener.getsockname()) == errno.ECONNREFUSED
    listener.listen()
    client.connect(listener.getsockname())
    client.close()
    duplicate.sendall(b"x")
    assert listener.accept()[0].recv(1) == b"x"


if sys.argv[1] == "list":
    print(*FACTS, sep="\n")
else:
    FACTS[sys.argv[1]]()
    print("holds")
