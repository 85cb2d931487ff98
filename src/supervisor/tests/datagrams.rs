//! `sendmmsg`, `recvmmsg`, and the control messages and options of UDP.
//!
//! Most tests make the same assertions on Linux's loopback device and on virtual sockets. They send
//! only to sockets that they have bound themselves.

use std::hash::{BuildHasher, RandomState};
use std::io::{Read, Write};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::os::fd::AsRawFd;
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use nix::Result;
use nix::errno::Errno;
use nix::libc::{self, *};
use nix::sys::socket::{SockaddrLike, SockaddrStorage};
use seedbed_supervisor::Rules;
use seedbed_supervisor::network::{IpHeader, ipv6_of};

use crate::common::guest;
use crate::machines::{ADDRESSES, CLIENT, SERVER, is_server, with_machines};

const SECOND: Duration = Duration::from_secs(1);
const LOOPBACK: &str = "127.0.0.1:0";

/// The level, the type and the data of a control message.
type Control = (i32, i32, Vec<u8>);

fn int(level: i32, kind: i32, value: i32) -> Control {
    (level, kind, value.to_le_bytes().into())
}

fn segments(size: u16) -> Control {
    (SOL_UDP, UDP_SEGMENT, size.to_le_bytes().into())
}

fn packet_info(address: impl Into<IpAddr>, device: i32) -> Control {
    let device = device.to_le_bytes();
    match address.into() {
        IpAddr::V4(ip) => (SOL_IP, IP_PKTINFO, [device, ip.octets(), ip.octets()].concat()),
        IpAddr::V6(ip) => (SOL_IPV6, IPV6_PKTINFO, [&ip.octets()[..], &device].concat()),
    }
}

fn encoded(messages: &[Control]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for (level, kind, data) in messages {
        bytes.extend((16 + data.len()).to_le_bytes());
        bytes.extend([&level.to_le_bytes()[..], &kind.to_le_bytes(), data].concat());
        bytes.resize(bytes.len().next_multiple_of(8), 0);
    }
    bytes
}

#[expect(unsafe_code, reason = "no wrapper passes malformed arguments")]
pub fn call(number: i64, socket: &impl AsRawFd, [a, b, c, d]: [usize; 4]) -> Result<usize> {
    // SAFETY: Each caller passes the addresses of live buffers, together with their lengths.
    Ok(Errno::result(unsafe { libc::syscall(number, socket.as_raw_fd(), a, b, c, d) })? as usize)
}

pub fn set(socket: &impl AsRawFd, level: i32, name: i32, value: i32) -> Result<()> {
    let arguments = [level as usize, name as usize, &raw const value as usize, 4];
    call(SYS_setsockopt, socket, arguments).map(drop)
}

pub fn get(socket: &impl AsRawFd, level: i32, name: i32) -> Result<i32> {
    let (mut value, mut length) = (0, 4);
    let arguments = [level as _, name as _, &raw mut value as _, &raw mut length as _];
    call(SYS_getsockopt, socket, arguments).map(|_| value)
}

/// The buffers and the results of an `mmsghdr`.
#[derive(Clone, Debug, Default, PartialEq)]
struct Message {
    bytes: Vec<u8>,
    control: Vec<u8>,
    to: Option<SockaddrStorage>,
    flags: i32,
    length: usize,
}

fn message(bytes: &[u8], control: &[Control]) -> Message {
    Message { bytes: bytes.into(), control: encoded(control), ..Message::default() }
}

/// `count` messages with room for this many `bytes`, and for `control` bytes of control messages.
fn room(count: usize, bytes: usize, control: usize) -> Vec<Message> {
    vec![Message { bytes: vec![0; bytes], control: vec![0; control], ..Message::default() }; count]
}

