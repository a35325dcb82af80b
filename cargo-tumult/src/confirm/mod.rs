//! `cargo tumult confirm`: checks that the scenarios of fixed failure modes still catch their bugs.
//!
//! The command must never change the user's sources or build, nor take another failure for the bug.

mod checkout;
mod dependencies;
mod files;
mod manifests;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use tumult_runner::search::{BugSource, Declaration, State};

use crate::args::Confirm;
use crate::error::Error;
use crate::output::{self, say};
use crate::record::Record;
use crate::summaries::{self, Since, Summaries};
use crate::workspace::Workspace;
use crate::{bundle, cargo, run, table};
use checkout::Checkout;
use dependencies::Dependencies;

/// Runs the selected failure modes as they are, and the fixed ones again with their bugs.
pub(crate) fn confirm(args: &Confirm) -> Result<ExitCode, Error> {
    if let Some(first) = args.filter.as_deref().map(Path::new).filter(|it| crate::files::is_file(it)) {
        return files::confirm(args, first);
    }
    if args.build.is_some() || !args.files.is_empty() {
        return Err(Error::new("confirm: `--build` and further arguments apply only to experiment files; remove them"));
    }
    let (workspace, manifest) = Workspace::of_current_folder()?;
    let (today, dependencies) = run_today(args, &workspace, &manifest)?;
    try_each(&today, "`bug_version`, `bug_revision` or `bug_patch`", |record, declaration, bug| {
        run_with_bug(args, &workspace, &dependencies, record, declaration, bug)
    })
}

/// Runs each fixed failure mode with its bug, and prints the table. `keys` are those that can name a bug.
fn try_each(
    today: &[Record],
    keys: &str,
    run_with_bug: impl Fn(&Record, &Declaration, &BugSource) -> Result<String, Error>,
) -> Result<ExitCode, Error> {
    let (mut rows, mut tried, mut caught) = (vec![], 0, 0);
    for record in today {
        let Some(declaration @ Declaration { state: Some(State::Fixed { bug, .. }), .. }) = &record.declaration else {
            continue;
        };
        let name = format!("{} {}", record.id.as_deref().unwrap_or_default(), record.name.replace('_', " "));
        let sources: Vec<&str> =
            bug.revision.iter().chain(&bug.patch).chain(&bug.versions).map(String::as_str).collect();
        let sources = sources.join(", ");
        let result = if sources.is_empty() {
            format!("skipped: it has no {keys}")
        } else if let Some(reason) = &record.skipped {
            tried += 1;
            format!("FAILED: {reason}")
        } else {
            say(format_args!("  Confirming {name}: it passes today, and must fail in a copy with {sources}"));
            tried += 1;
            let result = run_with_bug(record, declaration, bug).inspect(|_| caught += 1);
            result.map_or_else(|error| format!("FAILED: {error}"), |symptom| format!("caught: {symptom}"))
        };
        rows.push(vec![name, sources, result]);
    }
    output::print(table::columns(rows))?;
    if tried == 0 {
        return Err(Error::new(format!("confirm: no selected failure mode is `fixed` and has {keys}")));
    }
    output::line(format_args!("caught again: {caught} of {tried}"))?;
    Ok(if caught == tried { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Runs the tests `prevent` of the selected failure modes in the workspace itself.
fn run_today(args: &Confirm, workspace: &Workspace, manifest: &Path) -> Result<(Vec<Record>, Dependencies), Error> {
    let packages = workspace.select(manifest, &args.packages)?;
    let modes = bundle::modes(packages.iter().filter_map(|name| workspace.package(name)));
    let filters = run::filters(args.filter.as_deref().unwrap_or_default(), &modes);
    let mut tests: Vec<String> = modes.iter().map(|(id, _)| format!("{}::prevent", id.to_lowercase())).collect();
    tests.retain(|test| filters.iter().any(|filter| test.contains(filter)));
    if tests.is_empty() {
        let filter = args.filter.as_deref().map_or_default(|it| format!(" that matches `{it}`"));
        return Err(Error::new(format!(
            "confirm: there is no failure mode{filter}; `cargo tumult run` lists them all"
        )));
    }
    let mut arguments = args.features.options();
    arguments.extend(workspace.selection(&packages));
    arguments
        .extend(["--no-fail-fast", "--tests", "--", "--include-ignored"].map(str::to_owned).into_iter().chain(tests));
    let out = workspace.out()?;
    let since = Since::now(&out)?;
    let tested = cargo::test(&arguments, &variables(&out))?;
    if !tested.success {
        return Err(Error::new("confirm: the failure modes do not pass with the current code; see the output above"));
    }
    Ok((Summaries::worst(&out, &packages, since).read, Dependencies::of(workspace, &tested.lines.build)))
}

/// Returns the variables of both runs. A shard would leave out failure modes.
fn variables(out: &Path) -> Vec<(&'static str, PathBuf)> {
    vec![("TUMULT_OUT", out.to_owned()), ("TUMULT_SHARD", "1/1".into())]
}

/// Returns the variables of the run that should fail, which needs no explanation.
fn variables_with_bug(out: &Path) -> Vec<(&'static str, PathBuf)> {
    let explain = std::env::var_os("TUMULT_EXPLAIN").is_none().then(|| ("TUMULT_EXPLAIN", "off".into()));
    variables(out).into_iter().chain(explain).collect()
}

/// Runs a test in a copy that has the bug, and returns its symptom.
fn run_with_bug(
    args: &Confirm,
    workspace: &Workspace,
    dependencies: &Dependencies,
    today: &Record,
    declaration: &Declaration,
    bug: &BugSource,
) -> Result<String, Error> {
    let checkout = Checkout::with_bug(workspace, dependencies, Path::new(&declaration.file), bug)?;
    let mut arguments = [args.features.options(), checkout.options()].concat();
    arguments.extend(
        workspace.package(&today.package).and_then(|it| it.target_arguments(&declaration.target)).into_iter().flatten(),
    );
    arguments.extend(workspace.selection(std::slice::from_ref(&today.package)));
    arguments.extend(["--", "--include-ignored", "--exact", &today.test].map(str::to_owned));
    let out = checkout.out();
    let since = Since::now(&out)?;
    let mut variables = variables_with_bug(&out);
    variables.push(("CARGO_BUILD_BUILD_DIR", checkout.target()));
    if !cargo::failing_test(&arguments, &variables)?.lines.is_built() {
        return Err(Error::new("build the current scenario against the code with the bug: see cargo's message above"));
    }
    symptom_in(&out, today, since, "fix the scenario, or choose a version that has the bug")
}

/// Returns the symptom that a test has shown in the copy. The `advice` applies if it has passed there.
fn symptom_in(out: &Path, today: &Record, since: Since, advice: &str) -> Result<String, Error> {
    let why = match summaries::of_test(out, &today.package, &today.test, since).and_then(|it| it.declaration) {
        Some(Declaration { symptom: Some(symptom), shows_bug: true, .. }) => return Ok(symptom),
        Some(Declaration { symptom: Some(other), .. }) => format!("the scenario fails in another way ({other})"),
        Some(_) => format!("no run fails; {advice}"),
        None => {
            "the test did not run in the workspace copy; keep the scenario in tests/, or use `bug_patch`".to_owned()
        }
    };
    Err(Error::new(format!("catch the bug: {why}")))
}
