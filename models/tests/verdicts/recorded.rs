//! Reads what the recorded files say of each small world, and replays their shortest runs.

use std::path::PathBuf;

use models::scenarios;
use seedbed::report::known_bugs::correct_version;
use seedbed::report::regressions::replay_file;
use seedbed::scenario::AnyScenario;
use seedbed::testing::script::scenario_files;
use seedbed::trace::diagram::Diagram;
use seedbed::trace::{TraceFile, VERSION, replay, svg};
use seedbed::world::World;
use seedbed::world::verify::Violation;

use crate::common::{assert_current, read, root, temporary};
use crate::wording::obstacle;

/// A scenario, and what the checker finds in its small world.
pub struct Recorded {
    pub scenario: AnyScenario,
    pub file: PathBuf,
    pub found: Found,
}

pub enum Found {
    Holds { states: usize },
    Violates { property: &'static str, steps: Vec<String>, cycle: Option<usize> },
}

/// All scenarios, in the order of the catalogue. Each must have the verdict that it expects.
pub fn all() -> Vec<Recorded> {
    let files = scenario_files(&root().join("models"));
    let texts: Vec<_> = files.iter().map(read).collect();
    let recorded = |scenario: AnyScenario| {
        let command = format!("check {}\n----\n", scenario.name);
        let recorded = files.iter().zip(&texts).find_map(|(file, text)| {
            Some((file.clone(), parse(&scenario, text.split_once(&command)?.1)?))
        });
        let (file, found) =
            recorded.unwrap_or_else(|| panic!("no file has the expected verdict of {scenario:?}"));
        Recorded { scenario, file, found }
    };
    scenarios().into_iter().map(recorded).collect()
}

fn parse(scenario: &AnyScenario, text: &str) -> Option<Found> {
    let (verdict, rest) = text.split_once('\n')?;
    let Some(property) = scenario.expect(&scenario.small).violated() else {
        let mut counts = verdict.strip_prefix("holds: ")?.split(' ').flat_map(str::parse);
        return Some(Found::Holds { states: counts.next()? });
    };
    verdict.strip_prefix(&format!("violates \"{property}\""))?;
    let lines = rest.lines().take_while(|line| !line.is_empty());
    let cycle = lines.clone().position(|line| !line.starts_with("  "));
    let steps = lines.filter_map(|line| line.strip_prefix("  ")).map(str::to_owned).collect();
    Some(Found::Violates { property, steps, cycle })
}

/// A shortest run needs all its steps. In a prompt world, though, the search takes a request and
/// its response as one step, so the run may do without a response.
fn wrongly_grey(scenario: &AnyScenario, file: &TraceFile, diagram: &Diagram) -> Option<String> {
    let grey = Vec::from_iter(diagram.rows.iter().filter(|row| !row.matters).map(|row| row.step));
    let first = grey.first()?;
    let mut steps = file.trace.clone();
    for step in grey.iter().rev() {
        steps.remove(*step);
    }
    let found = replay(&scenario.instance(&file.params), &steps).ok().and_then(|it| it.violation);
    let stays = found.map(|it| it.property) == file.violation.clone().map(|it| it.property);
    (!file.params.prompt || !stays).then(|| format!("{scenario:?}: step {first} is grey"))
}

/// Each variant's shortest run violates its property, and none of the correct version. Its listing
/// is in the protocol's words, its picture fits on a screen and has no wrongly grey step, and
/// `reports` has the page of one.
pub fn shortest_runs_break_no_correct_version(all: &[Recorded]) {
    let (catalogue, folder) = (scenarios(), temporary());
    let mut refused = Vec::new();
    for Recorded { scenario, found, .. } in all {
        let Found::Violates { property, steps, cycle } = found else { continue };
        let correct = correct_version(&catalogue, scenario).expect("there is a correct version");
        let instance = scenario.instance(&scenario.small);
        // The recorded steps don't say which clocks are ahead at the start.
        let replayed = World::starts(&instance).find_map(|(_, start)| {
            let file = TraceFile {
                version: VERSION,
                scenario: scenario.name.clone(),
                from: "check".to_owned(),
                violation: Some(Violation {
                    property: property.to_string(),
                    reason: String::new(),
                }),
                kept_by: Some(correct.name.clone()),
                params: instance.params.clone(),
                hosted: None,
                trace: [&[instance.words(&start)], &steps[..]].concat(),
                cycle: *cycle,
            };
            let run = scenario.replay(&file).ok()?;
            let violation = run.violation.filter(|it| it.property == *property)?;
            Some((TraceFile { violation: Some(violation), ..file }, run.listing))
        });
        let (file, run) = replayed.unwrap_or_else(|| panic!("{scenario:?} survives its run"));
        let path = folder.path().join("shortest.json");
        file.write(&path).expect("it can be written");
        let error = replay_file(&catalogue, &path).err();
        refused.extend(error.map(|error| format!("{scenario:?}: {}", error.reason)));
        let diagram = run.diagram().expect("its states are kept");
        refused.extend(wrongly_grey(scenario, &file, diagram));
        let picture = svg::draw(diagram, svg::Scale::Step);
        let width = picture.split("width='").nth(1).and_then(|rest| rest.split('\'').next());
        let width: usize = width.expect("it has a width").parse().expect("in pixels");
        refused.extend((width > 1_200).then(|| format!("{scenario:?}: {width} pixels")));
        refused.extend(obstacle(scenario, property, &run).map(|it| format!("{scenario:?}: {it}")));
        if scenario.name == "lease-lock/unfenced" {
            let page = scenario.html(&file).expect("it was replayed");
            assert_current("reports/lease-lock-unfenced.html", &page);
        }
    }
    assert!(refused.is_empty(), "{refused:#?}");
}
