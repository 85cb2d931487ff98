//! Applies settings such as `clients=3` to the parameters of a scenario.

use std::sync::Arc;

use crate::scenario::AnyScenario;
use crate::world::{BadParam, Instance, Params, current_name, settings};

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
        settings.iter().try_for_each(|setting| params.set_alone(setting))?;
        let given = names(settings);
        let (before, now) = (world(declared), world(&params));
        settings::check_given(&now, &given).map_err(BadParam::Together)?;
        let left_out = settings::leave_out(&mut params, (&before, &now), &given);
        self.undecided(&params, &given)?;
        Ok((params, left_out))
    }

    /// Applies settings to the large world, for a simulation. Refuses settings that only the model
    /// checker uses.
    #[cfg(feature = "cli")]
    pub(crate) fn simulated_with(
        &self,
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
        let (params, left_out) = self.settled_in(&self.large, settings, with_running_clocks)?;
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

/// The names of settings such as `clients=3`.
fn names(settings: &[String]) -> Vec<&str> {
    let names = settings.iter().filter_map(|setting| setting.split('=').next());
    names.map(current_name).collect()
}
