//! The buffers, the timeouts and the options of virtual sockets, compared with those of Linux.
//!
//! A real socket connects only to loopback sockets that its test has bound.

use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddr, SocketAddrV4, TcpListener, TcpStream, UdpSocket};
use std::os::fd::{AsRawFd, OwnedFd};
use std::thread::sleep;
use std::time::{Duration, Instant};

use nix::Result;
use nix::errno::Errno;
use nix::libc::*;
use nix::sys::socket::{self as sys, AddressFamily, SockFlag, SockType, SockaddrStorage};
use seedbed_supervisor::Rules;

use crate::common::guest;
use crate::datagrams::{call, get, set};
use crate::machines::{ADDRESSES, CLIENT, SERVER, is_server, with_machines};

fn set_bytes(socket: &impl AsRawFd, level: i32, name: i32, value: &[u8]) -> Result<()> {
    let arguments = [level as usize, name as usize, value.as_ptr() as usize, value.len()];
    call(SYS_setsockopt, socket, arguments).map(drop)
}

fn socket(family: AddressFamily, kind: SockType) -> OwnedFd {
    sys::socket(family, kind, SockFlag::SOCK_CLOEXEC, None).unwrap()
}

fn connect(socket: &OwnedFd, to: SocketAddr) -> Result<()> {
    sys::connect(socket.as_raw_fd(), &SockaddrStorage::from(to))
}

/// Runs `main` on virtual sockets, and returns the lines that it prints.
fn simulate(rules: Rules, main: fn()) -> Vec<String> {
    let (mut launch, mut printed) = (guest(main), Vec::new());
    launch.rules = rules;
    with_machines(&launch, 1, |network| {
        network.finish(SERVER);
        printed = std::mem::take(&mut network.machines[SERVER].stdout);
    });
    printed
}

/// Runs `main` on virtual sockets, and on real ones.
fn compare(main: fn()) {
    simulate(Rules::V6, main);
    main();
}

fn has_ipv6() -> bool {
    UdpSocket::bind("[::1]:0").is_ok()
}

/// Each kind of socket with each level and name of an option, also of unknown ones.
fn all_options() -> Vec<(AddressFamily, SockType, i32, i32)> {
    let mut all = Vec::new();
    for family in [AddressFamily::Inet, AddressFamily::Inet6] {
        for kind in [SockType::Stream, SockType::Datagram] {
            for level in [SOL_SOCKET, SOL_IP, SOL_IPV6, SOL_TCP, SOL_UDP, 999] {
                all.extend((0..=110).chain([999]).map(|name| (family, kind, level, name)));
            }
        }
    }
    all
}

/// The default of an option, and what it reads as after each of some values is set.
fn behaviour((family, kind, level, name): (AddressFamily, SockType, i32, i32)) -> Vec<String> {
    let read = |socket: &OwnedFd| format!("{:?}", get(socket, level, name));
    let after = |value| {
        let socket = socket(family, kind);
        set(&socket, level, name, value)
            .map_or_else(|error| format!("{error:?}"), |()| read(&socket))
    };
    let default = read(&socket(family, kind));
    [default].into_iter().chain([0, 1, 2, 3000, -1, -2].map(after)).collect()
}

/// Whether the host's settings, its version or its user decide how an option behaves.
fn depends_on_host(level: i32, name: i32) -> bool {
    matches!(
        (level, name),
        (SOL_SOCKET, SO_SNDBUF | SO_RCVBUF | SO_DEBUG | SO_PRIORITY | SO_BUSY_POLL | SO_MARK)
            | (SOL_SOCKET, SO_COOKIE)
            | (SOL_TCP, TCP_CONGESTION | TCP_INFO | TCP_FASTOPEN_CONNECT | TCP_SYNCNT)
            | (SOL_IP, IP_MULTICAST_ALL)
    )
}

