//! Pages and diagrams of a run that was recorded outside a world, such as a run of programs.

use seedbed_checkers::linearizable::LongestOrder;
use serde_json::{Value, json};

use crate::protocol::Outcome;
use crate::world::verify::Violation;
use crate::world::{NodeNames, Status};

use super::diagram::Diagram;
use super::viewer::{self, data, headline, orders};
use super::{shiviz, svg, text};

/// A run whose nodes have no states that could be shown, but only some fields of text.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct ExternalRun {
    /// The heading of the page.
    pub title: String,
    /// A sentence below the heading.
    pub about: String,
    /// The settings of the run.
    pub settings: String,
    /// Where the run comes from, such as its seed.
    pub origin: String,
    /// The violation, if there is one.
    pub violation: Option<Violation>,
    /// What went wrong, in words. Without it, the page says what the violated model forbids.
    pub headline: Option<String>,
    /// Further lines that explain the violation.
    pub details: Vec<String>,
    /// The steps, messages, calls and faults.
    pub diagram: Diagram,
    /// For each node, its name if that is not its identifier.
    pub names: Vec<Option<String>>,
    /// For each row of the diagram, the lines that are shown with it.
    pub remarks: Vec<Vec<String>>,
    /// For each row of the diagram, the fields that it sets on the card of its node, each with its
    /// name and its text.
    pub fields: Vec<Vec<[String; 2]>>,
    /// For each partition of the diagram, the links `[from, to]` that it blocks.
    pub blocked: Vec<Vec<[usize; 2]>>,
    /// For each call of the diagram, how it has ended. Without that, the page has only its result.
    pub outcomes: Vec<Option<Outcome<()>>>,
    /// The longest orders of the diagram's calls, if they must be linearizable.
    pub orders: Vec<LongestOrder>,
}

impl ExternalRun {
    fn node_names(&self) -> NodeNames {
        NodeNames::numbered(&self.names)
    }

    /// The space-time diagram as SVG.
    pub fn svg(&self, scale: svg::Scale) -> String {
        svg::draw_named(&self.diagram, &self.node_names(), scale)
    }

    /// The space-time diagram for terminals.
    pub fn text(&self) -> String {
        text::draw_named(&self.diagram, &self.node_names())
    }

    /// A log with vector clocks for ShiViz.
    pub fn shiviz(&self) -> String {
        shiviz::export_named(&self.diagram, &self.node_names())
    }

    /// The page of the trace viewer.
    pub fn html(&self) -> String {
        let diagram = &self.diagram;
        let last = diagram.rows.len() - 1;
        let violation = self.violation.as_ref().map(|Violation { property, reason }| {
            let headline = self.headline.as_deref().or_else(|| headline::of_model(property));
            json!({
                "property": property, "headline": headline, "reason": reason,
                "details": self.details,
            })
        });
        let properties = self.violation.iter().map(|violation| {
            let statuses = [(0, "pending"), (last, "violated")];
            json!({ "name": violation.property, "kind": "history", "statuses": statuses })
        });
        let partitions = diagram.partitions.iter().zip(&self.blocked);
        let partitions = partitions.map(|((begins, ends, text), blocked)| {
            let heals = Some(ends).filter(|ends| **ends < last);
            json!({ "text": text, "begins": begins, "heals": heals, "blocked": blocked })
        });
        let mut page = json!({
            "scenario": self.title, "about": self.about, "origin": self.origin,
            "settings": self.settings, "timed": diagram.timed, "violation": violation,
            "notes": [], "cycle": null, "no_return": null, "values": [],
        });
        data::add_diagram(&mut page, diagram, &self.node_names(), &self.outcomes);
        page["steps"] =
            data::steps(diagram, |row| self.remarks[row].clone(), |row| self.updates(row));
        page["partitions"] = partitions.collect();
        page["properties"] = properties.collect();
        page["orders"] = orders::described(&self.orders);
        viewer::page(&page)
    }

    /// The nodes whose status or fields a row changes.
    fn updates(&self, row: usize) -> Value {
        let Diagram { nodes, rows, spans, .. } = &self.diagram;
        let status = |node: usize, row: usize| {
            let mut own = spans.iter().filter(|span| span.node == node && span.from <= row);
            let span = own.rfind(|span| row < span.to || span.to + 1 == rows.len());
            span.map_or(Status::Up, |span| span.status)
        };
        let fields = |node: usize| {
            let set = self.fields.get(row).filter(|_| rows[row].node == Some(node));
            set.map_or(&[][..], Vec::as_slice)
        };
        let has_new_status = |node: usize| row == 0 || status(node, row) != status(node, row - 1);
        let changes = |node: &usize| has_new_status(*node) || !fields(*node).is_empty();
        let update = |node: usize| {
            let mut update = json!({ "node": node, "fields": fields(node) });
            if has_new_status(node) {
                update["status"] = json!(format!("{:?}", status(node, row)).to_lowercase());
            }
            update
        };
        (0..*nodes).filter(changes).map(update).collect()
    }
}
