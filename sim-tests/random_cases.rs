//! How many random protocols the tests generate.

/// The factor for the number of random cases.
pub fn times() -> u32 {
    std::env::var("SEEDBED_CASES").ok().and_then(|n| n.parse().ok()).unwrap_or(1)
}
