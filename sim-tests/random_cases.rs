//! How many random protocols the tests generate.

/// The factor for the number of random cases.
pub fn times() -> u32 {
    std::env::var("SEEDBED_CASES").ok().and_then(|n| n.parse().ok()).unwrap_or(1)
}

/// Whether a test needs the case with this number: one of the `planned` ones, or a further one
/// because too few have shown what it looks for. After ten times as many, it gives up.
pub fn is_needed(case: u32, planned: u32, has_enough: bool) -> bool {
    case < planned * times() * if has_enough { 1 } else { 10 }
}
