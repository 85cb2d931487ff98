//! What `--set KEY=VALUE` changes in a cluster file.

use seedbed_support::spelling::hint;

use super::file::File;
use super::targets;
use crate::harness::options::values;
use crate::harness::points::SPARED_POINTS;

/// The top-level keys of a cluster file that `--set` may change.
const KEYS: [&str; 8] = [
    "date",
    "file-system",
    "may-stay-unavailable",
    "model",
    "one-file-system",
    "operations",
    "preemptions",
    "recovery",
];

/// The message for a top-level `key` that a file has in `table`; `None` for any other key.
pub fn misplaced(key: &str, table: &str) -> Option<String> {
    KEYS.contains(&key).then(|| format!("`{key}` belongs above all tables, and not in `{table}`"))
}

/// The items of a list such as `a,b` or `["a", "b"]`.
fn items(list: &str) -> Vec<String> {
    let items = list.trim_matches(['[', ']']).split(',').map(|it| it.trim_matches([' ', '"']));
    items.filter(|item| !item.is_empty()).map(Into::into).collect()
}

/// The items of a list of points, whose names have commas of their own.
pub fn points(list: &str) -> Vec<String> {
    let list = list.replace(", after ", " after ").replace(", in its ", "\n in its ");
    items(&list).into_iter().map(|point| point.replace('\n', ",")).collect()
}

/// Applies one `--set KEY=VALUE` to a file: changes a parameter, or else a top-level key or the
/// targets of faults.
pub fn apply(file: &mut File, setting: &str) -> Result<(), String> {
    let (key, value) =
        setting.split_once('=').ok_or_else(|| format!("`--set {setting}` needs KEY=VALUE"))?;
    if let Some(parameter) = file.parameters.get_mut(key) {
        *parameter = value.into();
        return Ok(());
    }
    let takes = |what: &str| format!("`--set {key}` takes {what}");
    match key.replace('_', "-").as_str() {
        "date" => file.date = Some(value.into()),
        "file-system" => {
            let parsed = toml::Value::from(value).try_into();
            file.file_system = parsed.map_err(|_| takes("`posix` or `journaled`"))?;
        }
        "may-stay-unavailable" => {
            file.may_stay_unavailable = value.parse().map_err(|_| takes("`true` or `false`"))?;
        }
        "model" => file.model = Some(value.to_owned()),
        "one-file-system" => {
            file.one_file_system = value.parse().map_err(|_| takes("`true` or `false`"))?;
        }
        "operations" => file.operations = Some(items(value)),
        "preemptions" => {
            file.preemptions = value.parse().map_err(|_| takes("`true` or `false`"))?
        }
        "recovery" => {
            let seconds = values::seconds(value);
            file.recovery = Some(seconds.map_err(|_| takes("a time, such as 10s"))?);
        }
        SPARED_POINTS => {
            file.faults.insert(SPARED_POINTS.to_owned(), points(value));
        }
        name if targets::SETTINGS.contains(&name) => {
            file.faults.insert(name.to_owned(), items(value));
        }
        _ => {
            let known =
                file.parameters.keys().map(String::as_str).chain(KEYS).chain(targets::SETTINGS);
            return Err(format!(
                "`--set` has no setting `{key}`; {}",
                hint(key, "settings", known)
            ));
        }
    }
    Ok(())
}
