//! The options that a user sets for a server.

use std::fmt::Display;

/// Names and values, in the order in which they were first set.
#[derive(Clone, Debug, Default)]
pub(crate) struct Options {
    entries: Vec<(String, String)>,
    /// The options of which the server uses each line, and not only the last.
    repeatable: &'static [&'static str],
}

impl Options {
    /// Returns an empty list that keeps each value of the `repeatable` options.
    pub(crate) fn with_repeatable(repeatable: &'static [&'static str]) -> Self {
        Self { entries: vec![], repeatable }
    }

    /// Sets an option, and replaces its earlier value unless it is repeatable. The `reserved` options belong to the
    /// declaration itself.
    #[track_caller]
    pub(crate) fn set(&mut self, name: &str, value: impl Display, reserved: &[&str]) {
        let value = value.to_string();
        let is_valid = name.starts_with(|c: char| c.is_ascii_alphabetic())
            && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
        assert!(is_valid, "invalid option `{name}`: expected only its name, without leading dashes or a value");
        assert!(!value.contains(['\n', '\r']), "invalid value {value:?} of the option `{name}`: expected one line");
        assert!(
            !reserved.iter().any(|reserved| reserved.eq_ignore_ascii_case(name)),
            "cannot set the option `{name}`: the preset depends on its value; remove it, or start the server with \
             `process::command`"
        );
        let is_repeatable = self.repeatable.iter().any(|repeatable| repeatable.eq_ignore_ascii_case(name));
        // The new value must not precede a line that could override it: one in another case, or an included file.
        let may_set = |known: &str| known.eq_ignore_ascii_case(name) || known.to_lowercase().starts_with("include");
        match self.entries.iter().rposition(|(known, _)| may_set(known)) {
            Some(last) if !is_repeatable && self.entries[last].0 == name => self.entries[last].1 = value,
            _ => self.entries.push((name.into(), value)),
        }
    }

    /// Returns the value that was last set for an option, whose name may have any case.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.entries.iter().rfind(|(known, _)| known.eq_ignore_ascii_case(name)).map(|(_, value)| value.as_str())
    }

    /// Returns the text of a configuration file, with a line for each option.
    pub(crate) fn lines(&self, syntax: impl Fn(&str, &str) -> String) -> String {
        self.written(syntax).map(|line| line + "\n").collect()
    }

    /// Returns each option in the server's syntax.
    pub(crate) fn written(&self, syntax: impl Fn(&str, &str) -> String) -> impl Iterator<Item = String> {
        self.entries.iter().map(move |(name, value)| syntax(name, value))
    }
}
