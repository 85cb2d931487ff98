//! The last lines of a failure, which name its files and the commands that take them.

/// What such a line has.
#[derive(Clone, Copy)]
pub enum Label {
    /// The file of the trace.
    Trace,
    /// The page of the trace.
    View,
    /// The command that judges the history.
    History,
    /// The command that replays the trace.
    Replay,
    /// The command that repeats the search.
    Again,
    /// The command that writes a core file.
    Debug,
    /// The command that makes the failure a regression trace.
    KeepIt,
    /// The file of the new regression trace.
    Kept,
    /// More on the line before.
    Continued,
}

impl Label {
    /// The line with this label. The `text` of all lines begins in one column.
    pub fn line(self, text: &str) -> String {
        let label = match self {
            Label::Trace => "trace:",
            Label::View => "view:",
            Label::History => "history:",
            Label::Replay => "replay:",
            Label::Again => "again:",
            Label::Debug => "debug:",
            Label::KeepIt => "keep it:",
            Label::Kept => "kept:",
            Label::Continued => "",
        };
        format!("{label:8} {text}")
    }
}
