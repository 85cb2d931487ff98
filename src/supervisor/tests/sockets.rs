//! TCP between two machines, under partitions, loss, pauses, crashes and losses of power.

use std::io::{ErrorKind, Read, Write};
use std::net::{Shutdown, SocketAddrV4, TcpListener, TcpStream, UdpSocket};
use std::os::fd::AsRawFd;
use std::os::unix::net::{UnixDatagram, UnixListener, UnixStream};
use std::thread::sleep;
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::libc;
use nix::sys::epoll::{Epoll, EpollCreateFlags, EpollEvent, EpollFlags};
use nix::sys::socket::{self as sys, MsgFlags, SockFlag, SockaddrIn, setsockopt, sockopt};
use seedbed_supervisor::network::Interface;

use crate::common::guest;
use crate::machines::{ADDRESSES, CLIENT, Network, SECOND, SERVER, is_server, with_machines};

const SERVICE: SocketAddrV4 = SocketAddrV4::new(ADDRESSES[SERVER], 80);

fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

/// In a guest: the server echoes, and the client gets a connection to it at the second 2.
fn connect_to_echo() -> TcpStream {
    if is_server() {
        for stream in TcpListener::bind(SERVICE).unwrap().incoming() {
            let stream = stream.unwrap();
            let _ = std::io::copy(&mut Read::by_ref(&mut &stream), &mut &stream);
        }
    }
    let stream = TcpStream::connect(SERVICE).unwrap();
    sleep(seconds(2));
    stream
}

/// Runs a client that asserts what it sees. The fault begins at the second 1.
fn with_fault(client: fn(), fault: fn(&mut Network)) {
    with_machines(&guest(client), 2, |network| {
        network.run_until(SECOND);
        fault(network);
        network.finish(CLIENT);
    });
}

fn partition(network: &mut Network) {
    network.loses = |_| true;
}

/// The error of a call, and the seconds after which it comes.
fn failure<T: std::fmt::Debug>(call: impl FnOnce() -> std::io::Result<T>) -> (ErrorKind, u64) {
    let began = Instant::now();
    (call().unwrap_err().kind(), began.elapsed().as_secs())
}

#[test]
fn a_stream_arrives_whole_and_in_order_although_packets_are_lost() {
    let client = || {
        let stream = connect_to_echo();
        let sent = Vec::from_iter((0..1_000_000_u32).map(|index| (index % 251) as u8));
        let mut received = Vec::new();
        std::thread::scope(|scope| {
            scope.spawn(|| {
                (&stream).write_all(&sent).unwrap();
                stream.shutdown(Shutdown::Write).unwrap();
            });
            (&stream).read_to_end(&mut received).unwrap();
        });
        assert!(received == sent);
    };
    with_fault(client, |network| network.loses = |number| number % 7 == 0);
}

#[test]
fn a_sender_behind_a_partition_blocks_and_at_last_times_out() {
    let client = || {
        let mut stream = connect_to_echo();
        stream.set_write_timeout(Some(seconds(3))).unwrap();
        assert_eq!(stream.write(&vec![0; 1 << 20]).unwrap(), 128 << 10);
        assert_eq!(failure(|| stream.write(b"x")), (ErrorKind::WouldBlock, 3));
        stream.set_read_timeout(Some(seconds(4))).unwrap();
        assert_eq!(failure(|| stream.read(&mut [0])), (ErrorKind::WouldBlock, 4));
        stream.set_read_timeout(None).unwrap();
        // tcp(7) and Linux's `tcp_retries2` give up after about 925 s.
        let (error, waited) = failure(|| stream.read(&mut [0]));
        assert!(error == ErrorKind::TimedOut && (910..930).contains(&waited), "{error} {waited}");
        assert_eq!(failure(|| TcpStream::connect(SERVICE)), (ErrorKind::TimedOut, 127));
        let briefly = || TcpStream::connect_timeout(&SERVICE.into(), seconds(2));
        assert_eq!(failure(briefly), (ErrorKind::TimedOut, 2));
    };
    with_fault(client, partition);
}

