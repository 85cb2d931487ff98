//! What a program has used since its start. All of it is the same in each run of a seed.

/// The work of a program, and the things in it that a seed decides.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    /// The system calls that the scheduler has counted. An iteration of a busy loop costs as much,
    /// and counts as one.
    pub calls: u64,
    /// The threads that have been started in all processes, without the first one.
    pub further_threads: u32,
    /// The number of the newest thread that has taken random bytes.
    pub newest_random_thread: Option<u32>,
    /// Whether a thread has waited for a time, or a timer has been set.
    pub has_timer: bool,
    /// Whether a thread has read the standard input.
    pub has_read_input: bool,
    /// Whether another thread than the first one has ended the first process.
    pub is_ended_by_later_thread: bool,
}
