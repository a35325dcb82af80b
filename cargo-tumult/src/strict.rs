//! The option `--strict`, which all commands with a verdict share.

use std::path::PathBuf;

use clap::Args;

const VARIABLE: &str = "TUMULT_STRICT";

/// Whether warnings fail a test.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Args)]
pub(crate) struct Strict {
    /// Treat warnings as test failures, like `TUMULT_STRICT=1`.
    #[arg(long)]
    strict: bool,
}

impl Strict {
    /// Returns whether the option or the variable is set.
    pub(crate) fn is_on(self) -> bool {
        self.strict || std::env::var(VARIABLE).is_ok_and(|value| value.trim() == "1")
    }

    /// Returns the variable that passes the option on to a test.
    pub(crate) fn variable(self) -> Option<(&'static str, PathBuf)> {
        self.strict.then(|| (VARIABLE, "1".into()))
    }
}
