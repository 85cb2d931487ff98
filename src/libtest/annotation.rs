//! Reports failures as GitHub Actions annotations, which appear beside the code.

use std::panic::Location;

/// Prints an annotation for a failure at a source location, if the test runs in GitHub Actions.
pub fn announce(name: &str, text: &str, place: &Location<'_>) {
    if std::env::var_os("GITHUB_ACTIONS").is_some() {
        let line = place.line().to_string();
        let file = place.file().replace(std::path::MAIN_SEPARATOR, "/");
        let properties = [("file", &*file), ("line", &line), ("title", name)];
        // GitHub reads commands at the start of a line, and libtest may have begun one.
        print!("\n{}", command(&properties, text));
    }
}

/// The workflow command for an error with these properties and this message.
pub fn command(properties: &[(&str, &str)], message: &str) -> String {
    let data = |text: &str| text.replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A");
    let value = |text: &str| data(text).replace(':', "%3A").replace(',', "%2C");
    let properties = properties.iter().map(|(name, text)| format!("{name}={}", value(text)));
    let properties = properties.collect::<Vec<_>>().join(",");
    format!("::error {properties}::{}\n", data(message))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What GitHub reads in a line: the properties in order, and the message.
    fn read(line: &str) -> Option<(Vec<(String, String)>, String)> {
        let plain = |text: &str| text.replace("%0D", "\r").replace("%0A", "\n");
        let value = |text: &str| plain(text).replace("%3A", ":").replace("%2C", ",");
        let percent = |text: String| text.replace("%25", "%");
        let (info, message) = line.strip_prefix("::")?.split_once("::")?;
        let properties = info.strip_prefix("error ")?.split(',').map(|property| {
            let (name, text) = property.split_once('=').expect("a property has a value");
            (name.to_owned(), percent(value(text)))
        });
        Some((properties.collect(), percent(plain(message))))
    }

    #[test]
    fn github_reads_what_was_written() {
        let texts = ["a/c: 1, 2", "100% %0A\r\n::error::x, y=z", "", "::", "%25%3A%2C"];
        for title in texts {
            for message in texts {
                let line = command(&[("file", "a,b:c"), ("title", title)], message);
                assert_eq!(line.matches(['\n', '\r']).count(), 1, "{line}");
                let file = ("file".to_owned(), "a,b:c".to_owned());
                let expected = (vec![file, ("title".to_owned(), title.to_owned())], message);
                let (properties, text) = read(line.trim_end()).expect("it is a command");
                assert_eq!((properties, text.as_str()), expected);
            }
        }
    }
}
