//! Why a setting is refused.

/// The error for an invalid setting.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum BadParam {
    /// The text is not of the form `key=value`.
    #[error("`{0}` is not of the form key=value")]
    Form(String),
    /// There is no setting with this name. The second field suggests known names.
    #[error("there is no parameter `{0}`; {1}")]
    Unknown(String, String),
    /// The scenario fixes the value of this setting.
    #[error("`{key}={asked}` is not possible: the scenario sets it to {made}")]
    Decided {
        /// The name of the setting.
        key: String,
        /// The requested value.
        asked: String,
        /// The scenario's value.
        made: String,
    },
    /// The settings contradict each other or the scenario.
    #[error("invalid settings: {0}")]
    Together(String),
    /// The value is of the wrong kind or out of range.
    #[error("`{value}` is not a valid value for `{key}`: {reason}")]
    Value {
        /// The name of the setting.
        key: String,
        /// The given value.
        value: String,
        /// Why the value is invalid.
        reason: String,
    },
}