#[test]
fn each_option_behaves_as_on_linux_or_is_refused() {
    let printed = simulate(Rules::V6, || {
        for (index, option @ (family, kind, level, name)) in all_options().into_iter().enumerate() {
            let socket = socket(family, kind);
            let is_known = get(&socket, level, name).is_ok();
            if is_known || set(&socket, level, name, 1) != Err(Errno::ENOPROTOOPT) {
                println!("option {index} {}", behaviour(option).join(" "));
            }
        }
    });
    let (options, has_ipv6) = (all_options(), has_ipv6());
    let (mut differences, mut compared) = (Vec::new(), 0);
    for line in printed.iter().filter_map(|line| line.strip_prefix("option ")) {
        let (index, simulated) = line.split_once(' ').unwrap();
        let option @ (family, _, level, name) = options[index.parse::<usize>().unwrap()];
        if depends_on_host(level, name) || family == AddressFamily::Inet6 && !has_ipv6 {
            continue;
        }
        let real = behaviour(option);
        let agrees = |(own, real): (&str, &String)| own == real || own == "ENOPROTOOPT";
        if !simulated.split(' ').zip(&real).all(agrees) {
            differences.push(format!("{option:?}: {simulated}, but on Linux {}", real.join(" ")));
        }
        compared += 1;
    }
    assert!(differences.is_empty() && compared > 100, "{compared}: {differences:#?}");
}

#[test]
fn an_option_whose_effect_is_missing_is_refused() {
    simulate(Rules::V6, || {
        let tcp = socket(AddressFamily::Inet6, SockType::Stream);
        let udp = socket(AddressFamily::Inet, SockType::Datagram);
        for (socket, level, name) in [
            (&tcp, SOL_SOCKET, SO_RCVLOWAT),
            (&tcp, SOL_SOCKET, SO_PEEK_OFF),
            (&tcp, SOL_SOCKET, SO_BINDTODEVICE),
            (&tcp, SOL_TCP, TCP_DEFER_ACCEPT),
            (&tcp, SOL_TCP, TCP_NOTSENT_LOWAT),
            (&tcp, SOL_TCP, TCP_MAXSEG),
            (&tcp, SOL_IPV6, IPV6_FREEBIND),
            (&udp, SOL_SOCKET, SO_TIMESTAMP),
            (&udp, SOL_IP, IP_RECVERR),
            (&udp, SOL_IP, IP_ADD_MEMBERSHIP),
            (&udp, SOL_UDP, UDP_CORK),
        ] {
            assert_eq!(set(socket, level, name, 200), Err(Errno::ENOPROTOOPT), "{level} {name}");
        }
        let udp = UdpSocket::from(udp);
        udp.connect("127.0.0.1:9").unwrap();
        let more = nix::sys::socket::MsgFlags::from_bits_retain(MSG_MORE);
        assert_eq!(nix::sys::socket::send(udp.as_raw_fd(), b"a", more), Err(Errno::EOPNOTSUPP));
        for (may_broadcast, error) in [(false, EACCES), (true, ENETUNREACH)] {
            udp.set_broadcast(may_broadcast).unwrap();
            for to in ["255.255.255.255:9", "127.255.255.255:9"] {
                assert_eq!(udp.send_to(b"a", to).unwrap_err().raw_os_error(), Some(error));
            }
        }
    });
}

#[test]
fn unknown_and_untimely_options_fail_as_on_linux() {
    compare(|| {
        let tcp = socket(AddressFamily::Inet, SockType::Stream);
        for level in [SOL_SOCKET, SOL_IP, SOL_TCP, SOL_UDP, SOL_IPV6, 999] {
            assert_eq!(set(&tcp, level, 999, 1), Err(Errno::ENOPROTOOPT));
            let is_own = [SOL_SOCKET, SOL_IP, SOL_TCP].contains(&level);
            let error = if is_own { Errno::ENOPROTOOPT } else { Errno::EOPNOTSUPP };
            assert_eq!(get(&tcp, level, 999), Err(error));
        }
        let timeout = |time: [i64; 2]| time.map(i64::to_le_bytes).concat();
        let too_long = timeout([0, 1_000_000]);
        assert_eq!(set_bytes(&tcp, SOL_SOCKET, SO_RCVTIMEO, &too_long), Err(Errno::EDOM));
        assert_eq!(set_bytes(&tcp, SOL_TCP, TCP_NODELAY, &[1]), Err(Errno::EINVAL));
        for (name, least) in [(SO_SNDBUF, 4608), (SO_RCVBUF, 2304)] {
            for (wanted, size) in [(0, least), (50_000, 100_000)] {
                set(&tcp, SOL_SOCKET, name, wanted).unwrap();
                assert_eq!(get(&tcp, SOL_SOCKET, name), Ok(size));
            }
        }
        if let Ok(bound) = UdpSocket::bind("[::1]:0") {
            assert_eq!(set(&bound, SOL_IPV6, IPV6_V6ONLY, 1), Err(Errno::EINVAL));
            let unbound = socket(AddressFamily::Inet6, SockType::Datagram);
            set(&unbound, SOL_IPV6, IPV6_V6ONLY, 1).unwrap();
            let mapped: SocketAddr = "[::ffff:127.0.0.1]:0".parse().unwrap();
            let result = sys::bind(unbound.as_raw_fd(), &SockaddrStorage::from(mapped));
            assert_eq!(result, Err(Errno::EINVAL));
        }
    });
}

