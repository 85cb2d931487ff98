//! `seedbed export`: draws a trace, or converts it for other tools.

use std::path::Path;

use crate::process::replace_file;
use crate::scenario::AnyScenario;
use crate::trace::diagram::Diagram;
use crate::trace::listing::Listing;
use crate::trace::{Trace, shiviz, svg, text};

use super::args::{Export, Form};
use super::{Status, UsageError};

/// Writes a trace in another format.
pub fn export(catalogue: &[AnyScenario], options: &Export) -> Status {
    let file = Trace::read(&options.file)?;
    let scenario = super::of_saved_trace(catalogue, &file)?;
    let drawn = |draw: &dyn Fn(&Diagram, &Listing) -> String| -> Result<_, UsageError> {
        let listing = AnyScenario::describe_saved(scenario.read(&file)?, &file)?.listing;
        Ok(draw(listing.diagram().expect("a replayed trace has a diagram"), &listing))
    };
    let written = match options.to {
        Form::Html => scenario.viewer_page(&file)?,
        Form::Svg => {
            drawn(&|diagram, listing| {
                svg::draw_in_units(diagram, listing.names(), listing.times(), options.scale)
            })? + "\n"
        }
        Form::Text => drawn(&|diagram, listing| {
            text::draw_in_units(diagram, listing.names(), listing.times())
        })?,
        Form::Shiviz => drawn(&|diagram, listing| shiviz::export_named(diagram, listing.names()))?,
        Form::Itf => scenario.export_itf(&file)?,
    };
    match &options.out {
        Some(path) => write(path, &written)?,
        None => verbatim!("{}", written.trim_end_matches('\n')),
    }
    Ok(0)
}

/// Writes the page of a trace, if `--html` names a file. Without a trace, says why it does not.
pub fn html(
    path: Option<&Path>,
    scenario: &AnyScenario,
    file: Option<&Trace>,
) -> Result<(), UsageError> {
    match (path, file) {
        (Some(path), Some(file)) => write(path, &scenario.viewer_page(file)?)?,
        (Some(path), None) => {
            warn!("{} was not written: no run violates a property", path.display())
        }
        (None, _) => {}
    }
    Ok(())
}

/// Writes a file atomically.
pub fn write(path: &Path, text: &str) -> Result<(), UsageError> {
    replace_file(path, text).map_err(|error| super::unwritable(path, &error))
}
