//! The command line.

mod help;

use std::ffi::OsString;
use std::num::IntErrorKind;
use std::path::PathBuf;

use clap::{Arg, Args, CommandFactory as _, FromArgMatches as _, Parser, Subcommand, ValueEnum};
use tumult_runner::search::command_name;

use crate::bundle::{Name, Number};
use crate::check::Check;
use crate::copied;
use crate::debug::Debugging;
use crate::files;
use crate::frameworks::Framework;
use crate::handles::RunName;
use crate::instrument;
use crate::learn::Learn;
use crate::messages;
use crate::ordinary::{Build, Crash, Exec, Machine, Test};
use crate::realism::Realism;
use crate::strict::Strict;

/// Deterministic simulation testing: runs tests, experiments and failure modes.
#[derive(Debug, Parser)]
#[command(name = "cargo-tumult", bin_name = command_name(), version, max_term_width = 120)]
#[command(after_help = help::FIRST_STEP, mut_subcommands(help::shorten))]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Command,
}

/// The subcommand.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Find flaky tests: run each test of a package, unchanged, with several simulation seeds.
    ///
    /// The package does not need to depend on tumult. Each flaky test gets a report and a command that replays the
    /// failure. A test that fails with every seed also runs once outside the simulation. See docs/flaky-tests.md.
    ///
    /// Exit status: 0 if every test passed, is not supported, or fails only with slow threads; otherwise 1.
    Test(Box<Test>),
    /// Run a program in the simulation, with one seed or with many.
    ///
    /// The program can read the current directory, and its writes stay in the simulation. It never runs outside the
    /// simulation.
    ///
    /// Exit status: 0 if the program exited with 0 for every seed, otherwise 1.
    Exec(Exec),
    /// Cut the power at every write, sync and rename of a program, and check each disk state.
    ///
    /// All commands run in the simulation. They can read the current directory, but never change real files. The result
    /// is a list of distinct causes, each with the lost operation and the missing sync. See docs/crash-points.md.
    ///
    /// Exit status: 0 if the check always passed, 1 if it failed, 2 if the search could not start, and 3 if `--time`
    /// ran out before a failure was found.
    Crash(Crash),
    /// Print how cargo starts a test binary, for which `test` names this command as the runner.
    #[command(hide = true)]
    DescribeTest(Passed),
    /// Run all tests, experiments and failure modes, and print a table of the results.
    ///
    /// In a package directory, this runs that package. In the workspace root, it runs the packages listed under
    /// `[workspace.metadata.tumult] packages = ["…"]` in Cargo.toml, or else the default members that depend on
    /// tumult-sim.
    ///
    /// If FILTER is the name of a campaign, this runs the campaign with the arguments that follow. A campaign is an
    /// example program whose name begins with `campaign_` or `soak_`. `[package.metadata.tumult.campaigns]` in
    /// Cargo.toml assigns names to a campaign's subcommands.
    ///
    /// If FILTER is an experiment file (`.toml` or `.toon`), this runs it and any files that follow. Experiment files
    /// do not need a package. See docs/experiment-files.md.
    Run(Run),
    /// Write the flows of an experiment file from the HTTP requests of your own tests.
    ///
    /// The command runs in the simulation, against the machines of the file: a test suite, a k6 or Hurl script, or a
    /// script with curl. Each route by which it writes gets a flow, if that passes repeatedly. Without the file, this
    /// first drafts one from the Compose file in its directory. See docs/reference/learning.md.
    Learn(Learn),
    /// Create a failure mode, from a failing run or from a template.
    ///
    /// With `--from`, the test that produced the token becomes an unfixed failure mode: the run is pinned, and a
    /// description is drafted from its report. If the test uses only random faults, the faults left after shrinking
    /// become the trigger. The test is copied within its file, or converted in place if NAME is the test's name.
    ///
    /// An experiment file is copied to a new file beside it. A finding of `auto` no longer fails that search while its
    /// failure mode is open. See docs/reference/findings.md.
    ///
    /// The template is a directory with spec.md and mod.rs, next to the package's other failure modes or in the root of
    /// its library. It compiles, but its tests fail and list the missing parts until you fill them in.
    New(New),
    /// Accept a finding of `auto` with a reason, so that it causes no failure or warning.
    ///
    /// The command writes the finding to `tumult-regressions/`, with one file per test. See docs/reference/findings.md.
    Accept(Accept),
    /// Check that fixed failure modes still catch their bugs.
    ///
    /// For each failure mode with `bug_version`, `bug_revision` or `bug_patch`, this builds a copy of the workspace
    /// that has the bug, in target/tumult-confirm, and runs the current scenario there. See docs/failure-modes.md.
    ///
    /// For an experiment file, it copies the repository of the file. See docs/reference/findings.md.
    ///
    /// Exit status: 0 if every failure mode passes on the current code and fails with its symptom in the copy,
    /// otherwise 1.
    Confirm(Confirm),
    /// Replay a run from the token on the REPLAY line of its report.
    Replay(Replay),
    /// Replay a run under gdb, and stop at its failure, at an event or at a time.
    ///
    /// In gdb, `tumult back` and `tumult goto` move through the run by replaying it. An executable is shown as a core
    /// file. See docs/debugging.md.
    Debug(Debugging),
    /// Write an HTML report of the latest results of all tests, with links to failing runs.
    Report,
    /// Merge results from several CI machines, listing each failure once.
    ///
    /// Each DIR contains one machine's artifacts (`target/tumult`), or one subdirectory per machine. The output says how
    /// often and where each failure occurred, as a table, an HTML report, and JUnit XML for the CI system.
    ///
    /// Exit status: 0 if all tests passed on all machines, otherwise 1.
    Merge(Merge),
    /// Check recorded histories of a real system for linearizability or transaction isolation.
    ///
    /// Prints a line for each file, and explains each violation. Supported formats are JSON lines, Jepsen's EDN, and
    /// Jepsen's text log. See docs/consistency.md.
    ///
    /// Exit status: 0 if all histories are consistent; 1 if one is not, even if another file is unreadable; otherwise 2,
    /// if a file is empty or unreadable, or a check is undecided.
    Check(Check),
    /// Save a failing run as a regression test, which is replayed before any seeds are tried.
    ///
    /// The command first replays the run to check that it fails. It then writes the token, the failure and its cause to
    /// `tumult-regressions/` in the package's directory, with one file per test.
    Pin(Pin),
    /// Query the journals of all runs with SQL; see `query --help`.
    #[command(disable_help_flag = true)]
    Query(Passed),
    /// Send the journals of runs to an OpenTelemetry collector; see `export --help`.
    #[command(disable_help_flag = true)]
    Export(Passed),
    /// List the experiment runs that may support each requirement of a regulatory framework.
    ///
    /// The report contains the SHA-256 of each journal. Requirements without evidence come first. Runs that reproduce a
    /// failure on purpose are left out.
    Evidence(Evidence),
    /// Compare the authors' estimates with the observed outcomes.
    ///
    /// The results are grouped by team, target and failure mode, and flag authors whose confidence exceeds their accuracy.
    Estimates,
}

