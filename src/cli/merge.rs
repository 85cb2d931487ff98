//! `seedbed merge`: the report of all shards of a command.

use crate::report::known_bugs::TestedBug;
use crate::scenario::AnyScenario;

use super::args::{BatchArgs, Merge, Run, Simulate};
use super::shards::{self, Job};
use super::{Status, UsageError, run, simulate};

/// Reports what the command would have reported without shards. `named` also has `NAME@MODEL`.
pub fn merge(
    (catalogue, named): (&[AnyScenario], &[AnyScenario]),
    tested: &[TestedBug],
    options: Merge,
) -> Status {
    let Merge { files, out, jobs, save, no_time, json } = options;
    match shards::all(catalogue, &files)? {
        (Job::Simulate(_), _) if out.is_some() => {
            Err(UsageError("`--out` is for the shards of `run`".to_owned()))
        }
        (Job::Simulate(job), results) => {
            let (until_failure, save, shard) = (false, save.map(Some), None);
            let options = Simulate { job, jobs, until_failure, save, shard, out, no_time, json };
            simulate::merged(named, &options, results.into_iter().map(|it| it.tallies).collect())
        }
        (Job::Run { .. }, _) if save.is_some() => {
            Err(UsageError("`--save` is for the shards of `simulate`".to_owned()))
        }
        (Job::Run { globs, seeds, cell_seeds, thorough }, results) => {
            let many = BatchArgs { globs, out, jobs, json };
            let options = Run { many, seeds, cell_seeds, thorough, shard: None };
            run::merged(
                catalogue,
                tested,
                &options,
                results.into_iter().map(|it| it.lines).collect(),
            )
        }
    }
}
