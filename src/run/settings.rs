//! Applies settings such as `clients=3` to the parameters of a scenario.

use std::sync::Arc;

use seedbed_support::sorting::CompactSort;
use seedbed_support::spelling::hint;

use crate::protocol::NamedFault;
use crate::scenario::AnyScenario;
use crate::world::{BadParam, Instance, Params, current_name, old_schedule as schedule, settings};

#[cfg(feature = "cli")]
use {super::campaign::Sizes, crate::simulate::Scheduler};

impl AnyScenario {
    /// The parameters that the scenario really uses when it is given `params`. A scenario may fix
    /// some parameters itself.
    ///
    /// # Errors
    /// If the parameters are not valid.
    pub fn fitted(&self, params: &Params) -> Result<Params, BadParam> {
        let instance = self.instance(params);
        instance.fits().map(|()| instance.params.clone())
    }

    /// The scenario with those of the settings that belong to its
    /// [schedule](crate::scenario::Schedule), such as `duration=500`.
    /// [`with_settings`](Self::with_settings) of the result applies the others, and checks all of
    /// them together.
    ///
    /// # Errors
    /// If the value of such a setting is malformed or out of range.
    pub fn with_schedule(&self, settings: &[String]) -> Result<AnyScenario, BadParam> {
        let mut scenario = self.clone();
        for setting in settings {
            if schedule::named_by(setting).is_some() {
                scenario.schedule.set(setting)?;
            } else if self.is_own_budget(setting) {
                scenario.schedule.set_budget(setting)?;
            }
        }
        Ok(scenario)
    }

    /// Whether a setting is the budget of a named fault that the scenario defines.
    fn is_own_budget(&self, setting: &str) -> bool {
        self.own_faults.iter().any(|fault| setting.split('=').next() == Some(fault.name))
    }

    /// Applies settings such as `clients=3` to the parameters. Refuses a setting that the scenario
    /// would override, or that has no effect in combination with the others.
    ///
    /// # Errors
    /// If a setting is refused, or the parameters are not valid.
    pub fn with_settings(&self, params: &Params, settings: &[String]) -> Result<Params, BadParam> {
        self.settled(params, settings).map(|(params, _)| params)
    }

    /// Applies settings like `with_settings`. Also drops the scenario's own settings that the new
    /// ones leave without effect, and returns a note for each.
    pub(crate) fn settled(
        &self,
        declared: &Params,
        settings: &[String],
    ) -> Result<(Params, Vec<String>), BadParam> {
        self.settled_in(declared, settings, |params| self.instance(params))
    }

    /// Applies settings like `settled`; `world` builds the world in which they must have an effect.
    fn settled_in(
        &self,
        declared: &Params,
        settings: &[String],
        world: impl Fn(&Params) -> Arc<Instance>,
    ) -> Result<(Params, Vec<String>), BadParam> {
        let mut params = declared.clone();
        let is_param = |it: &&String| schedule::named_by(it).is_none() && !self.is_own_budget(it);
        for setting in settings.iter().filter(is_param) {
            params.set_alone(setting).map_err(|error| with_all_names(error, &self.own_faults))?;
        }
        if self.with_schedule(settings)?.schedule != self.schedule {
            let unapplied = "the settings of a schedule need `AnyScenario::with_schedule` first";
            return Err(BadParam::Together(unapplied.to_owned()));
        }
        let given = names(settings);
        let (before, now) = (world(declared), world(&params));
        settings::check_given(&now, &given).map_err(BadParam::Together)?;
        now.check_targets().map_err(BadParam::Together)?;
        schedule::check_given(&now, &given).map_err(BadParam::Together)?;
        let left_out = settings::leave_out(&mut params, (&before, &now), &given);
        self.undecided(&params, &given)?;
        Ok((params, left_out))
    }