/// Makes the call `number`, and returns the messages that it has transferred.
fn batch(
    number: i64,
    socket: &impl AsRawFd,
    mut messages: Vec<Message>,
    flags: i32,
    timeout: Option<&mut [i64; 2]>,
) -> Result<Vec<Message>> {
    let buffer = |bytes: &mut Vec<u8>| [bytes.as_mut_ptr() as usize, bytes.len()];
    let vectors = Vec::from_iter(messages.iter_mut().map(|it| buffer(&mut it.bytes)));
    let mut headers = Vec::from_iter(messages.iter_mut().zip(&vectors).map(|(it, vector)| {
        let name = it.to.as_ref().map_or([0; 2], |to| [to.as_ptr() as usize, to.len() as usize]);
        [name, [vector.as_ptr() as usize, 1], buffer(&mut it.control), [0; 2]]
    }));
    let timeout = timeout.map_or(0, |it| it.as_mut_ptr() as usize);
    let arguments = [headers.as_mut_ptr() as usize, headers.len(), flags as usize, timeout];
    messages.truncate(call(number, socket, arguments)?);
    for (message, [_, _, [_, control], [flags, length]]) in messages.iter_mut().zip(headers) {
        message.bytes.truncate(length);
        message.control.truncate(control);
        (message.flags, message.length) = (flags as i32, length);
    }
    Ok(messages)
}

fn lengths(messages: Vec<Message>) -> Vec<usize> {
    messages.iter().map(|message| message.length).collect()
}

fn send(socket: &impl AsRawFd, messages: &[Message]) -> Result<Vec<usize>> {
    batch(SYS_sendmmsg, socket, messages.into(), 0, None).map(lengths)
}

fn receive(socket: &impl AsRawFd, count: usize, flags: i32) -> Result<Vec<Message>> {
    batch(SYS_recvmmsg, socket, room(count, 2000, 200), flags, None)
}

/// A sender that is connected to a receiver. Both are bound to `address`.
fn pair(address: &str) -> [UdpSocket; 2] {
    let [sender, receiver] = [address; 2].map(|address| UdpSocket::bind(address).unwrap());
    sender.connect(receiver.local_addr().unwrap()).unwrap();
    [sender, receiver]
}

/// The control messages with which a datagram arrives that is sent with `control`.
fn relayed([sender, receiver]: &[UdpSocket; 2], control: &[Control]) -> Result<Vec<u8>> {
    send(sender, &[message(b"x", control)])?;
    Ok(receive(receiver, 1, 0)?.remove(0).control)
}

fn simulate(rules: Rules, main: fn()) {
    let mut launch = guest(main);
    launch.rules = rules;
    with_machines(&launch, 1, |network| network.finish(SERVER));
}

/// Runs `main` on virtual sockets, and on real ones unless the host lacks `address`.
fn compare(address: &str, main: fn()) {
    simulate(Rules::V5, main);
    if UdpSocket::bind(address).is_ok() {
        main();
    }
}

#[test]
fn a_batch_ends_at_its_first_error_or_wait() {
    compare(LOOPBACK, || {
        let [sender, receiver] = pair(LOOPBACK);
        let [empty, short, huge] = [0, 3, 70_000].map(|length| message(&vec![7; length], &[]));
        assert_eq!(send(&sender, &[]), Ok(vec![]));
        assert_eq!(receive(&receiver, 0, 0), Ok(vec![]));
        assert_eq!(receive(&receiver, 2, MSG_DONTWAIT), Err(Errno::EAGAIN));
        assert_eq!(send(&sender, &[huge.clone(), short.clone()]), Err(Errno::EMSGSIZE));
        assert_eq!(send(&sender, &[short.clone(), empty.clone(), huge, short]), Ok(vec![3, 0]));
        assert_eq!(receive(&receiver, 3, MSG_PEEK).map(lengths), Ok(vec![3; 3]));
        assert_eq!(receive(&receiver, 2, 0).map(lengths), Ok(vec![3, 0]));
        let addressed = Message { to: sender.local_addr().ok().map(Into::into), ..empty.clone() };
        assert_eq!(send(&receiver, &[addressed, empty.clone()]), Ok(vec![0]));
        assert_eq!(receive(&sender, 4, MSG_WAITFORONE).map(lengths), Ok(vec![0]));
        let within = |mut time| batch(SYS_recvmmsg, &receiver, room(2, 9, 0), 0, Some(&mut time));
        assert_eq!(send(&sender, &vec![empty; 1025]).unwrap().len(), 1024);
        assert_eq!(within([0, -1]), Err(Errno::EINVAL));
        assert_eq!(within([0, 0]).map(lengths), Ok(vec![0]));
        assert_eq!(call(SYS_sendmmsg, &sender, [0, 1, 0, 0]), Err(Errno::EFAULT));
        assert_eq!(receive(&std::io::pipe().unwrap().0, 1, 0), Err(Errno::ENOTSOCK));
        assert_eq!(receive(&-1, 1, 0), Err(Errno::EBADF));
    });
}

