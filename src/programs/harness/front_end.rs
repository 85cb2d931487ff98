//! The two ways to define a test, and how each spells what a message names.

/// Where a user has defined a test. Other code can only ask it for the spelling of a message, so it
/// decides no verdict.
#[derive(Clone, Copy, Default)]
pub struct FrontEnd {
    is_builder: bool,
}

/// A key of a cluster file that a message names. The builder has a method for it.
#[derive(Clone, Copy)]
pub enum Setting {
    BeforeLoad,
    CrashStop,
    CustomFault,
    EachTakesWrites,
    FaultyLinks,
    FaultyNodes,
    JoinsAt,
    Leader,
    MayStayDown,
    MayStayUnavailable,
    OwnHistory,
    Preemptions,
    ReadyTimeout,
    SparedLinks,
    SparedNodes,
    SparedPoints,
    StepTimeout,
    SurvivesDiskErrors,
}

impl Setting {
    /// The setting's key, and its method of the builder.
    const fn spellings(self) -> [&'static str; 2] {
        match self {
            Setting::BeforeLoad => ["[before-load]", "before_load"],
            Setting::CrashStop => ["crash-stop", "crash_stop"],
            Setting::CustomFault => ["[[fault]]", "custom_fault"],
            Setting::EachTakesWrites => ["each-takes-writes", "each_takes_writes"],
            Setting::FaultyLinks => ["faulty-links", "faulty_links"],
            Setting::FaultyNodes => ["faulty-nodes", "faulty_nodes"],
            Setting::JoinsAt => ["joins-at", "joins_at"],
            Setting::Leader => ["[leader]", "leader"],
            Setting::MayStayDown => ["may-stay-down", "may_stay_down"],
            Setting::MayStayUnavailable => ["may-stay-unavailable", "may_stay_unavailable"],
            Setting::OwnHistory => ["own-history", "own_history"],
            Setting::Preemptions => ["preemptions = true", "preemptions(true)"],
            Setting::ReadyTimeout => ["timeout", "ready_timeout"],
            Setting::SparedLinks => ["spared-links", "spare_link"],
            Setting::SparedNodes => ["spared-nodes", "spare"],
            Setting::SparedPoints => ["spared-points", "spare_point"],
            Setting::StepTimeout => ["step-timeout", "step_timeout"],
            Setting::SurvivesDiskErrors => ["survives-disk-errors", "survives_disk_errors"],
        }
    }

    /// The setting's key in a cluster file.
    pub const fn key(self) -> &'static str {
        self.spellings()[0]
    }
}

impl FrontEnd {
    /// The options of a command, and perhaps a cluster file.
    pub const COMMAND_LINE: FrontEnd = FrontEnd { is_builder: false };
    /// The builder `Cluster` of `seedbed-cluster`, in a `#[test]`.
    pub const BUILDER: FrontEnd = FrontEnd { is_builder: true };

    /// This front end's spelling, out of those of the command line and of the builder.
    pub fn spell<T: AsRef<str>>(self, of_command_line: T, of_builder: T) -> T {
        if self.is_builder { of_builder } else { of_command_line }
    }

    /// What a user of this front end writes for `setting`.
    pub fn name(self, setting: Setting) -> &'static str {
        let [key, method] = setting.spellings();
        self.spell(key, method)
    }
}
