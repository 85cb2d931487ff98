//! The trace viewer: one self-contained HTML page that steps through a run.
//!
//! `data.rs` describes the run as JSON, whose types are in `trace.d.ts`. The scripts and the style
//! sheets are files of their own, and are copied into each page. The explorer uses them for its
//! diagram and its state trees.
//!
//! A step other than a tick is grey or folded only if a replay without all such steps, in which the
//! same time passes, still violates the property. No step is grey in a deadlock, or in a violation
//! of liveness or at quiescence. With files, the page has a row for each operation, and marks a
//! failed one and the point of a crash. Step 0 has what each boot did.

pub(super) mod data;
pub(super) mod headline;
pub(super) mod orders;
mod values;

use serde_json::Value;

use seedbed_support::markup::{self, Assets};

pub use data::{Heading, data, data_of_path};

/// The viewer's style sheets, and its scripts in the order in which they run.
pub const ASSETS: Assets<'static> = Assets {
    styles: &[
        include_str!("viewer.css"),
        include_str!("diagram.css"),
        include_str!("calls.css"),
        include_str!("inspector.css"),
    ],
    scripts: &[
        include_str!("dom.js"),
        include_str!("run.js"),
        include_str!("rows.js"),
        include_str!("labels.js"),
        include_str!("lanes.js"),
        include_str!("partitions.js"),
        include_str!("drawing.js"),
        include_str!("diagram.js"),
        include_str!("timeline.js"),
        include_str!("faults.js"),
        include_str!("orders.js"),
        include_str!("calls.js"),
        include_str!("tree.js"),
        include_str!("cards.js"),
        include_str!("inspector.js"),
        include_str!("heading.js"),
        include_str!("legend.js"),
        include_str!("controls.js"),
        include_str!("viewer.js"),
    ],
};

/// The page of one run.
pub fn page(data: &Value) -> String {
    let title = data["scenario"].as_str().unwrap_or_default();
    let own = Assets { styles: &[include_str!("page.css")], scripts: &[include_str!("page.js")] };
    markup::page_with_assets(include_str!("page.html"), &[ASSETS, own], &[("title", title)], data)
}
