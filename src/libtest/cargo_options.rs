//! The options with which the user has started `cargo test`, as far as they decide which tests a
//! package has and what these do.

use super::manifest::Manifest;
use super::run_of;

/// Options without a value.
const FLAGS: [&str; 7] = [
    "--all-features",
    "--no-default-features",
    "--release",
    "-r",
    "--all-targets",
    "--examples",
    "--benches",
];

#[derive(Debug, Default)]
pub struct CargoOptions {
    /// All but the features, as words of a command.
    others: Vec<String>,
    /// The features of this package. Cargo refuses those of others after `-p`.
    features: Vec<String>,
}

impl CargoOptions {
    pub fn of_this_run(manifest: &Manifest) -> CargoOptions {
        CargoOptions::parse(&run_of::cargo_arguments(), manifest)
    }

    fn parse(arguments: &[String], manifest: &Manifest) -> CargoOptions {
        // The `--profile` of nextest is not cargo's.
        let is_nextest = arguments.get(1).is_some_and(|it| it == "nextest");
        let profile = if is_nextest { "--cargo-profile" } else { "--profile" };
        let mut options = CargoOptions::default();
        let mut words = arguments.iter().map(String::as_str).take_while(|word| *word != "--");
        while let Some(word) = words.next() {
            let (name, joined) = match (word.split_once('='), word.strip_prefix("-F")) {
                (Some((name, value)), _) => (name, Some(value)),
                (None, Some(value)) if !value.is_empty() => ("-F", Some(value)),
                _ => (word, None),
            };
            let mut value = || joined.or_else(|| words.next()).unwrap_or_default();
            match name {
                "--features" | "-F" => {
                    options.features.extend(value().split([',', ' ']).map(str::to_owned));
                }
                "--example" | "--bench" => {
                    options.others.extend([name, value()].map(str::to_owned))
                }
                _ if name == profile => {
                    options.others.extend(["--profile", value()].map(str::to_owned));
                }
                _ if FLAGS.contains(&name) => options.others.push(name.to_owned()),
                _ => {}
            }
        }
        options.features.retain(|feature| {
            let first = feature.split('/').next().unwrap_or_default();
            !first.is_empty() && manifest.mentions(first)
        });
        options
    }

    /// The options as words of a command.
    pub fn words(&self) -> Vec<String> {
        let features = ["--features".to_owned(), self.features.join(",")];
        let features = features.into_iter().filter(|_| !self.features.is_empty());
        self.others.iter().cloned().chain(features).collect()
    }

    /// Whether these options enable a feature. Another package may enable further ones.
    pub fn enable(&self, manifest: &Manifest, feature: &str) -> bool {
        let has = |flag: &str| self.others.iter().any(|it| it == flag);
        let own = format!("{}/", manifest.package_name().unwrap_or_default());
        let mut enabled =
            Vec::from_iter(self.features.iter().map(|it| it.trim_start_matches(&own)));
        enabled.extend((!has("--no-default-features")).then_some("default"));
        let mut next = 0;
        while let Some(name) = enabled.get(next).copied() {
            let mut further = manifest.enabled_by(name);
            further.retain(|it| !enabled.contains(it));
            enabled.extend(further);
            next += 1;
        }
        has("--all-features") || enabled.contains(&feature)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MANIFEST: &str =
        "[package]\nname = \"lock\"\n[features]\ndefault = [\"big\"]\nslow = [\"big\"]\nbig=[]";

    fn parsed(line: &str) -> CargoOptions {
        let arguments = Vec::from_iter(line.split(' ').map(str::to_owned));
        CargoOptions::parse(&arguments, &Manifest::parse(MANIFEST))
    }

    #[test]
    fn a_command_has_the_features_the_targets_and_the_profile_of_the_run() {
        let cases = [
            ("cargo test -q safe", ""),
            ("cargo test -- --features slow", ""),
            ("cargo test --release --all-targets", "--release --all-targets"),
            ("cargo test --features=slow --profile ci", "--profile ci --features slow"),
            ("cargo-nextest nextest run --profile ci -F slow -Fbig", "--features slow,big"),
            ("cargo test --workspace --features other/slow,slo,lock/big", "--features lock/big"),
        ];
        for (line, expected) in cases {
            assert_eq!(parsed(line).words().join(" "), expected, "{line}");
        }
    }

    #[test]
    fn a_feature_is_enabled_by_default_or_by_another() {
        let enabled = |line: &str| {
            ["big", "slow"].map(|it| parsed(line).enable(&Manifest::parse(MANIFEST), it))
        };
        assert_eq!(enabled("cargo test"), [true, false]);
        assert_eq!(enabled("cargo test --no-default-features"), [false, false]);
        assert_eq!(enabled("cargo test --no-default-features -F lock/slow"), [true, true]);
        assert_eq!(enabled("cargo test --all-features"), [true, true]);
    }
}
