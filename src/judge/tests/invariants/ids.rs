//! The definition of unique ids.

use super::sample::{Anomalies, Call, Operation, Sample, compare};
use crate::random::TestRng;

struct Generate(&'static str);

impl Operation for Generate {
    const OBJECT: &str = "unique-ids";
    const MODEL: &str = "unique-ids";
    const KINDS: &[&str] = &["Duplicate ids"];

    fn random(rng: &mut TestRng, _: &[Call<Self>], _: bool) -> Self {
        Generate(["1", "2", "-1", "\"1\"", "\"a\"", ":a", "[1 2]", "[2 1]", "false"][rng.below(9)])
    }

    fn is_update(&self) -> bool {
        true
    }

    fn edn(&self, has_returned: bool) -> String {
        format!("generate :value {}", if has_returned { self.0 } else { "nil" })
    }

    fn anomalies(sample: &Sample<Self>, _: bool) -> Anomalies {
        let ids = sample.returned().map(|call| call.op.0);
        let duplicates =
            ids.clone().filter(|id| ids.clone().filter(|other| other == id).count() > 1);
        (ids.clone().count() > 1).then(|| duplicates.map(|_| "Duplicate ids").collect())
    }
}

#[test]
fn ids_agree_with_the_definition() {
    compare::<Generate>(20_000);
}

#[test]
#[ignore = "full size"]
fn full_size_ids_agree_with_the_definition_in_more_histories() {
    compare::<Generate>(100_000);
}
