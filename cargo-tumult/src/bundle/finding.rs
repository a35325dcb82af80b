//! `cargo tumult new --from`: turns a failing run into an open failure mode, in the file of its test.

use std::fs;
use std::path::Path;
use std::process::ExitCode;

use askama::Template as _;
use tumult_journal::Lock;
use tumult_journal::input::{self, Limit};
use tumult_runner::search::findings::{Finding, Known, Standing};
use tumult_runner::search::{Declaration, census};
use tumult_runner::sections::{Label, Report};

use super::catalogue::{Catalogue, visit_sources};
use super::source::{Scenario, TestSource};
use super::{Number, failed, replace};
use crate::accept;
use crate::args::{New, Origin};
use crate::error::Error;
use crate::handles::{NamedRun, RunName, origin_of};
use crate::ordinary::Build;
use crate::output::line;
use crate::pin;
use crate::replay::{Place, Token};
use crate::run::relative_path;
use crate::workspace::Package;

/// Template of the description.
#[derive(askama::Template)]
#[template(path = "finding.md")]
struct Description<'a> {
    id: &'a str,
    name: &'a str,
    report: &'a Report,
    violates: &'a str,
    test: &'a str,
    seed: tumult_base::Seed,
}

/// Creates the failure mode of a run.
pub(super) fn new(args: &New, name: &RunName) -> Result<ExitCode, Error> {
    let given = Origin { file: args.file.clone(), build: Build::with(args.features.clone()), ..origin_of(vec![])? };
    let run = name.look_up(&given)?;
    if let Some(Finding { id, standing: Standing::Review, .. }) = &run.finding {
        return Err(Error::new(format!(
            "keep finding {id}: it is listed for review, so it has no failure to reproduce; declare a check that it \
             violates, or use `accept`"
        )));
    }
    if run.token.contents.target == census::CRATE {
        return Err(unsuitable(args, &run.token));
    }
    let place = Place::of(&run.token, run.origin())?;
    // Another such command could take the same ID, or move the lines of the test during its replay.
    let _lock = Lock::acquire(&place.out()?.join("new"))?;
    match place {
        Place::File(file) => super::file::new(args, &run, file),
        place => of_test(args, &run, &place),
    }
}

fn unsuitable(args: &New, token: &Token) -> Error {
    let why = "expected a function in this workspace, outside of macros, with `#[tumult_sim::test]` and without \
               `#[should_panic]`; change the test";
    cannot_copy(args, token, why)
}

fn cannot_copy(args: &New, token: &Token, why: &str) -> Error {
    let other = if token.contents.is_of_auto { ", or `accept` the finding" } else { "" };
    Error::new(format!("create {} from `{}`: {why}, or keep the run with `pin`{other}", args.id, token.contents.path))
}

/// Checks that the package has a test of this name that can be copied. Only the replay says which one it is, after a build.
fn check_has_source(args: &New, token: &Token, package: &Package) -> Result<(), Error> {
    let name = token.contents.path.rsplit("::").next().unwrap_or_default().trim_start_matches("r#");
    // The files outside the package's directory are unknown.
    let is_outside = |path: &Path| !path.starts_with(package.root()) || path.iter().any(|part| part == "..");
    let mut may_be_suitable = package.targets().iter().any(|target| is_outside(target.src_path.as_std_path()));
    let mut is_written = false;
    visit_sources(package.root(), &mut |_, text| {
        is_written |= text.contains(&format!("fn {name}("));
        let has_outer_files = ["#[path = \"..", "include!(\".."].iter().any(|start| text.contains(start));
        may_be_suitable |= has_outer_files || text.contains(name) && TestSource::named(text, name).is_some();
    })?;
    let of_macro = "a macro has written this test, so it has no function to copy; write it as a function with \
                    `#[tumult_sim::test]`, run that, and pass its failure to `--from`";
    match (may_be_suitable, is_written) {
        (true, _) => Ok(()),
        (false, true) => Err(unsuitable(args, token)),
        (false, false) => Err(cannot_copy(args, token, of_macro)),
    }
}

/// Adds the finding of a run to the `known` ones of the original test, and says whether that test still fails.
pub(super) fn record_as_kept(run: &NamedRun<'_>, mut known: Known, id: Number) -> Result<(), Error> {
    let test = &run.token.contents.path;
    let Some(finding) = &run.finding else {
        return line(format_args!("`{test}` still fails; ignore or remove it until the bug is fixed"));
    };
    known.keep(&finding.key, &id.to_string())?;
    let file = relative_path(known.path());
    line(format_args!(
        "added finding {} to {}: it does not fail `{test}` while {id} is open",
        finding.id,
        file.display()
    ))
}

