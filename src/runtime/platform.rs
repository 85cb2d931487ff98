//! The platform: tasks, timers, files and datagram sockets. They are madsim's within one of its
//! simulations, and otherwise those of tokio and the operating system.
//!
//! Only this file knows the differences. Outside a simulation, madsim's own socket type is not a
//! datagram socket but a set of connections that panics when a peer is down. So on real sockets
//! nothing of madsim is used, and a build with `--cfg madsim` can deploy nodes too.

use std::future::poll_fn;
use std::hash::{BuildHasher, RandomState};
use std::io::{self, Write};
use std::net::SocketAddr;
use std::path::Path;
use std::pin::pin;
use std::sync::{Mutex, MutexGuard};
use std::task::Poll;
use std::time::Duration;

/// Real files are padded with zeros to a multiple of this many bytes. Most saves then keep the
/// length of their file, so that a sync need not write its metadata.
const BLOCK: usize = 4096;

#[cfg(madsim)]
fn is_simulated() -> bool {
    madsim::runtime::Handle::try_current().is_ok()
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("nobody panics while holding the lock")
}

/// A number that differs from one process to the next.
pub(super) fn random_number() -> u64 {
    RandomState::new().hash_one(std::time::SystemTime::now())
}

/// A task, which goes on if this is dropped.
pub(super) enum Task {
    Real(tokio::task::JoinHandle<()>),
    #[cfg(madsim)]
    Simulated(madsim::task::JoinHandle<()>),
}

impl Task {
    pub(super) fn spawn(future: impl Future<Output = ()> + Send + 'static) -> Task {
        // With one type of future, each executor's code for tasks is compiled once.
        Task::spawn_boxed(Box::pin(future))
    }

    fn spawn_boxed(future: std::pin::Pin<Box<dyn Future<Output = ()> + Send>>) -> Task {
        #[cfg(madsim)]
        if is_simulated() {
            return Task::Simulated(madsim::task::spawn(future));
        }
        Task::Real(tokio::spawn(future))
    }

    pub(super) fn abort(&self) {
        match self {
            Task::Real(task) => task.abort(),
            #[cfg(madsim)]
            Task::Simulated(task) => task.abort(),
        }
    }
}

pub(super) async fn sleep(duration: Duration) {
    #[cfg(madsim)]
    if is_simulated() {
        return madsim::time::sleep(duration).await;
    }
    tokio::time::sleep(duration).await;
}

/// Lets a simulation run other tasks, or kill this machine. A real machine needs no such help.
pub(super) async fn allow_preemption() {
    #[cfg(madsim)]
    if is_simulated() {
        madsim::task::yield_now().await;
    }
}

/// Runs two futures until one is ready, and drops the other. If both are ready, the first wins.
pub(super) async fn race<T>(first: impl Future<Output = T>, second: impl Future<Output = T>) -> T {
    let mut first = pin!(first);
    let mut second = pin!(second);
    poll_fn(|context| match first.as_mut().poll(context) {
        Poll::Pending => second.as_mut().poll(context),
        ready => ready,
    })
    .await
}

pub(super) enum UdpSocket {
    Real(tokio::net::UdpSocket),
    #[cfg(madsim)]
    Simulated(madsim::net::UdpSocket),
}

impl UdpSocket {
    pub(super) async fn bind(address: SocketAddr) -> io::Result<UdpSocket> {
        #[cfg(madsim)]
        if is_simulated() {
            return madsim::net::UdpSocket::bind(address).await.map(UdpSocket::Simulated);
        }
        tokio::net::UdpSocket::bind(address).await.map(UdpSocket::Real)
    }

    pub(super) async fn send(&self, to: SocketAddr, datagram: &[u8]) -> io::Result<()> {
        match self {
            UdpSocket::Real(socket) => socket.send_to(datagram, to).await.map(drop),
            #[cfg(madsim)]
            UdpSocket::Simulated(socket) => socket.send_to(to, datagram).await,
        }
    }

