//! The short help: `-h` shows the common options of a command, and `--help` all of them.

use clap::{Arg, Command};

/// The last line of the list of commands.
pub(super) const FIRST_STEP: &str =
    "To begin, describe your service in a test or a file, and use `run --search auto`. See docs/auto.md.";

/// The options that `-h` shows. The other commands have only a few.
const COMMON: [(&str, &[&str]); 11] = [
    ("test", &["seeds", "time", "search", "server", "deployment", "package"]),
    ("exec", &["seeds", "time", "search", "env", "server", "deployment"]),
    ("crash", &["check", "setup", "errors", "time"]),
    ("run", &["search", "time", "focus", "seeds", "strict", "package"]),
    ("new", &["from", "package"]),
    ("accept", &["reason"]),
    ("confirm", &["build", "package"]),
    ("replay", &["trace", "file"]),
    ("debug", &["at", "process", "disk", "file"]),
    ("check", &["model", "level", "initial"]),
    ("pin", &["file"]),
];

/// Hides the uncommon options of a command from its `-h`.
pub(super) fn shorten(command: Command) -> Command {
    let Some((_, common)) = COMMON.iter().find(|(name, _)| *name == command.get_name()) else { return command };
    let hide = |arg: Arg| {
        let is_uncommon = arg.get_long().is_some_and(|long| !common.contains(&long));
        arg.hide_short_help(is_uncommon)
    };
    command.mut_args(hide).after_help("These are the common options; `--help` shows all.").after_long_help("")
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;
    use crate::args::Cli;

    /// The columns and the lines of one screen.
    const SCREEN: (usize, usize) = (100, 30);

    #[test]
    fn short_help_has_the_common_options_and_long_help_has_all() {
        for (name, common) in COMMON {
            let mut command = Cli::command().find_subcommand(name).unwrap().clone();
            let mut shown = |is_long: bool| -> Vec<String> {
                let help = if is_long { command.render_long_help() } else { command.render_help() }.to_string();
                assert_eq!(help.contains("`--help` shows all"), !is_long, "{help}");
                let is_listed = |long: &&str| {
                    let mut names = help.lines().filter_map(|line| line.get(6..)?.strip_prefix("--"));
                    names.any(|rest| rest.split([' ', '[']).next() == Some(*long))
                };
                let longs = command.get_arguments().filter_map(Arg::get_long);
                longs.filter(is_listed).filter(|long| *long != "help").map(str::to_owned).collect()
            };
            let (short, long) = (shown(false), shown(true));
            assert!(short.len() == common.len() && short.iter().all(|it| common.contains(&&**it)), "{name}: {short:?}");
            let options = command.get_arguments().filter(|arg| !arg.is_hide_set()).filter_map(Arg::get_long);
            assert!(options.filter(|option| *option != "help").eq(&long), "{name}: {long:?}");
        }
    }

    #[test]
    fn short_help_of_each_command_fits_on_a_screen() {
        let root = Cli::command();
        for command in root.get_subcommands().chain([&root]) {
            let help = command.clone().term_width(SCREEN.0).render_help().to_string();
            assert!(help.lines().count() <= SCREEN.1, "{help}");
        }
    }
}