#[test]
fn a_connection_goes_on_with_the_next_retransmission_after_a_partition() {
    let client = || {
        let (mut stream, began) = (connect_to_echo(), Instant::now());
        stream.write_all(b"x").unwrap();
        stream.read_exact(&mut [0]).unwrap();
        // The timeouts double from 0.2 s: the sixth retransmission is the first after 10 s.
        assert_eq!(began.elapsed().as_secs(), 12);
    };
    with_fault(client, |network| {
        partition(network);
        network.run_until(10 * SECOND);
        network.loses = |_| false;
    });
}

fn keep_alive(stream: &TcpStream) {
    setsockopt(stream, sockopt::KeepAlive, &true).unwrap();
    setsockopt(stream, sockopt::TcpKeepIdle, &10).unwrap();
    setsockopt(stream, sockopt::TcpKeepInterval, &5).unwrap();
    setsockopt(stream, sockopt::TcpKeepCount, &3).unwrap();
}

#[test]
fn keep_alives_end_a_connection_behind_a_partition() {
    let client = || {
        let mut stream = connect_to_echo();
        keep_alive(&stream);
        assert_eq!(failure(|| stream.read(&mut [0])), (ErrorKind::TimedOut, 10 + 3 * 5 - 3));
    };
    with_fault(client, partition);
}

#[test]
fn a_user_timeout_ends_a_connection_behind_a_partition() {
    let client = || {
        let mut stream = connect_to_echo();
        setsockopt(&stream, sockopt::TcpUserTimeout, &5_500).unwrap();
        stream.write_all(b"x").unwrap();
        assert_eq!(failure(|| stream.read(&mut [0])), (ErrorKind::TimedOut, 5));
    };
    with_fault(client, partition);
}

#[test]
fn a_paused_server_takes_connections_and_data_until_its_window_is_full() {
    let client = || {
        drop(connect_to_echo());
        let mut stream = TcpStream::connect(SERVICE).unwrap();
        keep_alive(&stream);
        stream.set_write_timeout(Some(seconds(2000))).unwrap();
        assert_eq!(stream.write(&vec![0; 1 << 20]).unwrap(), 256 << 10);
        assert!(stream.take_error().unwrap().is_none());
    };
    with_fault(client, |network| network.machines[SERVER].is_paused = true);
}

#[test]
fn a_killed_server_closes_its_connections_and_refuses_new_ones() {
    let client = || {
        let mut stream = connect_to_echo();
        assert_eq!(stream.read(&mut [0]).unwrap(), 0);
        stream.write_all(b"x").unwrap();
        sleep(seconds(1));
        assert_eq!(failure(|| stream.write(b"x")), (ErrorKind::BrokenPipe, 0));
        assert_eq!(failure(|| TcpStream::connect(SERVICE)), (ErrorKind::ConnectionRefused, 0));
    };
    with_fault(client, |network| network.machines[SERVER].process = None);
}

#[test]
fn a_server_that_has_lost_power_says_nothing_until_it_is_asked() {
    let client = || {
        let mut stream = connect_to_echo();
        keep_alive(&stream);
        assert_eq!(failure(|| stream.read(&mut [0])), (ErrorKind::ConnectionReset, 10 - 2));
    };
    with_fault(client, |network| {
        network.machines[SERVER].process = None;
        network.machines[SERVER].interface = Interface::new(ADDRESSES[SERVER], 0);
    });
}

