//! [`Request`]: the test or program that `cargo tumult` asks for.

use std::path::PathBuf;
use std::time::Duration;

use serde::Deserialize;
use tumult_base::judge::{Allowance, Ledger, Obligation};
use tumult_runner::search::census;
use tumult_sim::search::TestDecl;

use super::variations::Kind;
use crate::programs::{self, Needs};

/// The default number of seeds, and that of a search which a time budget ends.
const SEEDS: u64 = 20;
const SEEDS_WITH_BUDGET: u64 = 1_000_000;

/// A test or a program, with its machine. cargo-tumult writes it as JSON.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[expect(clippy::struct_excessive_bools, reason = "each is an option of the command")]
pub(super) struct Request {
    /// The version of cargo-tumult.
    version: String,
    #[serde(skip)]
    pub(super) json: String,
    /// Whether further requests with the same machines can follow.
    #[serde(default)]
    pub(super) shares_servers: bool,
    pub(super) package: String,
    /// The name in results and tokens, from which the seeds follow.
    name: String,
    pub(super) name_in_harness: String,
    /// The options with which `cargo tumult replay` finds the test, quoted for a shell.
    options: String,
    pub(super) program: PathBuf,
    #[serde(skip)]
    pub(super) needs: Needs,
    pub(super) arguments: Vec<String>,
    pub(super) variables: Vec<(String, String)>,
    /// The passwords and tokens in the options and the arguments.
    #[serde(default)]
    pub(super) secrets: Vec<String>,
    /// The working directory, which also contains the pinned runs.
    pub(super) directory: PathBuf,
    /// Further real folders that the program can read.
    pub(super) folders: Vec<PathBuf>,
    pub(super) user: Option<String>,
    pub(super) faults: Vec<String>,
    pub(super) servers: Option<crate::experiment_file::test_servers::Wanted>,
    /// The time that each read of the clock takes, if the user has set it.
    pub(super) clock_read: Option<Duration>,
    /// The limit of virtual time for a run, and of real time for the native run, if the user has set one.
    pub(super) timeout: Option<Duration>,
    pub(super) is_test: bool,
    /// Whether a test that fails in all seeds runs once without the simulation.
    pub(super) runs_natively: bool,
    /// Whether a test that the simulation cannot run counts as failed.
    #[serde(default)]
    pub(super) denies_unsupported: bool,
    /// The same for a test that fails only with slow threads.
    #[serde(default)]
    pub(super) denies_slow_threads: bool,
    /// The same for a test that fails with a fault of the search.
    #[serde(default)]
    pub(super) must_pass: bool,
    /// The problems that the user expects.
    #[serde(default)]
    allowed: Vec<Allowance>,
    /// The problems of the whole command, such as unused filters. Its first test reports them.
    #[serde(default)]
    pub(super) warnings: Vec<(Obligation, String)>,
    #[serde(default)]
    pub(super) varies: Vec<Kind>,
    /// The tests that can run together, if the request is not for a single one.
    #[serde(default)]
    pub(super) group: Vec<Member>,
    /// The tests that run before a single one under `cargo test`. One of them may prepare something that it needs.
    #[serde(default)]
    pub(super) earlier: Vec<String>,
    /// Whether the command would repeat the request with an instrumented build.
    #[serde(default)]
    pub(super) may_instrument: bool,
    /// The number of seeds that the project has stored, which applies unless the user asks for another.
    pub(super) seeds: Option<u64>,
    /// Whether the program must fail, as a doctest with `should_panic` does.
    #[serde(default)]
    pub(super) must_fail: bool,
    /// Whether the output of the first seed is printed.
    #[serde(default)]
    pub(super) shows_output: bool,
    /// The search of crash points that replaces the seeds.
    pub(super) crash: Option<super::crash::Search>,
}

/// A test of a group. Only those that have passed alone take part in new runs, but a token can name any.
#[derive(Debug, Deserialize)]
pub(super) struct Member {
    pub(super) name: String,
    pub(super) has_passed: bool,
    pub(super) is_stress_test: bool,
}

impl Request {
    pub(super) const fn is_group(&self) -> bool {
        !self.group.is_empty()
    }

    pub(super) fn has_deployment(&self) -> bool {
        self.servers.as_ref().is_some_and(|wanted| wanted.deployment.is_some())
    }

    pub(super) fn machine_name(&self) -> &'static str {
        if self.is_test || self.has_deployment() { "test" } else { "program" }
    }

    /// Returns whether the program is a test of the standard harness, which alone gets this argument.
    pub(super) fn has_standard_harness(&self) -> bool {
        self.is_test && self.arguments.iter().any(|it| it == "--quiet")
    }

    /// Returns a ledger with the allowances and the warnings of the command.
    pub(super) fn ledger(&self) -> Ledger {
        let mut ledger = Ledger::default();
        self.allowed.iter().cloned().for_each(|allowance| ledger.allow(allowance));
        for (obligation, text) in &self.warnings {
            ledger.miss(*obligation, text, &|| text.clone());
        }
        ledger
    }

    pub(super) fn parse(json: &str) -> Result<Self, String> {
        const FIX: &str = "install the same version of cargo-tumult and tumult-simulator";
        let request: Self = serde_json::from_str(json).map_err(|error| format!("invalid request: {error}; {FIX}"))?;
        match (&request.version, env!("CARGO_PKG_VERSION")) {
            (theirs, ours) if theirs == ours => Ok(Self { json: json.to_owned(), ..request }),
            (theirs, ours) => Err(format!("cargo-tumult {theirs} cannot use tumult-simulator {ours}; {FIX}")),
        }
    }

    /// Replaces the name of a program by its path. Cargo has already found that of a test.
    pub(super) fn resolved(mut self) -> Result<Self, String> {
        if !self.is_test {
            self.program = programs::find(&self.program, &self.directory)?;
            self.needs = Needs::of(&self.program, &self.directory);
            self.folders.iter().chain([&self.directory]).for_each(|folder| self.needs.omit_below(folder));
            // The user's `--env PATH` has priority.
            self.needs.path.take_if(|_| self.variables.iter().any(|(name, _)| name == "PATH"));
        }
        Ok(self)
    }

    /// Returns the declaration of the test. It is static, and this process runs only one.
    pub(super) fn declaration(&self) -> &'static TestDecl {
        let is_set = |name| std::env::var_os(name).is_some_and(|time| !time.is_empty());
        let has_budget = is_set("TUMULT_TIME") || is_set("TUMULT_TIME_BUDGET");
        Box::leak(Box::new(TestDecl {
            package: format!("{} {}", self.package, self.options).leak().trim_end(),
            module: census::CRATE,
            name: self.name.clone().leak(),
            file: "",
            line: 1,
            manifest_dir: self.directory.display().to_string().leak(),
            seeds: Some(if has_budget { SEEDS_WITH_BUDGET } else { self.seeds.unwrap_or(SEEDS) }),
            schedule: None,
            search: Some("seeds"),
            isolated: true,
            checked: false,
        }))
    }
}
