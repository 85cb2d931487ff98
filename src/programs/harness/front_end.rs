//! The two ways to define a test, and what each calls the settings that messages name.

/// Where a user has defined a test.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum FrontEnd {
    /// The options of `seedbed test`, and perhaps a cluster file.
    #[default]
    CommandLine,
    /// The builder `Cluster` of `seedbed-cluster`, in a `#[test]`.
    Builder,
}

/// A setting that a message names, and that the front ends spell differently.
#[derive(Clone, Copy)]
pub enum Setting {
    Availability,
    BeforeLoad,
    CpuLimit,
    CrashStop,
    CustomFault,
    Duration,
    EachTakesWrites,
    FaultInterval,
    FaultTargets,
    FaultyLinks,
    FaultyNodes,
    JoinsAt,
    Leader,
    LongFaults,
    MayStayDown,
    MayStayUnavailable,
    MemoryLimit,
    OwnHistory,
    PartitionKinds,
    Preemptions,
    Rate,
    ReadyTimeout,
    SparedLinks,
    SparedNodes,
    SparedPoints,
    StepTimeout,
}

impl Setting {
    /// The setting's option or key, and its method of the builder.
    const fn spellings(self) -> [&'static str; 2] {
        match self {
            Setting::Availability => ["--availability", "availability"],
            Setting::BeforeLoad => ["[before-load]", "before_load"],
            Setting::CpuLimit => ["--cpu-limit", "cpu_limit"],
            Setting::CrashStop => ["crash-stop", "crash_stop"],
            Setting::CustomFault => ["[[fault]]", "custom_fault"],
            Setting::Duration => ["--duration", "duration"],
            Setting::EachTakesWrites => ["each-takes-writes", "each_takes_writes"],
            Setting::FaultInterval => ["--fault-interval", "fault_interval"],
            Setting::FaultTargets => ["--fault-targets", "fault_targets"],
            Setting::FaultyLinks => ["faulty-links", "faulty_links"],
            Setting::FaultyNodes => ["faulty-nodes", "faulty_nodes"],
            Setting::JoinsAt => ["joins-at", "joins_at"],
            Setting::Leader => ["[leader]", "leader"],
            Setting::LongFaults => ["--long-faults", "long_faults"],
            Setting::MayStayDown => ["may-stay-down", "may_stay_down"],
            Setting::MayStayUnavailable => ["may-stay-unavailable", "may_stay_unavailable"],
            Setting::MemoryLimit => ["--memory", "memory_limit"],
            Setting::OwnHistory => ["own-history", "own_history"],
            Setting::PartitionKinds => ["--partition-kinds", "partition_kinds"],
            Setting::Preemptions => ["preemptions = true", "preemptions(true)"],
            Setting::Rate => ["--rate", "rate"],
            Setting::ReadyTimeout => ["timeout", "ready_timeout"],
            Setting::SparedLinks => ["spared-links", "spare_link"],
            Setting::SparedNodes => ["spared-nodes", "spare"],
            Setting::SparedPoints => ["spared-points", "spare_point"],
            Setting::StepTimeout => ["step-timeout", "step_timeout"],
        }
    }

    /// The setting's key in a cluster file, or its option.
    pub const fn key(self) -> &'static str {
        self.spellings()[0]
    }
}

impl FrontEnd {
    /// What a user of this front end writes for `setting`.
    pub fn name(self, setting: Setting) -> &'static str {
        let [option, method] = setting.spellings();
        match self {
            FrontEnd::CommandLine => option,
            FrontEnd::Builder => method,
        }
    }
}