#[test]
fn close_lingers_until_its_data_is_acknowledged_or_its_time_is_over() {
    let client = || {
        let first = connect_to_echo();
        let linger = |mut stream: TcpStream| {
            setsockopt(&stream, sockopt::Linger, &libc::linger { l_onoff: 1, l_linger: 4 })
                .unwrap();
            stream.write_all(b"x").unwrap();
            let began = Instant::now();
            drop(stream);
            began.elapsed().as_millis()
        };
        assert_eq!(linger(first), 4000);
        assert!((1..10).contains(&linger(TcpStream::connect(SERVICE).unwrap())));
    };
    with_fault(client, |network| {
        partition(network);
        network.run_until(7 * SECOND);
        network.loses = |_| false;
    });
}

#[test]
fn epoll_reports_a_finished_connect_and_each_arrival_once() {
    let client = || {
        drop(connect_to_echo());
        let (family, kind) = (sys::AddressFamily::Inet, sys::SockType::Stream);
        let socket = sys::socket(family, kind, SockFlag::SOCK_NONBLOCK, None).unwrap();
        let connect = || sys::connect(socket.as_raw_fd(), &SockaddrIn::from(SERVICE));
        assert_eq!([connect(), connect()], [Err(Errno::EINPROGRESS), Err(Errno::EALREADY)]);
        let epoll = Epoll::new(EpollCreateFlags::empty()).unwrap();
        let wanted = EpollFlags::EPOLLIN | EpollFlags::EPOLLOUT | EpollFlags::EPOLLET;
        epoll.add(&socket, EpollEvent::new(wanted, 0)).unwrap();
        let wait = |milliseconds: u16| {
            let mut events = [EpollEvent::empty()];
            epoll.wait(&mut events, milliseconds).unwrap();
            events[0].events()
        };
        assert_eq!([wait(0), wait(100)], [EpollFlags::empty(), EpollFlags::EPOLLOUT]);
        assert_eq!([connect(), connect()], [Ok(()), Err(Errno::EISCONN)]);
        for _ in 0..3 {
            sys::send(socket.as_raw_fd(), b"x", MsgFlags::empty()).unwrap();
            assert!(wait(100).contains(EpollFlags::EPOLLIN));
            assert_eq!(wait(100), EpollFlags::empty());
        }
    };
    with_fault(client, |_| {});
}

#[test]
fn a_socket_connects_after_a_refusal_and_a_read_waits_for_all() {
    let client = || {
        drop(connect_to_echo());
        let (family, kind) = (sys::AddressFamily::Inet, sys::SockType::Stream);
        let socket = sys::socket(family, kind, SockFlag::empty(), None).unwrap();
        let (fd, closed) = (socket.as_raw_fd(), SocketAddrV4::new(ADDRESSES[SERVER], 81));
        for _ in 0..2 {
            assert_eq!(sys::connect(fd, &SockaddrIn::from(closed)), Err(Errno::ECONNREFUSED));
        }
        sys::connect(fd, &SockaddrIn::from(SERVICE)).unwrap();
        sys::send(fd, &[7; 100_000], MsgFlags::empty()).unwrap();
        assert_eq!(sys::recv(fd, &mut [0; 100_000], MsgFlags::MSG_WAITALL), Ok(100_000));
    };
    with_fault(client, |_| {});
}

#[test]
fn closed_connections_are_forgotten() {
    let client = || {
        drop(connect_to_echo());
        for round in 0..300 {
            let mut stream = TcpStream::connect(SERVICE).unwrap();
            stream.write_all(b"xy").unwrap();
            // Without a read, or with unread data, the connection is reset.
            stream.read_exact(&mut [0; 2][..round % 3]).unwrap();
            if round % 2 == 0 {
                stream.shutdown(Shutdown::Both).unwrap();
            }
        }
        sleep(seconds(100));
    };
    with_machines(&guest(client), 2, |network| {
        network.run_until(50 * SECOND);
        let counts = network.machines.iter().map(|machine| machine.interface.socket_count());
        assert_eq!(Vec::from_iter(counts), [1, 0]);
        network.finish(CLIENT);
    });
}