#[test]
fn each_message_is_truncated_by_itself() {
    compare(LOOPBACK, || {
        let [sender, receiver] = pair(LOOPBACK);
        set(&receiver, SOL_IP, IP_PKTINFO, 1).unwrap();
        for (flags, length) in [(0, 2), (MSG_TRUNC, 4)] {
            send(&sender, &vec![message(b"abcd", &[]); 3]).unwrap();
            let rooms = [room(1, 2, 99), room(1, 4, 20), room(1, 9, 8)].concat();
            let all = batch(SYS_recvmmsg, &receiver, rooms, flags, None).unwrap();
            let seen = Vec::from_iter(all.iter().map(|it| (it.length, it.flags, it.control.len())));
            assert_eq!(seen, [(length, MSG_TRUNC, 32), (4, MSG_CTRUNC, 20), (4, MSG_CTRUNC, 0)]);
            assert_eq!(all[0].bytes, b"ab");
        }
    });
}

#[test]
fn a_batch_on_a_stream_waits_within_a_message_or_ends_there() {
    compare(LOOPBACK, || {
        const LENGTH: usize = 1_000_000;
        let listener = TcpListener::bind(LOOPBACK).unwrap();
        set(&listener, SOL_SOCKET, SO_RCVBUF, 100_000).unwrap();
        let mut sender = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        set(&sender, SOL_SOCKET, SO_SNDBUF, 100_000).unwrap();
        let mut receiver = listener.accept().unwrap().0;
        let sent = [b"abcd", b"efgh"].map(|text| message(&text.repeat(LENGTH / 4), &[]));
        scope(|scope| {
            scope.spawn(|| assert_eq!(send(&sender, &sent), Ok(vec![LENGTH; 2])));
            let all = batch(SYS_recvmmsg, &receiver, room(2, LENGTH, 0), MSG_WAITALL, None);
            assert!(all.unwrap().iter().map(|it| &it.bytes).eq(sent.iter().map(|it| &it.bytes)));
        });
        let partial = batch(SYS_sendmmsg, &sender, sent.into(), MSG_DONTWAIT, None).unwrap();
        assert!(matches!(lengths(partial)[..], [1..LENGTH]));
        receiver.write_all(b"x").unwrap();
        receiver.shutdown(std::net::Shutdown::Write).unwrap();
        assert_eq!(receive(&sender, 3, 0).map(lengths), Ok(vec![1, 0, 0]));
        assert_eq!(sender.read(&mut [0]).unwrap(), 0);
    });
}