/// Options of `cargo tumult evidence`.
#[derive(Debug, Args, PartialEq, Eq)]
pub(crate) struct Evidence {
    /// Regulatory framework.
    #[arg(long, value_name = "NAME", required_unless_present = "verify", ignore_case = true)]
    pub(crate) framework: Option<Framework>,
    /// Output format.
    #[arg(long, value_name = "FORMAT", default_value = "md", conflicts_with = "verify")]
    pub(crate) format: Format,
    /// Write the report to a file instead of standard output.
    #[arg(long, value_name = "FILE", conflicts_with = "verify")]
    pub(crate) output: Option<PathBuf>,
    /// Check that the journals of an existing report still exist and are unchanged, instead of creating a report.
    #[arg(long, value_name = "FILE", conflicts_with = "framework")]
    pub(crate) verify: Option<PathBuf>,
}

/// The output format of an evidence report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// Markdown.
    Md,
    /// An HTML report.
    Html,
    /// JSON.
    Json,
}

/// Options of `cargo tumult run`.
#[derive(Debug, Args, Default, PartialEq, Eq)]
pub(crate) struct Run {
    /// Run only tests whose name contains this text, for example `FM_001`, `"lost wake-up"`, `repro` or `log::tests`.
    /// Alternatively, the experiment file to run.
    pub(crate) filter: Option<String>,
    /// Number of seeds per test [default: the number that the test declares].
    ///
    /// With this option, a failure mode that does not reproduce is only a warning.
    #[arg(long, value_name = "N", value_parser = at_least_one, allow_negative_numbers = true)]
    pub(crate) seeds: Option<u64>,
    /// Maximum search time per test, for example 500ms, 60s, 5m or 1h.
    #[arg(long, value_name = "TIME", value_parser = time, allow_hyphen_values = true)]
    pub(crate) time: Option<String>,
    /// Time to spend on additional seeds after the normal run, shared by all tests, for example 10m.
    ///
    /// A test gets more time if it still finds new behaviour, it failed in the last week, or its outcome differed from
    /// its estimate.
    #[arg(long, value_name = "TIME", value_parser = time, allow_hyphen_values = true)]
    #[arg(conflicts_with_all = ["seeds", "time"])]
    pub(crate) total_time: Option<String>,
    /// Number of seeds to run in parallel per test [default: number of cores].
    #[arg(long, short, value_name = "N", value_parser = at_least_one, allow_negative_numbers = true)]
    pub(crate) jobs: Option<u64>,
    /// Search strategy; `auto` divides its time among all searches [default: as declared].
    ///
    /// `requests` injects faults at each distinct request of one run, and `races` overlaps them.
    #[arg(long, value_name = "KIND", value_parser = ["auto", "seeds", "rates", "guided", "portfolio", "requests", "races"])]
    pub(crate) search: Option<String>,
    /// Restrict `auto`, or a request or race search, to a machine, to `startup`, to `deploy`, or to the requests with these words. Can be repeated.
    #[arg(long, value_name = "PART")]
    pub(crate) focus: Vec<String>,
    /// Disk model, which decides what survives a power loss [default: as declared, or ext4 for experiment files and
    /// posix for tests].
    #[arg(long, value_name = "MODEL", value_parser = ["ext4", "posix"])]
    pub(crate) disk: Option<String>,
    #[command(flatten)]
    pub(crate) realism: Realism,
    #[command(flatten)]
    pub(crate) strict: Strict,
    /// Format of the results on standard output.
    #[arg(long, value_name = "FORMAT", value_enum, default_value_t)]
    pub(crate) message_format: messages::Format,
    /// Run only this package of the workspace; can be repeated.
    #[arg(long = "package", short, value_name = "NAME")]
    pub(crate) packages: Vec<String>,
    #[command(flatten)]
    pub(crate) features: Features,
    /// Arguments for the campaign, for example `--help`, or additional experiment files.
    #[arg(trailing_var_arg = true, allow_hyphen_values = true, requires = "filter", value_name = "ARGUMENTS")]
    pub(crate) arguments: Vec<OsString>,
}