#[test]
fn datagrams_are_answered_or_refused() {
    let client = || {
        let socket = UdpSocket::bind("0.0.0.0:80").unwrap();
        let mut buffer = [0; 4];
        if is_server() {
            let (count, from) = socket.recv_from(&mut buffer).unwrap();
            socket.send_to(&buffer[..count], from).unwrap();
            return;
        }
        socket.connect(SERVICE).unwrap();
        socket.send(b"too long").unwrap();
        assert_eq!(socket.recv_from(&mut buffer).unwrap(), (4, SERVICE.into()));
        socket.send(b"x").unwrap();
        assert_eq!(failure(|| socket.recv(&mut buffer)), (ErrorKind::ConnectionRefused, 0));
    };
    with_fault(client, |_| {});
}

#[test]
fn unix_sockets_work_only_within_the_folder() {
    let mut launch = guest(|| {
        let listener = UnixListener::bind("/node/own").unwrap();
        assert_eq!(listener.local_addr().unwrap().as_pathname().unwrap(), "own");
        let caller = std::thread::spawn(|| {
            sleep(seconds(1));
            let mut stream = UnixStream::connect("own").unwrap();
            stream.set_read_timeout(Some(seconds(2))).unwrap();
            assert_eq!(failure(|| stream.read(&mut [0])), (ErrorKind::WouldBlock, 2));
            stream.write_all(b"x").unwrap();
        });
        listener.accept().unwrap().0.read_exact(&mut [0]).unwrap();
        caller.join().unwrap();
        let mailbox = UnixDatagram::bind("mailbox").unwrap();
        UnixDatagram::unbound().unwrap().send_to(b"x", "/node/mailbox").unwrap();
        assert_eq!(mailbox.recv(&mut [0; 2]).unwrap(), 1);

        let outside = std::env::var("OUTSIDE").unwrap();
        std::os::unix::fs::symlink(&outside, "link").unwrap();
        for path in [&outside, "link"] {
            assert_eq!(failure(|| UnixStream::connect(path)).0, ErrorKind::NotFound);
        }
        assert_eq!(failure(|| UnixListener::bind(outside + "2")).0, ErrorKind::PermissionDenied);
    });
    let folder = tempfile::tempdir().unwrap();
    let outside = folder.path().join("socket");
    let _listener = UnixListener::bind(&outside).unwrap();
    launch.environment.push(("OUTSIDE".into(), outside.display().to_string()));
    with_machines(&launch, 1, |network| network.finish(SERVER));
}

