//! Settings that would have no effect, or that contradict others.

use seedbed_support::spelling::hint;

use crate::protocol::NodeId;
use crate::protocol::files::FSYNC_FAILURES;
use crate::world::settings::{Clocks, Requirement, SETTINGS, SettingRow, Settings, shown_name};
use crate::world::system::Instance;

/// What a scenario may not declare in vain either, because somebody would believe that it happens.
/// Other settings may stand there in advance: they describe faults that only some variants have, or
/// bound the time of a trace.
const CLAIMS: [(&str, Requirement); 9] = [
    ("topology", Requirement::Others),
    ("horizon", Requirement::Clocks),
    ("bandwidth", Requirement::Clocks),
    ("bandwidth", Requirement::Delay),
    ("shortest_partition", Requirement::Clocks),
    ("shortest_partition", Requirement::Heals),
    ("torn", Requirement::Crashes),
    ("lost_saves", Requirement::Crashes),
    ("jumps", Requirement::Jump),
];

impl SettingRow {
    /// The first requirement that a world does not meet, although this setting is on.
    fn lacks(&self, instance: &Instance) -> Option<Requirement> {
        let lacks = self.requirements.iter().copied().find(|it| !it.is_met(instance))?;
        (!self.is_off(instance.settings())).then_some(lacks)
    }
}

fn no_effect(name: &str, lacks: Requirement) -> String {
    format!("{} has no effect without {lacks}", shown_name(name))
}

impl Instance {
    /// All choices of a random step count as random, so the world must add none to them.
    fn check_random_choices(&self) -> Result<(), String> {
        let choice = if self.stopwatches {
            "the reading of a stopwatch"
        } else if self.layers().possible_faults().any(|fault| fault == FSYNC_FAILURES) {
            "an eviction from the page cache after `fsync_failures`"
        } else {
            return Ok(());
        };
        Err(format!("`random_choices` would also make {choice} random: use `fair_choices`"))
    }

    /// Checks what a scenario declares. The error says which setting has no effect, and why.
    pub(super) fn check_declared(&self) -> Result<(), String> {
        let Settings { drift, clocks, faults, .. } = self.settings();
        // Without clocks, the drift decides which violations can happen in time.
        if *drift > 0 && *clocks == Clocks::Perfect {
            return Err(no_effect("drift", Requirement::Drift));
        }
        if self.has_rare && faults.rare_timers == 0 && !self.counts_rare {
            let how = "set a budget for rare timers, or `rare_timers(0)` to disable them";
            return Err(format!("`rare(..)` has no effect without `rare_timers`: {how}"));
        }
        if self.declares_random_choices() {
            self.check_random_choices()?;
        }
        for (name, requirement) in CLAIMS {
            let row = SettingRow::named(name).expect("it is a setting");
            if !requirement.is_met(self) && !row.is_off(self.settings()) {
                return Err(no_effect(name, requirement));
            }
        }
        Ok(())
    }

    /// Checks that each budget which the table lacks is that of one of the scenario's own faults.
    fn check_named_faults(&self) -> Result<(), String> {
        let is_known =
            |name| SettingRow::named(name).is_some() || self.layers().fault_id(name).is_some();
        match self.settings().budgets().find(|(name, budget)| *budget > 0 && !is_known(name)) {
            Some((name, _)) => {
                let own = self.layers().faults.iter().map(|declared| declared.fault.name);
                let own = own.filter(|name| SettingRow::named(name).is_none());
                let known = SETTINGS.iter().map(|row| row.name).chain(own);
                Err(format!(
                    "the scenario has no fault `{name}`, and that is no setting either; {}",
                    hint(name, "settings", known)
                ))
            }
            None => Ok(()),
        }
    }

    /// Checks that the world has each named fault and each layer that has a setting.
    pub(super) fn check_layers(&self) -> Result<(), String> {
        let (settings, layers) = (self.settings(), self.layers());
        self.check_named_faults()?;
        self.check_given(&Vec::from_iter(settings.budgets().map(|(name, _)| name)))?;
        if settings.write_order.is_some() && layers.files.is_none() {
            return Err(no_effect("write_order", Requirement::Files));
        } else if settings.keep_alive.is_some_and(|it| it > 0) && layers.connections.is_none() {
            return Err(no_effect("keep_alive", Requirement::Connections));
        }
        self.check_given(&["window", "identity"])
    }