    /// Applies settings for the model checker. Refuses settings that only the simulator uses.
    pub(crate) fn checked_with(
        &self,
        declared: &Params,
        settings: &[String],
    ) -> Result<(Params, Vec<String>), BadParam> {
        match names(settings).into_iter().find(|name| schedule::is_timing(name)) {
            Some(name) => {
                Err(BadParam::Together(format!("{name} has an effect only in a simulation")))
            }
            None => self.settled(declared, settings),
        }
    }

    /// Applies settings to the large world, for a simulation. Refuses settings that only the model
    /// checker uses.
    #[cfg(feature = "cli")]
    pub(crate) fn simulated_with(
        &self,
        settings: &[String],
    ) -> Result<(Params, Vec<String>), BadParam> {
        self.simulated_from(&self.large, settings)
    }

    /// Applies settings to both worlds, for a campaign.
    #[cfg(feature = "cli")]
    pub(crate) fn sizes_with(
        &self,
        settings: &[String],
        scheduler: Scheduler,
    ) -> Result<(Sizes, Vec<String>), BadParam> {
        let (large, left_out) = self.simulated_with(settings)?;
        let binds_all = |name: &str| name == "call_interval" && self.instance(&large).timed();
        let is_for_latency = |name: &&str| schedule::is_timing(name) && !binds_all(name);
        let timing = names(settings).into_iter().find(is_for_latency);
        if let (Some(name), Scheduler::Walk | Scheduler::Pct) = (timing, scheduler) {
            let reason = format!("{name} has no effect with the scheduler `{scheduler}`");
            return Err(BadParam::Together(reason));
        }
        let small = self.simulated_from(&self.small.clone().prompt(false), settings);
        Ok((Sizes { small: small.ok().map(|(params, _)| params), large }, left_out))
    }

    #[cfg(feature = "cli")]
    fn simulated_from(
        &self,
        declared: &Params,
        settings: &[String],
    ) -> Result<(Params, Vec<String>), BadParam> {
        // In a seed, clocks run without a horizon. So `skew` and `jumps` need none.
        let with_running_clocks = |params: &Params| {
            let mut instance = Instance::clone(&self.instance(params));
            if instance.timed() {
                instance.params.horizon = instance.params.horizon.max(1);
            }
            Arc::new(instance)
        };
        let (params, left_out) = self.settled_in(declared, settings, with_running_clocks)?;
        settings::check_simulated(&params, &names(settings)).map_err(BadParam::Together)?;
        Ok((params, left_out))
    }

    /// Applies bounds on time to the parameters of a trace. Some of them may bound nothing in it.
    #[cfg(feature = "cli")]
    pub(crate) fn bounded(&self, params: &Params, bounds: &[String]) -> Result<Params, BadParam> {
        let mut params = params.clone();
        bounds.iter().try_for_each(|bound| params.set_alone(bound))?;
        self.undecided(&params, &names(bounds)).map(|()| params)
    }

    /// Checks that the parameters are valid, and that the scenario does not decide these itself.
    fn undecided(&self, params: &Params, given: &[&str]) -> Result<(), BadParam> {
        let fitted = self.fitted(params)?;
        for key in given {
            let [asked, made] = [params, &fitted].map(|params| params.get(key));
            if asked != made {
                let [asked, made] =
                    [asked, made].map(|value| value.unwrap_or_default().to_string());
                return Err(BadParam::Decided { key: (*key).to_owned(), asked, made });
            }
        }
        Ok(())
    }
}

/// Lets the error for an unknown setting also suggest those of the schedule, and these faults.
fn with_all_names(error: BadParam, faults: &[NamedFault]) -> BadParam {
    let BadParam::Unknown(key, _) = error else { return error };
    let of_params = settings::all().map(|setting| setting.name);
    let mut names = Vec::from_iter(of_params.chain(schedule::all().map(|setting| setting.name)));
    names.extend(faults.iter().map(|fault| fault.name));
    names.compact_sort();
    let known = hint(&key, "parameters", names);
    BadParam::Unknown(key, known)
}

/// The names of settings such as `clients=3`.
fn names(settings: &[String]) -> Vec<&str> {
    let names = settings.iter().filter_map(|setting| setting.split('=').next());
    names.map(current_name).collect()
}