#[test]
fn a_datagram_of_ipv4_has_the_header_that_its_sender_chooses() {
    compare(LOOPBACK, || {
        let both @ [sender, receiver] = &pair(LOOPBACK);
        set(receiver, SOL_IP, IP_RECVTTL, 1).unwrap();
        set(receiver, SOL_IP, IP_RECVTOS, 1).unwrap();
        set(sender, SOL_IP, IP_TTL, 9).unwrap();
        set(sender, SOL_IP, IP_TOS, 0x121).unwrap();
        let header = |hops, class| [int(SOL_IP, IP_TTL, hops), (SOL_IP, IP_TOS, vec![class])];
        assert_eq!(relayed(both, &header(5, 3)), Ok(encoded(&header(5, 3))));
        assert_eq!(relayed(both, &[int(SOL_IP, IP_TOS, 2)]), Ok(encoded(&header(9, 2))));
        assert_eq!(relayed(both, &[int(SOL_IPV6, IPV6_TCLASS, 2)]), Ok(encoded(&header(9, 0x21))));
        let source = Ipv4Addr::new(127, 0, 0, 2);
        send(sender, &[message(b"x", &[packet_info(source, 0)])]).unwrap();
        assert_eq!(receiver.recv_from(&mut [0]).unwrap().1.ip(), source);
        assert_eq!(relayed(both, &[packet_info(source, i32::MAX)]), Err(Errno::ENODEV));
        for (kind, value) in [(IP_TOS, 256), (IP_TTL, 0), (IP_PKTINFO, 0), (999, 0)] {
            assert_eq!(relayed(both, &[int(SOL_IP, kind, value)]), Err(Errno::EINVAL), "{kind}");
        }
        for byte in [0, 0xff] {
            let malformed = Message { control: vec![byte; 24], ..Message::default() };
            assert_eq!(send(sender, &[malformed]), Err(Errno::EINVAL));
        }
    });
}

#[test]
fn a_datagram_of_ipv6_has_the_header_that_its_sender_chooses() {
    compare("[::1]:0", || {
        let both @ [sender, receiver] = &pair("[::1]:0");
        for name in [IPV6_RECVPKTINFO, IPV6_RECVHOPLIMIT, IPV6_RECVTCLASS] {
            set(receiver, SOL_IPV6, name, 1).unwrap();
        }
        set(sender, SOL_IPV6, IPV6_UNICAST_HOPS, 9).unwrap();
        set(sender, SOL_IPV6, IPV6_TCLASS, 1).unwrap();
        let header = |hops, class| {
            let info = packet_info(Ipv6Addr::LOCALHOST, 1);
            [info, int(SOL_IPV6, IPV6_HOPLIMIT, hops), int(SOL_IPV6, IPV6_TCLASS, class)]
        };
        assert_eq!(relayed(both, &header(5, 2)), Ok(encoded(&header(5, 2))));
        let ignored = [int(SOL_IP, IP_TOS, 2), int(SOL_IPV6, IPV6_HOPLIMIT, -1)];
        assert_eq!(relayed(both, &ignored), Ok(encoded(&header(9, 1))));
        assert_eq!(relayed(both, &header(5, 256)), Err(Errno::EINVAL));
        let long = |control: &[Control]| send(sender, &[message(&[0; 65_489], control)]);
        set(sender, SOL_IPV6, IPV6_DONTFRAG, 1).unwrap();
        assert_eq!(long(&[]), Err(Errno::EMSGSIZE));
        assert_eq!(long(&[int(SOL_IPV6, IPV6_DONTFRAG, 0)]), Ok(vec![65_489]));
        set(sender, SOL_IPV6, IPV6_MTU_DISCOVER, IPV6_PMTUDISC_PROBE).unwrap();
        assert_eq!(long(&[int(SOL_IPV6, IPV6_DONTFRAG, 0)]), Err(Errno::EMSGSIZE));
    });
}

#[test]
fn a_dual_stack_socket_uses_the_messages_of_ipv4() {
    const MAPPED: &str = "[::ffff:127.0.0.1]:0";
    compare(MAPPED, || {
        let both @ [_, receiver] = &pair(MAPPED);
        set(receiver, SOL_IPV6, IPV6_RECVPKTINFO, 1).unwrap();
        set(receiver, SOL_IPV6, IPV6_RECVTCLASS, 1).unwrap();
        set(receiver, SOL_IP, IP_RECVTOS, 1).unwrap();
        let info = packet_info(Ipv4Addr::LOCALHOST.to_ipv6_mapped(), 1);
        let header = |class| [info.clone(), (SOL_IP, IP_TOS, vec![class])];
        assert_eq!(relayed(both, &header(2)), Ok(encoded(&header(2))));
        assert_eq!(relayed(both, &[int(SOL_IPV6, IPV6_TCLASS, 2)]), Ok(encoded(&header(0))));
        assert_eq!(relayed(both, &[packet_info(Ipv6Addr::LOCALHOST, 0)]), Err(Errno::EINVAL));
    });
}

