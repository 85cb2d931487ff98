//! What a program has used since its start. All of it is the same in each run of a seed.

use crate::DelayPoint;

/// The work of a program, and the things in it that a seed decides.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    /// The system calls that the scheduler has counted. An iteration of a busy loop costs as much,
    /// and counts as one.
    pub calls: u64,
    /// The threads that have been started in all processes, without the first one.
    pub further_threads: u32,
    /// The random bytes that the program has taken, without those of a test's harness.
    pub random_bytes: u64,
    /// Whether a thread has waited for a time, or a timer has been set.
    pub has_timer: bool,
    /// Whether a thread has read the standard input.
    pub has_read_input: bool,
    /// Whether another thread than the first one has ended the first process.
    pub is_ended_by_later_thread: bool,
    /// The number of events of each kind in [`DelayPoint::ALL`], without those of a test's harness.
    pub delay_points: [u32; DelayPoint::ALL.len()],
    /// The number of observed readings of the wall clock, without those of a test's harness.
    pub wall_readings: u32,
    /// The time of the [marked reading](crate::local::TestSettings::marked_reading), in nanoseconds
    /// since the run began.
    pub time_of_marked_reading: Option<u64>,
}

impl Usage {
    /// The number of events at which a delay of the kind `point` could have struck.
    pub fn passes_of(&self, point: DelayPoint) -> u32 {
        self.delay_points[point as usize]
    }
}