/// The features and the instrumentation with which the tests are built.
#[derive(Clone, Debug, Args, Default, PartialEq, Eq)]
pub(crate) struct Features {
    /// Comma-separated list of features to activate; can be repeated.
    #[arg(long = "features", short = 'F', value_name = "FEATURES")]
    named: Vec<String>,
    /// Activate all features.
    #[arg(long = "all-features")]
    all: bool,
    /// Do not activate the `default` feature.
    #[arg(long = "no-default-features")]
    no_default: bool,
    /// Build with compiler instrumentation, in a separate directory: threads also switch at loads and stores, and
    /// reports name suspect lines. Requires x86-64 Linux. See docs/instrumentation.md.
    #[arg(long)]
    pub(crate) instrument: bool,
}

impl Features {
    /// Returns the options for [`test_command`](crate::cargo::test_command).
    pub(crate) fn options(&self) -> Vec<String> {
        let mut options: Vec<String> =
            self.named.iter().flat_map(|names| ["--features".to_owned(), names.clone()]).collect();
        options.extend(self.all.then(|| "--all-features".to_owned()));
        options.extend(self.no_default.then(|| "--no-default-features".to_owned()));
        options.extend(self.instrument.then(|| instrument::OPTION.to_owned()));
        options
    }
}

/// Options of `cargo tumult merge`.
#[derive(Debug, Args)]
pub(crate) struct Merge {
    /// Directories that contain the machines' artifacts.
    #[arg(required = true, value_name = "DIR")]
    pub(crate) folders: Vec<PathBuf>,
    /// Previous `merged.json` to compare the failures with [default: the one in the output directory].
    #[arg(long, value_name = "FILE")]
    pub(crate) last: Option<PathBuf>,
    /// Directory for merged.json, report.html and junit.xml [default: target/tumult-merged].
    #[arg(long, value_name = "DIR")]
    pub(crate) output: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) strict: Strict,
}