#[test]
fn a_send_is_cut_into_segments_unless_the_receiver_takes_them_whole() {
    compare(LOOPBACK, || {
        let both @ [sender, receiver] = &pair(LOOPBACK);
        set(sender, SOL_UDP, UDP_SEGMENT, 200).unwrap();
        let sent = [&[][..], &[segments(100)], &[segments(0)]].map(|it| message(&[7; 250], it));
        assert_eq!(send(sender, &sent), Ok(vec![250; 3]));
        assert_eq!(receive(receiver, 6, 0).map(lengths), Ok(vec![200, 50, 100, 100, 50, 250]));
        assert_eq!(send(sender, &[message(&[7; 129], &[segments(1)])]), Err(Errno::EINVAL));
        assert_eq!(relayed(both, &[int(SOL_UDP, UDP_SEGMENT, 100)]), Err(Errno::EINVAL));
        set(receiver, SOL_UDP, UDP_GRO, 1).unwrap();
        assert_eq!(relayed(both, &[]), Ok(vec![]));
        set(receiver, SOL_IP, IP_RECVTOS, 1).unwrap();
        sender.send(&[7; 250]).unwrap();
        let whole = message(&[7; 250], &[int(SOL_UDP, UDP_GRO, 200), (SOL_IP, IP_TOS, vec![0])]);
        assert_eq!(receive(receiver, 1, 0), Ok(vec![Message { length: 250, ..whole }]));
    });
}

#[test]
fn options_are_checked_and_can_be_read() {
    compare(LOOPBACK, || {
        let [socket, unconnected] = &pair(LOOPBACK);
        for (level, name, highest) in
            [(SOL_UDP, UDP_SEGMENT, 65_535), (SOL_IP, IP_TTL, 255), (SOL_IP, IP_MTU_DISCOVER, 5)]
        {
            assert_eq!(set(socket, level, name, highest), Ok(()));
            assert_eq!(set(socket, level, name, highest + 1), Err(Errno::EINVAL));
            assert_eq!(get(socket, level, name), Ok(highest));
        }
        assert_eq!(get(socket, SOL_IP, IP_MTU), Ok(65_535));
        assert_eq!(get(unconnected, SOL_IP, IP_MTU), Err(Errno::ENOTCONN));
        assert_eq!(set(socket, SOL_IPV6, IPV6_TCLASS, 1), Err(Errno::ENOPROTOOPT));
        let listener = TcpListener::bind(LOOPBACK).unwrap();
        assert_eq!(set(&listener, SOL_UDP, UDP_GRO, 1), Err(Errno::ENOPROTOOPT));
    });
}

#[test]
fn a_waiting_batch_keeps_its_messages_at_a_timeout_or_an_error() {
    simulate(Rules::V5, || {
        let ([sender, receiver], began) = (pair(LOOPBACK), Instant::now());
        receiver.connect(sender.local_addr().unwrap()).unwrap();
        let within = |count, seconds| {
            let mut left = [seconds, 500_000_000];
            let all = batch(SYS_recvmmsg, &receiver, room(count, 9, 0), 0, Some(&mut left));
            (all.unwrap().len(), left[0], began.elapsed().as_secs())
        };
        scope(|scope| {
            scope.spawn(|| {
                for pause in [2, 2, 2, 2, 2, 2, 4] {
                    sleep(pause * SECOND);
                    sender.send(b"x").unwrap();
                }
                drop(sender);
                sleep(SECOND);
                receiver.send(b"x").unwrap();
            });
            assert_eq!(within(2, 10), (2, 6, 4));
            assert_eq!(within(9, 2), (2, 0, 8));
            receiver.set_read_timeout(Some(3 * SECOND)).unwrap();
            for expected in [(2, 15), (1, 17)] {
                let count = receive(&receiver, 9, 0).unwrap().len();
                assert_eq!((count, began.elapsed().as_secs()), expected);
            }
            assert_eq!(receive(&receiver, 9, 0), Err(Errno::ECONNREFUSED));
        });
    });
}

