//! A custom harness with a test that passes, and an ignored one that fails. It prints its results
//! as libtest does. The name of its target says how it lists its tests.

include!(env!("MARK"));

const TARGET: &str = env!("CARGO_CRATE_NAME");

fn main() {
    let words = Vec::from_iter(std::env::args().skip(1));
    let has = |word: &str| words.iter().any(|it| it == word);
    let tests = [(format!("{TARGET}_quick"), false), (format!("{TARGET}_slow"), true)];
    if has("--list") && TARGET != "lists_nothing" {
        for (name, is_ignored) in &tests {
            let is_listed = match TARGET {
                "lists_apart" => *is_ignored == has("--ignored"),
                "lists_like_libtest" => *is_ignored || !has("--ignored"),
                _ => true,
            };
            if is_listed {
                println!("{name}: test");
            }
        }
        return;
    }
    let filters = Vec::from_iter(words.iter().filter(|word| !word.starts_with('-')));
    let mut has_failed = false;
    for (name, is_ignored) in &tests {
        let matches = filters.is_empty() || filters.iter().any(|it| name.contains(*it));
        if matches && (has("--include-ignored") || has("--ignored") == *is_ignored) {
            mark(name);
            println!("test {name} ... {}", if *is_ignored { "FAILED" } else { "ok" });
            has_failed |= is_ignored;
        }
    }
    std::process::exit(has_failed.into());
}
