//! The table `failure_mode`, which turns an experiment into the tests `repro` and `prevent`, and the keys `guard`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde::Deserialize;
use tumult_journal::input::{self, Limit};
use tumult_runner::failure_modes::{self, ModeOptions, run_standalone_mode};
use tumult_runner::search::findings::Modes;
use tumult_runner::search::former_names::current_part;
use tumult_sim::Experiment;
use tumult_sim::search::{TestDecl, TestKind};

use super::check::require;
use super::definition::Definition;
use super::problem::Problem;
use super::syntax::Syntax;
use super::values::{Names, Words};

/// The bug that the experiment reproduces. It is `open`, `fixed`, or has a guard.
#[derive(Debug, Deserialize, PartialEq)]
#[serde(deny_unknown_fields, expecting = "a table with `id` and `symptom`")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct FailureMode {
    /// The name, such as `FM_001`. The seeds are derived from it.
    id: String,
    /// Substrings of the report's WHAT line, such as an invariant ID. A failure that matches any of them counts as this
    /// bug.
    symptom: Names,
    /// Whether the bug has no fix yet.
    #[serde(default)]
    open: bool,
    /// The version in which the bug was fixed.
    fixed: Option<String>,
    /// For `confirm`: a git revision that has the bug.
    bug_revision: Option<String>,
    /// For `confirm`: a patch with the fix or with the bug, relative to this file.
    bug_patch: Option<String>,
}

/// The changes to a machine that prevent the failure.
#[derive(Debug, Deserialize, PartialEq)]
#[serde(deny_unknown_fields, expecting = "a table with `command`, `image` or `env`")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct Guard {
    /// A replacement command.
    pub(super) command: Option<Words>,
    /// A replacement image.
    pub(super) image: Option<String>,
    /// Environment variables to add or override.
    #[serde(default)]
    pub(super) env: BTreeMap<String, String>,
}

/// Checks that a failure mode has exactly one state, and that no other file has a guard.
pub(super) fn check(definition: &Definition) -> Result<(), Problem> {
    let has_guard = definition.machines.iter().any(|it| it.guard.is_some())
        || definition.servers.iter().any(|it| !it.guard.is_empty());
    let Some(FailureMode { id, symptom, open, fixed, bug_revision, bug_patch }) = &definition.failure_mode else {
        return require(!has_guard, "", "only a failure mode runs with its `guard`; add `failure_mode`");
    };
    let is_id = id.strip_prefix("FM_").is_some_and(|it| !it.is_empty() && it.bytes().all(|byte| byte.is_ascii_digit()));
    require(is_id, "failure_mode.id", format!("invalid ID `{id}`: expected an ID such as `FM_001`"))?;
    let has_words = symptom.0.iter().all(|text| text.contains(char::is_alphabetic));
    require(has_words, "failure_mode.symptom", "it matches every failure; copy part of the report's WHAT line")?;
    require(
        definition.crash_states.is_none(),
        "crash_states",
        "a failure mode cannot use a crash-point search; add the fault to `faults`",
    )?;
    for (key, source) in [("failure_mode.bug_revision", bug_revision), ("failure_mode.bug_patch", bug_patch)] {
        require(
            source.is_none() || fixed.is_some(),
            key,
            "it brings a fixed bug back; add `fixed`, or remove this key",
        )?;
    }
    let states = [*open, fixed.is_some(), has_guard].into_iter().filter(|is_set| *is_set).count();
    require(
        states == 1,
        "failure_mode",
        "expected exactly one of `open = true`, `fixed`, and a `guard` of machines or servers",
    )
}

/// Returns the failure modes of the files in a folder.
pub(super) fn all_in(folder: &Path) -> Modes {
    let mode_in = |name: &str| {
        let text = input::read_text(&folder.join(name), Limit::EXPERIMENT)
            .map_err(|error| format!("failed to read `{name}`: {error}"))?;
        // The folder also has the files of other tools.
        let definition = text.contains("failure_mode").then(|| super::read_in(folder, name, text.as_bytes()));
        Ok::<_, String>(definition.transpose()?.and_then(|definition| definition.failure_mode))
    };
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let names: BTreeSet<String> = entries.filter_map(|entry| entry.file_name().into_string().ok()).collect();
    let mut modes = Modes::default();
    for name in names.iter().filter(|name| Syntax::of(name).is_ok()) {
        match mode_in(name) {
            Ok(mode) => modes.is_open.extend(mode.map(|mode| (mode.id, mode.open))),
            // Editors and macOS leave hidden copies.
            Err(_) if name.starts_with('.') => {}
            Err(error) => modes.first_error = modes.first_error.or(Some(error)),
        }
    }
    modes
}

/// Turns a definition into that of `prevent`.
pub(super) fn apply_guards(definition: &mut Definition) {
    for machine in &mut definition.machines {
        if let Some(Guard { command, image, env }) = &machine.guard {
            machine.image = image.clone().or(machine.image.take());
            machine.command = command.as_ref().unwrap_or(&machine.command).clone();
            machine.env.extend(env.clone());
        }
    }
    for server in &mut definition.servers {
        server.options.extend(server.guard.clone());
    }
}

impl FailureMode {
    /// Returns its tests.
    pub(super) fn tests(&self) -> Vec<TestKind> {
        [self.fixed.is_none().then_some(TestKind::Repro), (!self.open).then_some(TestKind::Prevent)]
            .into_iter()
            .flatten()
            .collect()
    }

    /// Returns the names of both tests, in results and pins.
    pub(super) fn names(&self) -> Vec<String> {
        ["repro", "prevent"].map(|test| format!("{}::{test}", self.id.to_lowercase())).into()
    }

    /// Runs one test, and panics if it fails.
    pub(super) fn run(
        &'static self,
        title: &'static str,
        decl: TestDecl,
        kind: TestKind,
        run: &(dyn Fn(&mut Experiment<'_>) + Sync),
    ) {
        let (id, name, seeds) = (&self.id, decl.name, decl.seeds.expect("a file has a default"));
        let mode = failure_modes::FailureMode {
            id,
            title,
            name,
            violates: &[],
            seeds,
            recover: false,
            spec: "",
            decl,
            scenario: |_| (),
        };
        // An earlier release may have written the file. Its own invariant can have a former ID too, so both texts count.
        let current = self.symptom.0.iter().filter_map(|text| Some(&*current_part(text)?.leak()));
        let symptoms = self.symptom.0.iter().map(String::as_str).chain(current).collect::<Vec<_>>().leak();
        let options = ModeOptions {
            is_open: self.open,
            fixed: self.fixed.as_deref(),
            symptoms,
            bug_revision: self.bug_revision.as_deref(),
            bug_patch: self.bug_patch.as_deref(),
            ..ModeOptions::default()
        };
        run_standalone_mode(Box::leak(Box::new(mode)), options, kind, run);
    }
}
