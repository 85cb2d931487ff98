//! System calls by their numbers, and with them Linux's asynchronous I/O.

use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;

use nix::errno::Errno;
use nix::libc::{self, RWF_DSYNC, SYS_io_destroy, SYS_io_getevents, SYS_io_setup, SYS_io_submit};

pub const PREAD: i64 = 0;
pub const PWRITE: i64 = 1;
pub const FSYNC: i64 = 2;
pub const PWRITEV: i64 = 8;

#[expect(unsafe_code, reason = "no wrapper makes exactly these calls")]
pub fn syscall(number: i64, arguments: &[i64]) -> io::Result<i64> {
    let [a, b, c, d, e, f] = std::array::from_fn(|at| arguments.get(at).copied().unwrap_or(0));
    // SAFETY: the callers' pointers are valid, and they change only mappings that they have made.
    Ok(Errno::result(unsafe { libc::syscall(number, a, b, c, d, e, f) })?)
}

/// An `iocb`, in its eight words.
pub type Request = [i64; 8];

pub fn address<T: ?Sized>(value: &T) -> i64 {
    std::ptr::from_ref(value).cast::<u8>().expose_provenance() as i64
}

pub fn address_of_output<T: ?Sized>(value: &mut T) -> i64 {
    std::ptr::from_mut(value).cast::<u8>().expose_provenance() as i64
}

/// A request whose event has the data 7.
pub fn request(
    opcode: i64,
    file: &File,
    flags: i32,
    [buffer, length, offset]: [i64; 3],
) -> Request {
    let fd = i64::from(file.as_raw_fd());
    [7, i64::from(flags) << 32, opcode | fd << 32, buffer, length, offset, 0, 0]
}

pub fn write(file: &File, flags: i32, bytes: &str, offset: i64) -> Request {
    request(PWRITE, file, flags, [address(bytes), bytes.len() as i64, offset])
}

#[derive(Clone, Copy)]
pub struct Context(pub i64);

impl Context {
    pub fn new() -> io::Result<Context> {
        let mut id = 0;
        syscall(SYS_io_setup, &[8, address_of_output(&mut id)]).map(|_| Context(id))
    }

    pub fn submit(self, requests: &mut [Request]) -> io::Result<i64> {
        let list = Vec::from_iter(requests.iter_mut().map(address_of_output));
        syscall(SYS_io_submit, &[self.0, list.len() as i64, address(&list[..])])
    }

    /// The results of `count` requests, or of fewer after so many `milliseconds`.
    pub fn results(self, count: usize, milliseconds: i64) -> io::Result<Vec<i64>> {
        let mut events = vec![[0_i64; 4]; count];
        let timeout = [milliseconds / 1_000, milliseconds % 1_000 * 1_000_000];
        let output = address_of_output(&mut events[..]);
        let arguments = [self.0, count as i64, count as i64, output, address(&timeout)];
        events.truncate(syscall(SYS_io_getevents, &arguments)? as usize);
        assert!(events.iter().all(|[data, ..]| *data == 7));
        Ok(events.iter().map(|[_, _, result, _]| *result).collect())
    }

    /// The result of one request.
    pub fn run(self, request: Request) -> io::Result<i64> {
        self.submit(&mut [request])?;
        let result = self.results(1, 60_000)?[0];
        if result < 0 { Err(io::Error::from_raw_os_error(-result as i32)) } else { Ok(result) }
    }

    pub fn destroy(self) -> io::Result<i64> {
        syscall(SYS_io_destroy, &[self.0])
    }
}

/// Carries out a command `async ...` of the interpreter on its `file`.
pub fn interpret(file: &File, words: &[&str]) -> io::Result<()> {
    let context = Context::new()?;
    let sync = request(FSYNC, file, 0, [0; 3]);
    match *words {
        ["write", _, bytes] => _ = context.run(write(file, 0, bytes, 0))?,
        ["write-dsync", _, bytes] => _ = context.run(write(file, RWF_DSYNC, bytes, 0))?,
        ["fsync", _] => _ = context.run(sync)?,
        ["fsync-unread", _] => return context.submit(&mut [sync]).map(drop),
        ["batch", _, bytes] => {
            let mut requests = [write(file, RWF_DSYNC, bytes, 0), write(file, 0, bytes, 1), sync];
            assert_eq!(context.submit(&mut requests)?, 3);
        }
        _ => panic!("there is no command {words:?}"),
    }
    context.destroy().map(drop)
}