/// The number of bytes that `stream` takes although its peer reads nothing.
fn capacity(mut stream: &TcpStream) -> usize {
    stream.set_write_timeout(Some(Duration::from_millis(100))).unwrap();
    std::iter::from_fn(|| stream.write(&[1; 60_000]).ok()).sum()
}

#[test]
fn the_loopback_buffers_megabytes_unless_the_program_chooses_less() {
    compare(|| {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let connect = || TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let sent = capacity(&connect());
        assert!((2_000_000..5_000_000).contains(&sent), "{sent}");
        let mut received = Vec::new();
        listener.accept().unwrap().0.read_to_end(&mut received).unwrap();
        assert_eq!(received.len(), sent);

        let small = connect();
        set(&small, SOL_SOCKET, SO_SNDBUF, 65_536).unwrap();
        let sent = capacity(&small);
        assert!((131_072..400_000).contains(&sent), "{sent}");
    });
}

#[test]
fn a_send_buffer_to_another_machine_grows_only_while_it_is_filled() {
    let mut launch = guest(|| {
        let service = SocketAddrV4::new(ADDRESSES[SERVER], 80);
        if is_server() {
            let (mut stream, _) = TcpListener::bind(service).unwrap().accept().unwrap();
            std::io::copy(&mut stream, &mut std::io::sink()).unwrap();
            return;
        }
        sleep(Duration::from_secs(1));
        let mut stream = TcpStream::connect(service).unwrap();
        for _ in 0..50 {
            stream.write_all(&[1; 10_000]).unwrap();
            sleep(Duration::from_secs(1));
        }
        assert_eq!(get(&stream, SOL_SOCKET, SO_SNDBUF), Ok(87_040));
        stream.write_all(&vec![1; 8 << 20]).unwrap();
        assert_eq!(get(&stream, SOL_SOCKET, SO_SNDBUF), Ok(4 << 20));
    });
    launch.rules = Rules::V6;
    with_machines(&launch, 2, |network| network.finish(CLIENT));
}

/// How many datagrams of `length` bytes a socket with the usual buffer keeps.
fn datagrams_kept(length: usize) -> usize {
    let [sender, receiver] = [(); 2].map(|()| UdpSocket::bind("127.0.0.1:0").unwrap());
    set(&receiver, SOL_SOCKET, SO_RCVBUF, 212_992 / 2).unwrap();
    receiver.set_read_timeout(Some(Duration::from_millis(50))).unwrap();
    for _ in 0..300 {
        sender.send_to(&vec![0; length], receiver.local_addr().unwrap()).unwrap();
    }
    std::iter::from_fn(|| receiver.recv(&mut [0]).ok()).count()
}

