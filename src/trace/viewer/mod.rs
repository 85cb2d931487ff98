//! The trace viewer: one self-contained HTML page that steps through a run.
//!
//! `data.rs` describes the run as JSON, whose types are in `trace.d.ts`. The scripts and the style
//! sheet are files of their own, and are copied into each page.

mod data;
mod values;

use serde_json::Value;

use crate::judge::report::markup::{self, Assets};

pub(crate) use data::{Heading, data};

/// The viewer's style sheet, and its scripts in the order in which they run.
pub(crate) const ASSETS: Assets<'static> =
    Assets { styles: &[include_str!("viewer.css")], scripts: &[include_str!("viewer.js")] };

/// The page of one run.
pub(crate) fn page(data: &Value) -> String {
    let title = data["scenario"].as_str().unwrap_or_default();
    let own = Assets { styles: &[], scripts: &[include_str!("page.js")] };
    markup::page_with_assets(include_str!("page.html"), &[ASSETS, own], &[("title", title)], data)
}
