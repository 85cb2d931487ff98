//! Cells of tables that are empty, or that can be read in more than one way.

use crate::common::{Recording, json};
use crate::statuses::table;

#[test]
fn an_operation_without_its_argument_is_refused() {
    for (object, f) in [
        ("set", "add"),
        ("set", "remove"),
        ("set", "contains"),
        ("g-set", "add"),
        ("broadcast", "broadcast"),
        ("memcached", "set"),
        ("memcached", "add"),
    ] {
        table("", &[&format!("{f},,,,")])
            .assert_says(object, &["refused: history:2", "cell in `value` is empty"]);
        if object != "memcached" {
            let events = json(&format!("0 {f}; 1 read -> []")).replace(",\"value\":null", "");
            Recording::of(&events).assert_says(object, &["refused: history:1", "no `value`"]);
        }
    }
    table("", &["add,,,,", "read,,,,1"]).assert_says("counter", &[": holds", "taken to add 1"]);
    table("", &["incr,,,,", "read,,,,1"]).assert_says("counter", &[": holds", "!Warning"]);
}