#[test]
fn datagrams_have_the_sizes_and_the_buffer_of_linux() {
    compare(|| {
        // Versions of Linux differ a little in their overhead.
        for (length, count) in [(1, 220..280), (1_000, 90..95), (4_000, 24..28), (30_000, 6..8)] {
            let kept = datagrams_kept(length);
            assert!(count.contains(&kept), "{kept} datagrams of {length} bytes");
        }
        for (address, most) in [("127.0.0.1:0", 65_507), ("[::1]:0", 65_527)] {
            let Ok(socket) = UdpSocket::bind(address) else { continue };
            socket.connect(socket.local_addr().unwrap()).unwrap();
            let error = socket.send(&vec![0; most + 1]).unwrap_err();
            assert_eq!(error.raw_os_error(), Some(EMSGSIZE));
            socket.send(&vec![0; most]).unwrap();
            assert_eq!(socket.recv(&mut [0; 70_000]).unwrap(), most);
        }
        let tcp = socket(AddressFamily::Inet, SockType::Stream);
        assert_eq!(get(&tcp, SOL_SOCKET, SO_SNDBUF), Ok(16_384));
    });
}

#[test]
fn a_cork_holds_bytes_back_until_it_is_pulled_or_its_time_is_over() {
    simulate(Rules::V6, || {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let mut server = listener.accept().unwrap().0;
        server.set_nonblocking(true).unwrap();
        let mut arrived = || server.read(&mut [0; 9]).map_err(|error| error.kind());
        let ends: [fn(&TcpStream); 4] = [
            |client| set(client, SOL_TCP, TCP_CORK, 0).unwrap(),
            |client| client.set_nodelay(true).unwrap(),
            |_| sleep(Duration::from_millis(150)),
            |client| client.shutdown(std::net::Shutdown::Write).unwrap(),
        ];
        for end in ends {
            set(&client, SOL_TCP, TCP_CORK, 1).unwrap();
            client.write_all(b"a").unwrap();
            sleep(Duration::from_millis(100));
            client.write_all(b"b").unwrap();
            assert_eq!(arrived(), Err(ErrorKind::WouldBlock));
            end(&client);
            assert_eq!(arrived(), Ok(2));
        }
    });
}

/// The result of a `connect` with this `TCP_SYNCNT`, and the whole seconds that it takes. The
/// listener drops all SYNs for `full` seconds.
fn handshake(retries: Option<i32>, full: Option<f64>) -> (Result<()>, u64) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    sys::listen(&listener, sys::Backlog::new(0).unwrap()).unwrap();
    let address = listener.local_addr().unwrap();
    let _first = TcpStream::connect(address).unwrap();
    sleep(Duration::from_millis(50));
    let client = socket(AddressFamily::Inet, SockType::Stream);
    retries.into_iter().for_each(|count| set(&client, SOL_TCP, TCP_SYNCNT, count).unwrap());
    std::thread::scope(|scope| {
        if let Some(seconds) = full {
            let listener = &listener;
            scope.spawn(move || {
                sleep(Duration::from_secs_f64(seconds));
                listener.accept().unwrap();
            });
        }
        let began = Instant::now();
        (connect(&client, address), began.elapsed().as_secs())
    })
}

/// The times are simulated, and are those of Linux 6.5 and later.
#[test]
fn a_syn_is_repeated_each_second_at_first() {
    simulate(Rules::V6, || {
        for second in [1, 2, 3, 4, 5, 7, 11, 19, 35, 67] {
            assert_eq!(handshake(None, Some(second as f64 - 0.5)), (Ok(()), second));
        }
        assert_eq!(handshake(None, Some(5.5)), (Ok(()), 7));
        for (retries, seconds) in [(Some(1), 3), (Some(2), 7), (Some(3), 19), (None, 131)] {
            assert_eq!(handshake(retries, None), (Err(Errno::ETIMEDOUT), seconds));
        }
    });
}

#[test]
fn earlier_rules_keep_their_sockets() {
    simulate(Rules::V5, || {
        assert_eq!(handshake(None, Some(3.5)), (Ok(()), 7));
        assert_eq!(handshake(Some(1), None), (Err(Errno::ETIMEDOUT), 127));
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        assert_eq!(set(&listener, SOL_SOCKET, 999, 1), Ok(()));
        assert_eq!(
            capacity(&TcpStream::connect(listener.local_addr().unwrap()).unwrap()),
            256 << 10
        );
        assert_eq!(datagrams_kept(1_000), 141);
    });
}
