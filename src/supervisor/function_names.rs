//! The names of Rust functions, in a form that does not depend on how rustc mangles symbols.
//!
//! A symbol in the v0 mangling has the concrete arguments of each generic item, and numbers its
//! closures. One in the legacy mangling of older compilers has only the names of the parameters.
//! A trace finds its preemptions again by these names, after an edit or with another compiler. So a
//! *plain* name has neither: `<a::Cache<u32>>::get::<u8>::{closure#1}` and
//! `a::Cache<K>::get::{{closure}}` both become `a::Cache<_>::get::{{closure}}`.
//!
//! The provided methods of a trait, and those of a blanket implementation, still get two names: v0
//! names the implementing type, and the legacy mangling does not.

use serde::{Deserialize, Deserializer};

/// The functions that drop a value. Their plain names keep its type, which tells what they do.
const DROP_FUNCTIONS: [&str; 2] = ["core::ptr::drop_glue", "core::ptr::drop_in_place"];

/// The beginnings of the paths of traits that the standard library implements for users' types.
const BLANKET_TRAITS: [&str; 4] = [
    "alloc::string::ToString",
    "core::convert::Into",
    "core::future::into_future::IntoFuture",
    "core::ops::function::Fn",
];

/// The beginning of the paths of all atomic types. Older compilers have a type for each width.
const ATOMIC: &str = "core::sync::atomic::Atomic";

/// The plain name of the function with this `symbol`. A symbol of another language stays as it is.
#[cfg(target_os = "linux")]
pub(crate) fn demangle(symbol: &str) -> String {
    plain(&format!("{:#}", rustc_demangle::demangle(symbol)))
}

/// Reads the name of a function from a trace, which an older release may have written.
pub(crate) fn read_one<'de, D: Deserializer<'de>>(source: D) -> Result<Option<String>, D::Error> {
    Ok(Option::<String>::deserialize(source)?.as_deref().map(plain))
}

/// Reads a list of names as [`read_one`] does.
pub(crate) fn read_all<'de, D: Deserializer<'de>>(source: D) -> Result<Vec<String>, D::Error> {
    Ok(Vec::<String>::deserialize(source)?.iter().map(|name| plain(name)).collect())
}

/// The plain form of a demangled `name`. A plain name stays as it is.
fn plain(name: &str) -> String {
    if !name.contains("::") {
        return name.to_owned();
    }
    let mut path = without_arguments(name, 0);
    if let Some((_, method)) = path.strip_prefix(ATOMIC).and_then(|it| it.split_once("::")) {
        path = format!("{ATOMIC}<_>::{method}");
    }
    Vec::from_iter(path.split("::").filter_map(plain_segment)).join("::")
}

/// One segment of a path, without the number that tells it from its siblings; `None` for a shim.
fn plain_segment(segment: &str) -> Option<String> {
    if segment.starts_with("{shim:") || segment.starts_with("{{reify.shim") {
        return None;
    }
    for (numbered, plain) in [("{closure#", "{{closure}}"), ("{K#", "{{constant}}")] {
        if let Some((_, rest)) = segment.strip_prefix(numbered).and_then(|it| it.split_once('}')) {
            return Some(format!("{plain}{rest}"));
        }
    }
    Some(segment.replace("{{vtable.shim}}", ""))
}

/// A `path` whose generic arguments are left out. It stands within `depth` pairs of brackets.
fn without_arguments(path: &str, depth: usize) -> String {
    /// Deeper paths stay as they are, so that no file can exhaust the stack.
    const DEPTH_MAX: usize = 16;
    let mut result = String::new();
    let mut rest = path;
    while depth < DEPTH_MAX
        && let Some((before, within, after)) = split_at_brackets(rest)
    {
        result += before;
        let inner = || without_arguments(within, depth + 1);
        if DROP_FUNCTIONS.contains(&result.trim_end_matches("::")) {
            result = format!("{}<{}>", DROP_FUNCTIONS[0], inner());
        } else if within.starts_with("impl ") && result.ends_with("::") {
            // The legacy mangling names the module of an `impl`, if its type is in another one.
            let header = inner().split_off("impl ".len());
            result = match header.split_once(" for ") {
                Some((of_trait, of_type)) => qualified(&format!("{of_type} as {of_trait}")),
                None => qualified(&header),
            };
        } else if result.ends_with("::") || result.ends_with('}') {
            // The legacy mangling has nothing in the place of a function's arguments.
            result.truncate(result.trim_end_matches("::").len());
        } else if result.ends_with(|letter: char| letter.is_alphanumeric() || letter == '_') {
            result += "<_>";
        } else {
            result += &qualified(&inner());
        }
        rest = after;
    }
    result + rest
}

/// The path before the name of a method, whose `header` is `Type` or `Type as Trait`.
fn qualified(header: &str) -> String {
    match header.rsplit_once(" as ") {
        // Such a function only calls another one, and belongs to the standard library.
        Some((_, of_trait)) if BLANKET_TRAITS.iter().any(|it| of_trait.starts_with(it)) => {
            of_trait.replace("<_>", "")
        }
        Some(_) => format!("<{header}>"),
        // Only the standard library has methods of primitive types.
        None if header.starts_with('[') => "core::slice".to_owned(),
        None if header.starts_with('*') => "core::ptr".to_owned(),
        None if !header.contains("::") => format!("core::primitive::{header}"),
        None => header.to_owned(),
    }
}

/// The parts of `text` before, within and after its first pair of angle brackets.
fn split_at_brackets(text: &str) -> Option<(&str, &str, &str)> {
    let (before, rest) = text.split_once('<')?;
    let mut open = 1;
    for (index, bracket) in rest.match_indices(['<', '>']) {
        if bracket == "<" {
            open += 1;
        } else if !rest[..index].ends_with('-') {
            open -= 1;
        }
        if open == 0 {
            return Some((before, &rest[..index], &rest[index + 1..]));
        }
    }
    None
}