    pub(super) async fn receive(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        match self {
            UdpSocket::Real(socket) => socket.recv_from(buffer).await,
            #[cfg(madsim)]
            UdpSocket::Simulated(socket) => socket.recv_from(buffer).await,
        }
    }
}

/// A file that can be synced.
pub(super) enum File {
    Real(std::fs::File),
    #[cfg(madsim)]
    Simulated(madsim::fs::File),
}

impl File {
    /// Creates or overwrites a file, and waits until the operating system has the bytes. Zeros may
    /// follow them.
    pub(super) async fn write(path: &Path, mut bytes: Vec<u8>) -> io::Result<File> {
        #[cfg(madsim)]
        if is_simulated() {
            let file = madsim::fs::File::create(path).await?;
            file.write_all_at(&bytes, 0).await?;
            return Ok(File::Simulated(file));
        }
        bytes.resize(bytes.len().next_multiple_of(BLOCK), 0);
        let path = path.to_owned();
        blocking(move || {
            let mut options = std::fs::File::options();
            let mut file = options.write(true).create(true).truncate(false).open(path)?;
            file.write_all(&bytes)?;
            if file.metadata()?.len() > bytes.len() as u64 {
                file.set_len(bytes.len() as u64)?;
            }
            Ok(File::Real(file))
        })
        .await
    }

    /// Opens an existing file. Windows flushes only a handle that may write.
    pub(super) async fn open(path: &Path) -> io::Result<File> {
        #[cfg(madsim)]
        if is_simulated() {
            return madsim::fs::File::open(path).await.map(File::Simulated);
        }
        std::fs::File::options().read(true).write(cfg!(windows)).open(path).map(File::Real)
    }

    pub(super) async fn sync(self) -> io::Result<()> {
        match self {
            File::Real(file) => blocking(move || file.sync_data()).await,
            #[cfg(madsim)]
            File::Simulated(file) => file.sync_all().await,
        }
    }
}

/// Reads a whole file. A node does that only while it starts.
pub(super) async fn read(path: &Path) -> io::Result<Vec<u8>> {
    #[cfg(madsim)]
    if is_simulated() {
        return madsim::fs::read(path).await;
    }
    std::fs::read(path)
}

/// Makes the names of a folder's new files durable. A synced file without its name is lost.
pub(super) async fn sync_folder(folder: &Path) -> io::Result<()> {
    // madsim's files have no folders.
    #[cfg(madsim)]
    if is_simulated() {
        #[cfg(test)]
        SYNCED_FOLDERS.set(SYNCED_FOLDERS.get() + 1);
        return Ok(());
    }
    open_folder(folder)?.sync_all()
}

/// Opens a real folder, so that it can be synced.
pub(super) fn open_folder(folder: &Path) -> io::Result<std::fs::File> {
    let mut options = std::fs::File::options();
    // Windows opens a folder only with this flag, and flushes only a handle that may write.
    #[cfg(windows)]
    {
        use std::os::windows::fs::OpenOptionsExt;
        const FILE_FLAG_BACKUP_SEMANTICS: u32 = 0x0200_0000;
        options.write(true).custom_flags(FILE_FLAG_BACKUP_SEMANTICS);
    }
    options.read(true).open(folder)
}

/// Runs system calls on another thread, so that calls time out even while the disk hangs.
pub(super) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    let (sender, result) = tokio::sync::oneshot::channel();
    let work: Box<dyn FnOnce() + Send> = Box::new(move || drop(sender.send(work())));
    tokio::task::spawn_blocking(work);
    result.await.map_err(io::Error::other)?
}

#[cfg(all(test, madsim))]
thread_local! {
    /// How often this thread has synced a folder.
    pub(super) static SYNCED_FOLDERS: std::cell::Cell<u32> = const { std::cell::Cell::new(0) };
}
