//! JSON whose events or records are a list within one object, as in `{"operations": [...]}`.

use std::io::{self, BufRead, BufReader, Read};

use seedbed_support::markup::shortened;

use super::field_names::MOST_NAMED;
use super::json_outline::{List, Outline};
use super::records::{Fields, is_call, suggest_call};
use super::text::{Fault, faulty, skip_leading_comments, unreadable};

/// An object around the list of a history's calls.
#[derive(Clone, Debug)]
pub(super) struct Wrapper {
    list: List,
    /// The paths of its other fields, beginning with the lists of objects.
    ignored: Vec<String>,
}

fn listed<'a>(mut paths: impl Iterator<Item = &'a String>) -> String {
    let first = paths.by_ref().take(MOST_NAMED).map(|path| format!("`{}`", shortened(path, 60)));
    Vec::from_iter(first).join(", ") + paths.next().map_or("", |_| " and others")
}

/// Whether the object at `path` is a call, and has most fields of the calls in `list`.
fn is_single_call(path: &str, paths: &[String], list: &List, fields: &Fields) -> bool {
    let within = |other: &String| Some(other.strip_prefix(path)?.strip_prefix('.')?.to_owned());
    let names = Vec::from_iter(paths.iter().filter_map(within));
    let shared = names.iter().filter(|name| list.names.contains(name)).count();
    2 * shared > list.names.len() && is_call(&names, fields)
}

impl Wrapper {
    /// Finds the wrapper with which a text begins, if it has one.
    ///
    /// # Errors
    /// If the calls are not in exactly one complete list.
    pub fn find(text: &mut dyn BufRead, fields: &Fields) -> Result<Option<Wrapper>, Fault> {
        let Outline { mut paths, lists, is_closed, is_followed } =
            Outline::of(text).map_err(|error| unreadable(0, &error))?;
        let Some(first) = lists.first().filter(|_| !is_call(&paths, fields)) else {
            return Ok(None);
        };
        let may_have_calls = |list: &&List| {
            list.has_further_names()
                || suggest_call(&[&list.names[..], &list.inner_names].concat(), fields)
        };
        let (candidates, others): (Vec<_>, Vec<_>) = lists.iter().partition(may_have_calls);
        // A record may have a list of objects, too.
        if (is_followed || candidates.is_empty()) && suggest_call(&paths, fields)
            || is_followed && candidates.is_empty()
        {
            return Ok(None);
        }
        let cause = match candidates[..] {
            _ if !is_closed => "is not closed: the file may be cut off",
            _ if is_followed => "more follows it: put all calls into one list",
            [list] if paths.iter().any(|path| is_single_call(path, &paths, list, fields)) => {
                "a call stands beside the list: put all calls into one list, and save only that"
            }
            [list] if suggest_call(&list.names, fields) => {
                paths.retain(|path| !format!("{}.", list.path).starts_with(&format!("{path}.")));
                paths.retain(|path| others.iter().all(|other| other.path != *path));
                let ignored = others.iter().map(|other| other.path.clone()).chain(paths).collect();
                return Ok(Some(Wrapper { list: list.clone(), ignored }));
            }
            [] | [_] => "the elements there are not recognised as calls: save only a list of calls",
            _ => "several of those may have calls: save all calls as one list, without the others",
        };
        let names = listed(candidates.iter().chain(&others).map(|list| &list.path));
        Err(faulty(first.line, format!("an object wraps {names}, but {cause}")))
    }

    /// The list alone, on the lines that it has in the whole `text`.
    pub fn contents<'a>(
        &self,
        mut text: Box<dyn BufRead + 'a>,
    ) -> io::Result<Box<dyn BufRead + 'a>> {
        let List { line, bytes, .. } = &self.list;
        skip_leading_comments(&mut text)?;
        io::copy(&mut text.by_ref().take(bytes.start), &mut io::sink())?;
        let blank_lines = BufReader::new(io::repeat(b'\n').take(*line as u64 - 1));
        Ok(Box::new(blank_lines.chain(text.take(bytes.end - bytes.start))))
    }

    /// Says which field is read, and which are not.
    pub fn note(&self) -> String {
        let read = format!("The history is the list `{}`.", shortened(&self.list.path, 200));
        if self.ignored.is_empty() {
            return read;
        }
        format!("{read} The fields beside it are ignored: {}.", listed(self.ignored.iter()))
    }
}
