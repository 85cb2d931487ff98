//! The options of a socket, with the defaults of Linux. Times are nanoseconds.

use std::collections::BTreeMap;

pub(crate) const SECOND: u64 = 1_000_000_000;

/// The bytes that a socket buffers in each direction.
const BUFFER: usize = 128 << 10;

#[derive(Clone)]
pub(crate) struct Options {
    pub reuses_address: bool,
    pub reuses_port: bool,
    pub send_buffer: usize,
    pub receive_buffer: usize,
    pub send_timeout: Option<u64>,
    pub receive_timeout: Option<u64>,
    /// How long `close` waits for acknowledgements. With 0, it resets the connection.
    pub linger: Option<u64>,
    pub keeps_alive: bool,
    pub keep_alive_idle: u64,
    pub keep_alive_interval: u64,
    pub keep_alive_probes: u32,
    /// How long data may be unacknowledged.
    pub user_timeout: Option<u64>,
    /// The options without an effect, by their level and name.
    pub others: BTreeMap<(i32, i32), i32>,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            reuses_address: false,
            reuses_port: false,
            send_buffer: BUFFER,
            receive_buffer: BUFFER,
            send_timeout: None,
            receive_timeout: None,
            linger: None,
            keeps_alive: false,
            keep_alive_idle: 7200 * SECOND,
            keep_alive_interval: 75 * SECOND,
            keep_alive_probes: 9,
            user_timeout: None,
            others: BTreeMap::new(),
        }
    }
}