    /// Checks the settings with these names, which a user gives for this world.
    ///
    /// # Errors
    /// Which of them has no effect, or contradicts another setting.
    #[doc(hidden)]
    pub fn check_given(&self, given: &[&str]) -> Result<(), String> {
        for row in SETTINGS.iter().filter(|row| row.is_among(given)) {
            if let Some(lacks) = row.lacks(self) {
                return Err(no_effect(row.name, lacks));
            } else if let Some(conflict) = conflict(self, row.name) {
                return Err(format!("{}: {conflict}", row.name));
            }
        }
        Ok(())
    }
}

#[doc(hidden)]
impl Settings {
    /// Checks that none of the `given` settings is for the model checker alone.
    ///
    /// # Errors
    /// Which of them has no effect in a simulation.
    pub fn check_simulated(&self, given: &[&str]) -> Result<(), String> {
        let mut given = SETTINGS.iter().filter(|row| row.is_among(given));
        match given.find(|row| row.group.is_for_searches() && !row.is_off(self)) {
            Some(row) => Err(format!("{} has no effect in a simulation", row.name)),
            None => Ok(()),
        }
    }

    /// Turns off what a scenario declares and what has lost its effect because other settings were
    /// `given`. `before` and `now` are the worlds without and with those. Returns a note on each.
    pub fn leave_out(&mut self, before: &Instance, now: &Instance, given: &[&str]) -> Vec<String> {
        let claims = |name: &str| CLAIMS.iter().any(|(claim, _)| *claim == name) || name == "skew";
        // Without clocks, the drift decides which violations can happen in time.
        let counts = |name: &str| claims(name) || name == "drift" && now.timed();
        let declared = SETTINGS.iter().filter(|row| counts(row.name) && !row.is_among(given));
        let notes = declared.filter_map(|row| {
            let lacks = row.lacks(now).filter(|_| row.lacks(before).is_none())?;
            let value = row.value(self);
            row.copy(&Settings::default(), self);
            let name = shown_name(row.name);
            Some(format!("left out: {name}={value}, which has no effect without {lacks}"))
        });
        notes.collect()
    }
}

/// How a setting contradicts the others, if it does.
fn conflict(instance: &Instance, name: &str) -> Option<String> {
    let settings = instance.settings();
    let faulty_nodes = || NodeId::all(instance.nodes()).filter(|node| instance.may_fail(*node));
    let time = match name {
        "fault_interval" => &settings.fault_interval,
        "partition_length" => &settings.partition_length,
        "pause_length" => &settings.pause_length,
        "downtime" => &settings.downtime,
        _ => &None,
    };
    if let (Some(time), Some(duration @ 1..)) = (time, settings.duration)
        && *time.start() > duration
    {
        return Some(format!("all faults end after duration={duration}"));
    }
    match name {
        "downtime" if faulty_nodes().all(|node| settings.is_crash_stop(node)) => {
            Some("no crashed node restarts".to_owned())
        }
        "faulty_nodes" | "spared_nodes" if Requirement::NodeFaults.is_met(instance) => {
            faulty_nodes().next().is_none().then(|| "no node is left that may fail".to_owned())
        }
        "faulty_links" | "spared_links" if Requirement::LinkFaults.is_met(instance) => {
            let may_fail = instance.all_links().any(|(from, to)| settings.link_may_fail(from, to));
            (!may_fail).then(|| "no link is left that may fail".to_owned())
        }
        "connections" if settings.connections == Some(false) && instance.has_connections() => {
            Some("the protocol uses sockets".to_owned())
        }
        "crash_stop" => {
            let node = settings.crash_stop.iter().flatten().find(|it| !instance.may_fail(**it))?;
            Some(format!("{node} never crashes"))
        }
        "pause_length" if instance.timed() && settings.pause > 0 => {
            let is_longer = *settings.pause_length.as_ref()?.end() > settings.pause;
            is_longer.then(|| format!("a pause lasts at most pause={}", settings.pause))
        }
        "partition_length" => {
            let least = settings.shortest_partition;
            let is_shorter = *settings.partition_length.as_ref()?.start() < least;
            is_shorter.then(|| format!("a partition lasts at least shortest_partition={least}"))
        }
        _ => None,
    }
}
