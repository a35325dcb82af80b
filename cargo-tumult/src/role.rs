//! The roles in which this executable starts itself. The first argument names the role.

use std::process::Command;

use crate::error::Error;

/// Runs simulations, with the arguments of `cargo-tumult-simulator`.
pub(crate) const SIMULATOR: &str = "--as-simulator";

/// Returns a command that starts this executable in a role.
pub(crate) fn command(role: &str) -> Result<Command, Error> {
    let this = std::env::current_exe().map_err(|e| Error::new(format!("find this command: {e}; mount /proc")))?;
    let mut command = Command::new(this);
    // Reports repeat the name by which the user has started the command.
    #[cfg(unix)]
    std::os::unix::process::CommandExt::arg0(&mut command, std::env::args_os().next().unwrap_or_default());
    command.arg(role);
    Ok(command)
}
