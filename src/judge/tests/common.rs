//! Writes small histories into files, and judges them as `seedbed judge` does.

use std::fs;

use seedbed_judge::recorded::{Initial, Judgement, Request};

/// A history in a temporary folder, and how it is judged.
pub struct Recording {
    pub request: Request,
    folder: tempfile::TempDir,
}

impl Recording {
    /// Some files with their names.
    pub fn of_files(files: &[(&str, &str)]) -> Recording {
        let folder = tempfile::tempdir().unwrap();
        for (name, text) in files {
            fs::write(folder.path().join(name), text).unwrap();
        }
        Recording { request: Request::new([folder.path()], &["linearizable"]), folder }
    }

    pub fn of(text: &str) -> Recording {
        Recording::of_files(&[("history", text)])
    }

    /// The models, between commas.
    pub fn models(mut self, models: &str) -> Recording {
        self.request.models = models.split(',').map(str::to_owned).collect();
        self
    }

    pub fn initial(mut self, initial: &str) -> Recording {
        self.request.options.initial = Some(Initial::parse(initial));
        self
    }

    pub fn fields(mut self, fields: &str) -> Recording {
        self.request.fields = Some(fields.parse().unwrap());
        self
    }

    pub fn judged(&self, object: &str) -> Judgement {
        self.request.clone().judge(object).unwrap()
    }

    /// The output or the error, without the name of the folder.
    pub fn says(&self, object: &str) -> String {
        let said = match self.request.clone().judge(object) {
            Ok(judgement) => judgement.to_string(),
            Err(error) => format!("refused: {error}"),
        };
        said.replace(&*self.folder.path().join("").to_string_lossy(), "")
    }

    /// Checks that the output has each of some texts, and none of those that begin with `!`.
    #[track_caller]
    pub fn assert_says(&self, object: &str, texts: &[&str]) {
        let said = self.says(object);
        for text in texts {
            let is_right = match text.strip_prefix('!') {
                Some(unwanted) => !said.contains(unwanted),
                None => said.contains(text),
            };
            assert!(is_right, "expected {text:?} of:\n{said}");
        }
    }
}

/// Calls one after the other in EDN, between semicolons: `0 write 1`, `1 read -> 1`. An end after
/// `?` is an `info`, and one after `!` a `fail`.
pub fn edn(calls: &str) -> String {
    let mut text = String::new();
    for call in calls.split(';').map(str::trim) {
        let (call, end) = call.split_once(" -> ").unwrap_or((call, ""));
        let [process, f, value] = [0, 1, 2].map(|n| call.splitn(3, ' ').nth(n).unwrap_or("nil"));
        let (kind, returned) = match end.split_at_checked(1) {
            None => ("ok", value),
            Some(("?", returned)) => ("info", returned),
            Some(("!", returned)) => ("fail", returned),
            Some(_) => ("ok", end),
        };
        for (kind, value) in [("invoke", value), (kind, returned)] {
            text += &format!("{{:process {process} :type :{kind} :f :{f} :value {value}}}\n");
        }
    }
    text
}

/// Calls one after the other in JSON lines, from the notation that `edn` takes. The values are
/// written in JSON.
pub fn json(calls: &str) -> String {
    let event = |line: &str| {
        let words: Vec<&str> = line.splitn(8, ' ').collect();
        let [process, kind, f] = [1, 3, 5].map(|n| words[n].trim_start_matches(':'));
        let value = words[7].replace("nil", "null");
        format!("{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{value}\n")
    };
    edn(calls).lines().map(event).collect()
}