/// Options of `cargo tumult new`.
#[derive(Debug, Args)]
pub(crate) struct New {
    /// ID of the failure mode, for example `FM_012`, or `FM_4393` to match an issue number.
    pub(crate) id: Number,
    /// Name of the failure mode, for example "lost wake-up".
    pub(crate) name: Name,
    /// Package in which to create the failure mode.
    #[arg(long, short, value_name = "NAME", conflicts_with = "from")]
    pub(crate) package: Option<String>,
    /// Failing run of a simulation test or an experiment file: its token, its handle, or the ID of a finding.
    #[arg(long, value_name = "TOKEN")]
    pub(crate) from: Option<RunName>,
    /// Experiment file that produced the token.
    #[arg(long, value_name = "FILE", requires = "from")]
    pub(crate) file: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) features: Features,
}

/// Options of `cargo tumult accept`.
#[derive(Debug, Args)]
pub(crate) struct Accept {
    /// ID of a finding, from the list of the search.
    pub(crate) finding: RunName,
    /// Why the finding needs no fix.
    #[arg(long, value_name = "TEXT", value_parser = reason)]
    pub(crate) reason: String,
    #[command(flatten)]
    pub(crate) origin: Origin,
}

/// Options of `cargo tumult confirm`.
#[derive(Debug, Args)]
pub(crate) struct Confirm {
    /// ID of a failure mode, part of its name, or an experiment file [default: all in the workspace].
    pub(crate) filter: Option<String>,
    /// Additional experiment files.
    #[arg(value_name = "FILE")]
    pub(crate) files: Vec<PathBuf>,
    /// Shell command that builds the programs of an experiment file, in the root of the copy that has the bug.
    #[arg(long, value_name = "COMMAND")]
    pub(crate) build: Option<String>,
    /// Check only this package of the workspace; can be repeated.
    #[arg(long = "package", short, value_name = "NAME")]
    pub(crate) packages: Vec<String>,
    #[command(flatten)]
    pub(crate) features: Features,
}

/// Options of `cargo tumult pin`.
#[derive(Debug, Args)]
pub(crate) struct Pin {
    /// Token from the REPLAY line of a report (`tm1:…`), handle from its PIN line, either whole line, or ID of a finding.
    pub(crate) token: RunName,
    #[command(flatten)]
    pub(crate) origin: Origin,
}

/// The options that find the test of a token.
#[derive(Debug, Args)]
pub(crate) struct Origin {
    /// Experiment file that produced the token.
    #[arg(long, value_name = "FILE", conflicts_with = "exec")]
    pub(crate) file: Option<PathBuf>,
    /// The `exec` or `crash` command line that produced the token, as a single argument.
    #[arg(long, value_name = "COMMAND")]
    pub(crate) exec: Option<String>,
    /// The `--check` script that was passed to `crash`.
    #[arg(long, value_name = "SCRIPT", requires = "exec", allow_hyphen_values = true)]
    pub(crate) check: Option<String>,
    /// The `--setup` script that was passed to `crash`.
    #[arg(long, value_name = "SCRIPT", requires = "check", allow_hyphen_values = true)]
    pub(crate) setup: Option<String>,
    #[command(flatten)]
    pub(crate) build: Build,
    #[command(flatten)]
    pub(crate) machine: Machine,
}

impl Origin {
    /// Returns the options as a command line has them.
    pub(crate) fn options(&self) -> Vec<String> {
        let file = self.file.iter().map(|file| format!("--file={}", file.display()));
        let lines = [("exec", &self.exec), ("check", &self.check), ("setup", &self.setup)];
        let lines = lines.into_iter().filter_map(|(option, line)| Some(format!("--{option}={}", line.as_ref()?)));
        file.chain(lines).chain(self.build.options()).chain(self.machine.options()).collect()
    }
}

