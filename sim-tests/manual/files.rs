//! The examples of `docs/designs/files.md`.

use seedbed::files::{FSYNC_FAILURES, FileError, FileSystem, Files};
use seedbed::prelude::*;

#[derive(Debug, PartialEq)]
struct NoDirectorySync;

/// The last ID that this node has handed out.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Ids(u32);

impl Protocol for Ids {
    types!(Disk = Files<u32>, Ret = u32);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let records = ctx.read("CURRENT").unwrap_or_default();
        Ids(records.into_iter().flatten().next().unwrap_or(0))
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let Call(call, ()) = input else { return };
        self.0 += 1;
        match replace_current(self.0, ctx) {
            Ok(()) => ctx.reply(call, self.0),
            Err(_) => ctx.exit(),
        }
    }
}

fn replace_current(id: u32, ctx: &mut Context<Ids>) -> Result<(), FileError> {
    ctx.create("tmp")?;
    ctx.append("tmp", id)?;
    ctx.fsync("tmp")?;
    ctx.rename("tmp", "CURRENT")?;
    if ctx.has(NoDirectorySync) { Ok(()) } else { ctx.fsync_dir() }
}

fn ids() -> Scenario<Ids> {
    Scenario::<Ids>::new()
        .files()
        .small(|world| world.nodes(1).clients(1).calls(3).crashes(1).torn(1).power_losses(1))
        .fault_budget(FSYNC_FAILURES, 1)
        .workload(|_| (NodeId(0), ()))
        .monitor("IDs increase", 0, |last: &mut u32, event| match event {
            Event::Ended(_, Outcome::Ok(id)) if *id <= *last => Err(format!("{id} is used again")),
            Event::Ended(_, Outcome::Ok(id)) => {
                *last = *id;
                Ok(())
            }
            _ => Ok(()),
        })
}

#[test]
fn the_ids_increase_unless_the_directory_is_not_synced() {
    ids().check().assert_holds();
    ids().simulate(0..50).assert_holds();
    let report = ids().breaks(NoDirectorySync, "IDs increase").check().to_string();
    super::assert_shown("docs/designs/files.md", &report);
}
