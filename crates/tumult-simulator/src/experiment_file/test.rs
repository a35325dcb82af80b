//! The table `test`: an existing test, such as a pytest file or a k6 script, as a client.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::Deserialize;
use tumult_base::judge::Ledger;
use tumult_scenario::sim::SimInternals as _;
use tumult_sim::Sim;
use tumult_sim::process::{self, Command, OrdinaryMachine};

use super::check::{self, is_positive};
use super::definition::Definition;
use super::problem::Problem;
use super::test_servers;
use super::values::{Span, Words};
use crate::plain_test;
use crate::programs::Needs;

/// The name of its machine.
pub(crate) const NAME: &str = "test";

/// A command that runs once on the machine `test`, in the directory of this file. The run waits for it, and fails unless
/// it exits with 0. With phases, it starts with DURING.
#[derive(Debug, Deserialize, PartialEq)]
#[serde(deny_unknown_fields, expecting = "a table with `command`")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct Test {
    /// The command. The program is a name in the real `PATH`, or a path relative to this file.
    pub(super) command: Words,
    #[serde(skip)]
    pub(super) needs: Needs,
    #[serde(skip)]
    pub(super) directory: PathBuf,
    /// Environment variables, in addition to those that lead to the `servers`.
    #[serde(default)]
    pub(super) env: BTreeMap<String, String>,
    /// Maps paths on the simulated disk to further real files or directories to copy there.
    #[serde(default)]
    pub(super) files: BTreeMap<String, String>,
    /// The virtual time after which the test counts as hung. Default: when it makes no progress.
    timeout: Option<Span>,
    /// Whether the test must also pass with the faults of `search` or `crash_states`. Default: its failures are listed.
    #[serde(default)]
    pub(super) must_pass: bool,
}

impl Test {
    pub(super) fn of(command: &[String]) -> Self {
        let (needs, directory, env, files) = Default::default();
        Self { command: Words(command.into()), needs, directory, env, files, timeout: None, must_pass: false }
    }

    pub(super) fn check(&self) -> Result<(), Problem> {
        check::files(NAME, &self.files)?;
        check::variables(NAME, &self.env)?;
        self.timeout.map_or(Ok(()), |timeout| is_positive(timeout.0, "test.timeout"))
    }

    /// Adds the test, after the machines of its file.
    pub(super) fn declare(&self, sim: &mut Sim, definition: &'static Definition) {
        let (program, arguments) = self.command.0.split_first().expect("a command has a program");
        let command = self.needs.apply(process::command(program)).args(arguments).envs(&self.env);
        let process =
            sim.client(NAME, self.files.iter().fold(command, |it, (path, real)| Command::file(it, path, real)));
        let machine =
            OrdinaryMachine::new().current_dir(&self.directory).envs(test_servers::variables(definition, &[]));
        sim.ordinary_machine(process, &machine);
        sim.declare_test(process, definition.has_phases());
        test_servers::serve_test(sim, definition);
        plain_test::note_runner(sim, program.as_ref(), arguments, &Ledger::default());
    }

    pub(super) fn wait(&self, sim: &mut Sim) {
        sim.await_test(self.timeout.map(|timeout| timeout.0));
    }
}
