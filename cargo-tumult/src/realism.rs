//! The option `--realism`, which the commands that search seeds share.

use std::path::PathBuf;

use clap::Args;

#[derive(Args, Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Realism {
    /// With `adversarial`, the network and the disks also behave in ways that are legal but almost never seen in
    /// practice [default: as declared, or adversarial for simulation tests in Rust and typical for all others].
    #[arg(long = "realism", value_name = "LEVEL", value_parser = ["typical", "adversarial"])]
    level: Option<String>,
}

impl Realism {
    /// Returns the variable that passes the option to the library.
    pub(crate) fn variable(&self) -> Option<(&'static str, PathBuf)> {
        self.level.as_ref().map(|level| ("TUMULT_REALISM", level.into()))
    }
}