#[test]
fn the_real_loopback_device_is_out_of_reach() {
    let mut launch = guest(|| {
        let real = std::env::var("REAL").unwrap();
        assert_eq!(failure(|| TcpStream::connect(&real)).0, ErrorKind::ConnectionRefused);
        TcpListener::bind(&real).unwrap();
    });
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    launch.environment.push(("REAL".into(), listener.local_addr().unwrap().to_string()));
    with_machines(&launch, 1, |network| network.finish(SERVER));
    listener.set_nonblocking(true).unwrap();
    assert_eq!(listener.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
}

#[test]
fn old_duplicates_do_not_repeat_a_connection() {
    let launch = guest(|| match is_server() {
        true => {
            for stream in TcpListener::bind(SERVICE).unwrap().incoming() {
                println!("got {}", std::io::read_to_string(stream.unwrap()).unwrap_or_default());
            }
        }
        false => TcpStream::connect(SERVICE).unwrap().write_all(b"one").unwrap(),
    });
    with_machines(&launch, 2, |network| {
        network.run_until(SECOND);
        let server = &network.machines[SERVER].interface;
        let old = network.packets.iter().filter(|packet| packet.to == SERVICE.into());
        old.for_each(|packet| server.receive(packet.clone()));
        network.run_until(2 * SECOND);
        let lines = network.machines[SERVER].stdout.iter().filter(|line| line.starts_with("got"));
        assert_eq!(Vec::from_iter(lines), ["got one"]);
    });
}

#[test]
fn keep_alives_that_begin_late_spare_a_live_connection() {
    let client = || {
        let mut stream = connect_to_echo();
        sleep(seconds(100));
        keep_alive(&stream);
        sleep(seconds(100));
        stream.write_all(b"x").unwrap();
        stream.read_exact(&mut [0]).unwrap();
    };
    with_fault(client, |_| {});
}

#[test]
fn a_waiting_read_keeps_its_socket_although_its_descriptor_is_closed() {
    let launch = guest(|| {
        let listener = TcpListener::bind(SERVICE).unwrap();
        let reader = TcpStream::connect(SERVICE).unwrap();
        let (mut writer, fd) = (listener.accept().unwrap().0, reader.as_raw_fd());
        let waiter = std::thread::spawn(move || sys::recv(fd, &mut [0; 9], MsgFlags::empty()));
        sleep(seconds(1));
        drop(reader);
        let _next_with_that_number = UdpSocket::bind(SERVICE).unwrap();
        sleep(seconds(1));
        writer.write_all(b"mine").unwrap();
        assert_eq!(waiter.join().unwrap(), Ok(4));
        assert_eq!(writer.read(&mut [0]).unwrap(), 0);
    });
    with_machines(&launch, 1, |network| network.finish(SERVER));
}

#[test]
fn shutdown_wakes_a_listener_and_a_receiver_of_datagrams() {
    let launch = guest(|| {
        let (listener, mailbox) = (TcpListener::bind(SERVICE), UdpSocket::bind(SERVICE));
        let (listener, mailbox) = (listener.unwrap(), mailbox.unwrap());
        std::thread::scope(|scope| {
            scope.spawn(|| assert_eq!(failure(|| listener.accept()), (ErrorKind::InvalidInput, 1)));
            scope.spawn(|| assert_eq!(mailbox.recv(&mut [0]).unwrap(), 0));
            sleep(seconds(1));
            sys::shutdown(listener.as_raw_fd(), sys::Shutdown::Read).unwrap();
            assert_eq!(
                sys::shutdown(mailbox.as_raw_fd(), sys::Shutdown::Read),
                Err(Errno::ENOTCONN)
            );
        });
        sys::listen(&listener, sys::Backlog::MAXCONN).unwrap();
        std::thread::spawn(|| {
            sleep(seconds(1));
            TcpStream::connect(SERVICE).unwrap();
        });
        listener.accept().unwrap();
    });
    with_machines(&launch, 1, |network| network.finish(SERVER));
}

#[test]
fn a_connect_within_the_machine_is_an_edge_and_waits_for_room() {
    let launch = guest(|| {
        let _listener = TcpListener::bind(SERVICE).unwrap();
        let (family, kind) = (sys::AddressFamily::Inet, sys::SockType::Stream);
        let socket = sys::socket(family, kind, SockFlag::SOCK_NONBLOCK, None).unwrap();
        let epoll = Epoll::new(EpollCreateFlags::empty()).unwrap();
        epoll.add(&socket, EpollEvent::new(EpollFlags::EPOLLOUT | EpollFlags::EPOLLET, 0)).unwrap();
        let edges = || epoll.wait(&mut [EpollEvent::empty()], 100_u16).unwrap();
        assert_eq!([edges(), edges()], [1, 0]);
        let _ = sys::connect(socket.as_raw_fd(), &SockaddrIn::from(SERVICE));
        assert_eq!([edges(), edges()], [1, 0]);

        let (listener, began) = (UnixListener::bind("own").unwrap(), Instant::now());
        sys::listen(&listener, sys::Backlog::new(0).unwrap()).unwrap();
        std::thread::spawn(move || {
            loop {
                sleep(seconds(1));
                listener.accept().unwrap();
            }
        });
        let _streams = [(); 3].map(|()| UnixStream::connect("own").unwrap());
        assert_eq!(began.elapsed().as_secs(), 2);
    });
    with_machines(&launch, 1, |network| network.finish(SERVER));
}