#[test]
#[expect(unsafe_code, reason = "a handler can't be installed otherwise")]
fn a_signal_ends_a_batch_with_the_messages_so_far() {
    extern "C" fn ignore(_: i32) {}
    simulate(Rules::V5, || {
        use nix::sys::{pthread, signal};
        // SAFETY: The handler does nothing.
        unsafe { signal::signal(signal::SIGUSR1, signal::SigHandler::Handler(ignore)) }.unwrap();
        let ([sender, receiver], waiter) = (pair(LOOPBACK), pthread::pthread_self());
        sender.send(b"abc").unwrap();
        std::thread::spawn(move || {
            sleep(SECOND);
            pthread::pthread_kill(waiter, signal::SIGUSR1).unwrap();
        });
        assert_eq!(receive(&receiver, 2, 0).map(lengths), Ok(vec![3]));
    });
}

#[test]
fn segments_cross_the_network_one_by_one_and_within_the_mtu() {
    let mut launch = guest(|| {
        let socket = UdpSocket::bind("[::]:80").unwrap();
        if is_server() {
            set(&socket, SOL_UDP, UDP_GRO, 1).unwrap();
            set(&socket, SOL_IP, IP_RECVTOS, 1).unwrap();
            set(&socket, SOL_IPV6, IPV6_RECVTCLASS, 1).unwrap();
            let all = receive(&socket, 5, 0).unwrap();
            assert!(all.iter().all(|it| it.control[16] == 2));
            return assert_eq!(lengths(all), [1472, 56, 1452, 1452, 96]);
        }
        set(&socket, SOL_IP, IP_MTU_DISCOVER, IP_PMTUDISC_PROBE).unwrap();
        set(&socket, SOL_IPV6, IPV6_DONTFRAG, 1).unwrap();
        let server = ADDRESSES[SERVER];
        for (ip, size) in [(server.to_ipv6_mapped(), 1472), (ipv6_of(server), 1452)] {
            let to = Some(SocketAddr::from((ip, 80)).into());
            let send = |length: u16, own| {
                let control = [own, int(SOL_IP, IP_TOS, 2), int(SOL_IPV6, IPV6_TCLASS, 2)];
                send(&socket, &[Message { to, ..message(&vec![0; length.into()], &control) }])
            };
            assert_eq!(send(size + 1, segments(0)), Err(Errno::EMSGSIZE));
            assert_eq!(send(3000, segments(size + 1)), Err(Errno::EMSGSIZE));
            assert!(send(1, packet_info(ip, 0)).is_err());
            assert_eq!(send(3000, segments(size)), Ok(vec![3000]));
        }
    });
    launch.rules = Rules::V5;
    with_machines(&launch, 2, |network| {
        network.loses = |number| number == 2;
        network.finish(CLIENT);
        network.finish(SERVER);
    });
}

#[test]
fn earlier_rules_and_their_digests_stay_as_they_were() {
    simulate(Rules::V4, || {
        let [sender, receiver] = pair(LOOPBACK);
        assert_eq!(send(&sender, &[]), Err(Errno::ENOSYS));
        assert_eq!(receive(&receiver, 1, 0), Err(Errno::ENOSYS));
        assert_eq!(set(&sender, SOL_UDP, UDP_SEGMENT, 1), Err(Errno::ENOPROTOOPT));
        let outward = UdpSocket::bind("0.0.0.0:0").unwrap();
        set(&outward, SOL_IP, IP_MTU_DISCOVER, IP_PMTUDISC_DO).unwrap();
        outward.send_to(&[0; 2000], "10.0.0.3:80").unwrap();
    });
    let (hasher, mut header) = (RandomState::new(), IpHeader::default());
    assert_eq!(hasher.hash_one(header), hasher.hash_one(()));
    header.traffic_class = 2;
    assert_ne!(hasher.hash_one(header), hasher.hash_one(()));
}