/// Repeats the run of a Rust test, and adds the failure mode to its file.
fn of_test(args: &New, run: &NamedRun<'_>, place: &Place<'_>) -> Result<ExitCode, Error> {
    let token = &run.token;
    let (id, test) = (args.id.to_string(), &token.contents.path);
    let refused = |why: &str| Error::new(format!("create {id} from `{test}`: {why}"));
    let unsuitable = || unsuitable(args, token);
    let Place::Workspace(workspace, _) = place else { return Err(unsuitable()) };
    let package = workspace.package(&token.contents.package);
    let (package, library) = package.and_then(|it| Some((it, it.library()?))).ok_or_else(unsuitable)?;
    Catalogue::read(package)?.check_is_free(args.id)?;
    check_has_source(args, token, package)?;
    let root = workspace.root();
    let known = accept::known(token, place)?;

    let (record, report) = pin::report(token, place)?;
    let (Some(Declaration { file, line: number, symptom: Some(symptom), only_draws_faults, .. }), Some(shrunk)) =
        (&record.declaration, &record.token)
    else {
        return Err(refused("its version of tumult-sim is too old; update it"));
    };
    let (shrunk, file): (Token, _) = (shrunk.parse()?, root.join(file));
    let before = input::read_verbatim(&file, Limit::SOURCE).map_err(|e| failed("read", &file, &e))?;
    let source = TestSource::find(&before, *number as usize).ok_or_else(unsuitable)?;
    let (name, module) = (args.name.identifier(), id.to_lowercase());
    let converts = name == record.name;
    if let Some(name) = taken_name(&before, source.new_functions(name), converts.then_some(name)) {
        return Err(refused(&format!("its file already has a function `{name}`; choose another name")));
    }

    // The constant of an invariant may be out of scope, unless the test itself names it.
    let invariant =
        record.violated.keys().find(|id| !id.contains(char::is_lowercase) && source.body.contains(&format!("({id},")));
    let failure = invariant.map_or_else(|| format!("symptom = {symptom:?}"), |id| format!("violates = [{id}]"));
    let mut keys = vec![format!("id = {id:?}"), "open".to_owned(), failure, format!("spec = \"{module}.md\"")];
    let is_of_auto = token.contents.is_of_auto;
    keys.extend(is_of_auto.then(|| "search = \"auto\"".to_owned()));
    // The checks of a test may rely on the times of its declared faults, and an exhaustive search finds its own again.
    let plan =
        shrunk.contents.plan.as_deref().filter(|plan| *only_draws_faults && !is_of_auto && !plan.trim().is_empty());
    let scenario = Scenario { library: &library.krate, name, title: &sentence(args.name.text()), keys, plan };
    let after = with_scenario(&before, &source, &scenario, converts);
    let (violates, seed) = (invariant.unwrap_or(symptom), shrunk.contents.seed);
    let description = Description { id: &id, name: args.name.text(), report: &report, violates, test, seed };
    let spec = file.with_file_name(format!("{module}.md"));
    let repro = format!("{}::{module}::repro", token.contents.test.rsplit_once("::").unwrap_or_default().0);
    let [old_pins, new_pins] = [&token.contents.test, &repro].map(|test| pin::regressions(token, test, place));
    let (old_pins, new_pins) = (old_pins?.path().to_owned(), new_pins?.path().to_owned());

    write(&spec, &description.render().map_err(|e| refused(&e.to_string()))?, &file, &after)?;
    if converts && old_pins.exists() && !new_pins.exists() {
        fs::rename(&old_pins, &new_pins).map_err(|e| failed("move", &old_pins, &e))?;
    }
    pin::regressions(token, &repro, place)?.pin(&shrunk.text, &pin::comment_lines(&shrunk, &report))?;
    let [file, spec, pins] = [file, spec, new_pins].map(|path| relative_path(&path).display().to_string());
    line(format_args!("wrote the open failure mode `{name}` to {file}\ndrafted {spec}\npinned the run in {pins}"))?;
    if symptom.ends_with("right` failed") {
        line(
            "warning: the symptom matches every such assertion; give this one a message, and make that the `symptom`",
        )?;
    }
    if !converts {
        record_as_kept(run, known, args.id)?;
    }
    Ok(ExitCode::SUCCESS)
}

fn sentence(name: &str) -> String {
    let mut rest = name.chars();
    rest.next().map(|first| first.to_ascii_uppercase()).into_iter().chain(rest).collect::<String>().replace('_', " ")
        + "."
}

/// Returns the `text` of a file with the scenario after the test, or in its place if it `converts` the test.
fn with_scenario(text: &str, test: &TestSource<'_>, scenario: &Scenario<'_>, converts: bool) -> String {
    let (kept, space) =
        if converts { (test.range.start, String::new()) } else { (test.range.end, format!("\n\n{}", test.indent)) };
    let line_end = if text.contains("\r\n") { "\r\n" } else { "\n" };
    let added = (space + &test.as_scenario(scenario)).lines().collect::<Vec<_>>().join(line_end);
    [&text[..kept], &added, &text[test.range.end..]].concat()
}

/// Writes both the description and the source file, or neither.
fn write(spec: &Path, description: &str, file: &Path, source: &str) -> Result<(), Error> {
    if spec.symlink_metadata().is_ok() {
        return Err(Error::new(format!(
            "write {}: it already exists; move it, or choose another ID",
            relative_path(spec).display()
        )));
    }
    let written = fs::write(spec, format!("{description}\n")).map_err(|e| failed("write", spec, &e));
    written.and_then(|()| replace(file, source)).inspect_err(|_| _ = fs::remove_file(spec))
}

/// Returns the first of the `new` functions that a file already has, apart from the `replaced` one.
fn taken_name(file: &str, new: Vec<String>, replaced: Option<&str>) -> Option<String> {
    new.into_iter().find(|name| Some(&**name) != replaced && file.contains(&format!("fn {name}(")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_is_taken_unless_its_function_is_replaced() {
        let file = "#[sim::test] fn lost() {}\nfn helper() {}\nfn late_main() {}\n";
        let source = TestSource::find(file, 1).unwrap();
        let taken = |name, replaced| taken_name(file, source.new_functions(name), replaced);
        assert_eq!(taken("helper", None).as_deref(), Some("helper"));
        assert_eq!(taken("late", None).as_deref(), Some("late_main"));
        assert_eq!([taken("help", None), taken("lost", Some("lost"))], [None, None]);
    }
}
