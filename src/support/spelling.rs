//! Suggestions for misspelt names.

/// The hint in an error about an unknown name: the known name that it resembles, or else a list of
/// all names. `kind` is a plural noun for the names, such as `models`.
pub fn hint<'a>(name: &str, kind: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    let known: Vec<&str> = known.into_iter().collect();
    match closest(name, known.iter().copied()) {
        Some(meant) => format!("did you mean `{meant}`?"),
        None => format!("the {kind} are {}", known.join(", ")),
    }
}

/// The known name that was probably meant. One typing error is allowed, plus one for every five
/// letters.
pub fn closest<'a>(name: &str, known: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let distance = |known: &&str| strsim::damerau_levenshtein(name, known);
    known.min_by_key(distance).filter(|known| distance(known) <= 1 + name.len() / 5)
}