/// Arguments that are passed on to a separate command.
#[derive(Debug, Args)]
pub(crate) struct Passed {
    /// Arguments for the command, for example `--named recovery-trend`.
    #[arg(trailing_var_arg = true, allow_hyphen_values = true, value_name = "ARGUMENTS")]
    pub(crate) args: Vec<OsString>,
}

/// Options of `cargo tumult replay`.
#[derive(Debug, Args)]
pub(crate) struct Replay {
    /// Token from the REPLAY line of a report (`tm1:…`), handle from its PIN line, either whole line, or ID of a finding.
    pub(crate) token: RunName,
    /// Print the run's events to standard output, one per line.
    #[arg(long)]
    pub(crate) trace: bool,
    /// Write the run's packets to this file, for Wireshark.
    #[arg(long, value_name = "FILE")]
    pub(crate) pcap: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) origin: Origin,
}

impl Cli {
    /// Parses the arguments after the name of the program. Invalid arguments end the process with a message.
    pub(crate) fn of(arguments: &[OsString]) -> Self {
        Self::try_of(std::env::args_os().take(1).chain(arguments.iter().cloned())).unwrap_or_else(|error| error.exit())
    }

    fn try_of(command_line: impl IntoIterator<Item = OsString>) -> Result<Self, clap::Error> {
        let words = prepared(command_line);
        let parsed = Self::try_parse_from(&words)?;
        if !matches!(&parsed.command, Command::Run(run) if files::first(run).is_some()) {
            return Ok(parsed);
        }
        // Only a campaign has options of its own. After an experiment file, every option belongs to `run`.
        let only_files = |arguments: Arg| arguments.trailing_var_arg(false).allow_hyphen_values(false);
        let command = Self::command().mut_subcommand("run", |run| run.mut_arg("arguments", only_files));
        Self::from_arg_matches(&command.try_get_matches_from(words)?)
    }
}

/// Returns the arguments in the form that clap parses.
fn prepared(args: impl IntoIterator<Item = OsString>) -> Vec<OsString> {
    let mut all = copied::joined(without_cargo(args));
    // `cargo test` takes the options of the harness after `--`, and nextest before it.
    if all.get(1).is_some_and(|command| command == "test")
        && let Some(separator) = all.iter().position(|word| word == "--")
    {
        let has_filter = all[separator..].iter().any(|word| !word.as_encoded_bytes().starts_with(b"-"));
        all.splice(separator..=separator, has_filter.then(|| "--after-separator".into()));
    }
    all
}

/// Removes the argument `tumult` that cargo inserts: cargo runs `cargo-tumult tumult …`, a user may run `cargo-tumult
/// …`.
fn without_cargo(args: impl IntoIterator<Item = OsString>) -> impl Iterator<Item = OsString> {
    args.into_iter().enumerate().filter(|(i, arg)| *i != 1 || arg != "tumult").map(|(_, arg)| arg)
}

pub(crate) fn at_least_one(text: &str) -> Result<u64, String> {
    match text.replace('_', "").parse::<u64>() {
        Ok(n) if n > 0 => Ok(n),
        Err(e) if *e.kind() == IntErrorKind::PosOverflow => Err(format!("expected an integer of at most {}", u64::MAX)),
        _ => Err("expected an integer of at least 1, for example 500".into()),
    }
}

fn reason(text: &str) -> Result<String, &'static str> {
    let words: Vec<&str> = text.split_whitespace().collect();
    if words.is_empty() { Err("expected a few words for the reviewers of this change") } else { Ok(words.join(" ")) }
}

/// Checks a duration. The tests parse the text themselves; checking it here reports a mistake once and before the
/// build.
pub(crate) fn time(text: &str) -> Result<String, String> {
    match tumult_base::parse_duration(text) {
        Ok(duration) if duration.is_zero() => Err("expected a duration above 0, for example 60s".into()),
        Ok(_) => Ok(text.to_owned()),
        Err(_) => Err("expected a duration with its unit: 500ms, 60s, 5m or 1h, up to 584 years".into()),
    }
}

#[cfg(test)]
mod tests;
