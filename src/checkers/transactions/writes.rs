//! The index from a key and a value to their write.

use seedbed_formats::files::ImportError;
use seedbed_histories::history::Outcome;

use super::groups::Groups;
use super::history::{History, Step};
use crate::subject::NONE;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Write {
    pub value: u32,
    pub by: u32,
    /// The place of the write among the steps of the history.
    pub step: u32,
    /// What the write's transaction has written to the key before, or `NONE`.
    pub earlier: u32,
    /// The place of the write's transaction among the known writers, if a list has the value.
    pub writer: u32,
    /// Whether this is its transaction's last write to the key.
    pub is_last: bool,
    pub has_failed: bool,
}

/// For each key its writes, sorted by value. Those of one value are in the order of the history,
/// except that the failed ones come last.
#[derive(Debug)]
pub(super) struct Writes {
    pub by_key: Groups<Write>,
    /// A key, and two writes of one value to it that have not failed.
    repeated: Option<(u32, [Write; 2])>,
}

impl Writes {
    pub fn of(history: &History) -> Writes {
        let entries = (0..).zip(&history.transactions).flat_map(|(by, transaction)| {
            let has_failed = transaction.outcome == Outcome::Failed;
            transaction.steps.clone().filter_map(move |step| {
                let Step::Write(key, value) = history.steps[step as usize] else { return None };
                let (earlier, writer) = (NONE, NONE);
                Some((key, Write { value, by, step, earlier, writer, is_last: true, has_failed }))
            })
        });
        let keys = history.keys.values.len();
        let (mut by_key, mut repeated) = (Groups::new(keys, entries), None);
        for key in 0..keys as u32 {
            let writes = by_key.of_mut(key);
            for next in 1..writes.len() {
                if writes[next - 1].by == writes[next].by {
                    writes[next - 1].is_last = false;
                    writes[next].earlier = writes[next - 1].value;
                }
            }
            writes.sort_by_key(|write| 2 * u64::from(write.value) + u64::from(write.has_failed));
            let repeats = |two: &&[Write]| two[0].value == two[1].value && !two[1].has_failed;
            repeated =
                repeated.or(writes.windows(2).find(repeats).map(|two| (key, [two[0], two[1]])));
        }
        Writes { by_key, repeated }
    }

    /// The index of the first write of a value. Most tests count the values of each key up, and
    /// then no search is needed.
    #[inline]
    pub fn find(&self, key: u32, value: u32) -> Option<usize> {
        let writes = self.by_key.of(key);
        let has_value = |index: usize| writes.get(index).is_some_and(|write| write.value == value);
        let mut index = value.checked_sub(writes.first()?.value)? as usize;
        if !has_value(index) || has_value(index.wrapping_sub(1)) {
            index = writes.partition_point(|write| write.value < value);
        }
        has_value(index).then(|| self.by_key.range(key).start + index)
    }

    /// The first write of a value that is written.
    #[inline]
    pub fn first(&self, key: u32, value: u32) -> Write {
        self.by_key.items[self.find(key, value).expect("the value is written")]
    }

    /// All writes of a value.
    pub fn all(&self, key: u32, value: u32) -> &[Write] {
        let writes = self.by_key.of(key);
        let rest = &writes[writes.partition_point(|write| write.value < value)..];
        &rest[..rest.partition_point(|write| write.value == value)]
    }

    /// Checks that no value is written to a key twice. A write that failed may be tried again.
    pub fn check_unique(&self, history: &History) -> Result<(), ImportError> {
        let Some((key, writes)) = self.repeated else { return Ok(()) };
        let [first, line] = writes.map(|write| history.transactions[write.by as usize].line);
        let first = first.map(|line| format!(", first on line {line}")).unwrap_or_default();
        let (key, value) = (history.key_word(key), history.word(writes[0].value));
        let reason = format!(
            "{value} is appended to key {key} twice{first}. The elements of a list must be unique, \
             so that each read identifies the appends that it observed"
        );
        Err(ImportError { file: history.file.clone(), line: line.unwrap_or(0), reason })
    }
}
