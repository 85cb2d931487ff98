//! The platform: tasks, clock, files and datagram sockets, under the same names for madsim and
//! tokio.
//!
//! Only this file knows the differences between madsim and tokio. Outside a simulation, madsim's
//! own socket type is not a datagram socket but a set of connections that panics when a peer is
//! down. So on real sockets nothing of madsim is used.

use std::io;
use std::net::SocketAddr;
use std::path::Path;

#[cfg(madsim)]
pub(super) use madsim::{fs, fs::File, net::UdpSocket, task, time};
#[cfg(not(madsim))]
pub(super) use tokio::{fs, fs::File, net::UdpSocket, task, time};

/// Sends a datagram.
pub(super) async fn send(udp: &UdpSocket, to: SocketAddr, datagram: &[u8]) -> io::Result<()> {
    #[cfg(madsim)]
    return udp.send_to(to, datagram).await;
    #[cfg(not(madsim))]
    return udp.send_to(datagram, to).await.map(drop);
}

/// Writes a new file and waits until the operating system has the bytes.
pub(super) async fn write(file: &mut File, bytes: &[u8]) -> io::Result<()> {
    #[cfg(madsim)]
    return file.write_all_at(bytes, 0).await;
    #[cfg(not(madsim))]
    {
        use tokio::io::AsyncWriteExt;
        file.write_all(bytes).await?;
        file.flush().await
    }
}

/// Opens an existing file, so that it can be synced. Windows flushes only a handle that may write.
pub(super) async fn open_to_sync(file: &Path) -> io::Result<File> {
    #[cfg(madsim)]
    return File::open(file).await;
    #[cfg(not(madsim))]
    return File::options().read(true).write(cfg!(windows)).open(file).await;
}

/// Makes the names of a folder's new files durable. A synced file without its name is lost.
pub(super) async fn sync_folder(folder: &Path) -> io::Result<()> {
    // madsim's files have no folders.
    #[cfg(madsim)]
    {
        let _ = folder;
        #[cfg(test)]
        SYNCED_FOLDERS.set(SYNCED_FOLDERS.get() + 1);
        Ok(())
    }
    #[cfg(not(madsim))]
    return File::from_std(open_folder(folder)?).sync_all().await;
}

/// Opens a real folder, so that it can be synced.
#[cfg(any(test, not(madsim)))]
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

#[cfg(all(test, madsim))]
thread_local! {
    /// How often this thread has synced a folder.
    pub(super) static SYNCED_FOLDERS: std::cell::Cell<u32> = const { std::cell::Cell::new(0) };
}
