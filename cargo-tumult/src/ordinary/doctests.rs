//! Builds the doctests, and keeps their executables.
//!
//! rustdoc starts this command as the runner of each one, and then deletes it. The runner copies it, appends a line to the file
//! that also has rustdoc's output, and reports a success. rustdoc runs one doctest at a time, so that line follows its name. A
//! doctest that rustdoc then calls failed has `should_panic`. Since the edition 2024, most doctests of a crate are merged into one
//! executable with its own harness, which counts as one test.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::Path;
use std::rc::Rc;

use super::binaries::{self, Binary, Start};
use super::libraries;
use super::listing::{self, Listed};
use crate::cargo;
use crate::error::Error;

/// The variable with the folder for the executables.
pub(super) const FOLDER: &str = "CARGO_TUMULT_DOCTESTS";
/// Stands for the target in the names of doctests. No target has a name with a dot.
pub(super) const LABEL: &str = "lib.doc";
const LOG: &str = "output";
/// Precedes the description of a start in that file.
const MARK: &str = "tumult-start:";
/// The name of merged doctests.
const MERGED: &str = "merged";

/// Copies the executable of a doctest to the `folder`, and describes its start.
pub(super) fn keep(mut start: Start, folder: &Path) -> io::Result<()> {
    let copy = folder.join(format!("{:05}", folder.read_dir()?.count())).join("doctest");
    fs::create_dir(copy.with_file_name(""))?;
    fs::copy(&start.program, &copy)?;
    // Without this variable, merged doctests share one process, which an `exit` of any of them would end.
    start.variables.push(("RUSTDOC_DOCTEST_BIN_PATH".to_owned(), copy.display().to_string()));
    start.program = copy;
    File::options()
        .append(true)
        .open(folder.join(LOG))?
        .write_all(format!("{MARK}{}\n", serde_json::to_string(&start)?).as_bytes())
}

/// Builds the doctests of the packages that the `options` of cargo select, into a `folder` that is replaced. It is an error if
/// one that `is_selected` does not compile.
pub(super) fn build(
    options: &[String],
    folder: &Path,
    is_selected: &dyn Fn(&str) -> bool,
) -> Result<Vec<Listed>, Error> {
    let failed = |e: io::Error| Error::new(format!("keep the doctests in {}: {e}", folder.display()));
    _ = fs::remove_dir_all(folder);
    fs::create_dir_all(folder).map_err(failed)?;
    let mut log = File::options();
    // It has the variables of the shell.
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut log, 0o600);
    let log = log.create(true).append(true).open(folder.join(LOG)).map_err(failed)?;
    let mut command = binaries::test_command(options)?;
    command.args(["--doc", "--no-fail-fast", "--", "--test-threads=1", "--format=pretty", "--color=never"]);
    let output = command.env(FOLDER, folder).stdout(log).output().map_err(|e| cargo::not_started(&e))?;
    let text =
        fs::read(folder.join(LOG)).and_then(|text| fs::remove_file(folder.join(LOG)).map(|()| text)).map_err(failed)?;
    let (text, said) = (String::from_utf8_lossy(&text), String::from_utf8_lossy(&output.stderr));
    let tests = parse(&text);
    let is_expected =
        output.status.success() || text.contains("test result: FAILED") || said.contains("no library targets");
    if !is_expected
        || text.lines().filter_map(|line| line.strip_prefix("test ")?.strip_suffix(" ... FAILED")).any(is_selected)
    {
        let lines: Vec<&str> = text.lines().filter(|line| !line.contains(MARK)).collect();
        return Err(Error::new(format!("build the doctests; `--tests` leaves them out\n{}\n{said}", lines.join("\n"))));
    }
    Ok(tests)
}

/// Returns the names of the doctests that the `options` of cargo select, including those that are merged.
pub(super) fn names(options: &[String]) -> Result<Vec<String>, Error> {
    let output =
        cargo::test_command(options)?.args(["--doc", "--", "--list"]).output().map_err(|e| cargo::not_started(&e))?;
    if !output.status.success() {
        return Err(Error::new(format!(
            "list the doctests; `--tests` leaves them out\n{}",
            String::from_utf8_lossy(&output.stderr)
        )));
    }
    Ok(listing::names(&String::from_utf8_lossy(&output.stdout)).unwrap_or_default())
}

/// Returns whether a test stands for several doctests, which can only run together.
pub(super) fn is_merged(test: &Listed) -> bool {
    test.binary.label == LABEL && test.name_in_harness().starts_with(MERGED)
}

fn parse(output: &str) -> Vec<Listed> {
    let mut tests: Vec<Listed> = vec![];
    for (line, next) in output.lines().zip(output.lines().skip(1).chain([""])) {
        let Some((before, json)) = line.split_once(MARK) else { continue };
        let Ok(mut start) = serde_json::from_str::<Start>(json) else { continue };
        let Some(package) = start.keep_variables_of_cargo() else { continue };
        libraries::shorten_path(&mut start);
        let name = before.strip_prefix("test ").and_then(|rest| rest.strip_suffix(" ... ")).map(str::to_owned);
        let earlier = tests.iter().filter(|it| it.binary.package == package && is_merged(it)).count();
        let name =
            name.unwrap_or_else(|| if earlier == 0 { MERGED.to_owned() } else { format!("{MERGED}-{}", earlier + 1) });
        let binary = Rc::new(Binary { package, label: LABEL.to_owned(), start });
        tests.push(Listed { in_harness: Some(name), must_fail: next == "FAILED", ..Listed::whole(&binary) });
    }
    tests
}
