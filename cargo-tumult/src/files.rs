//! Experiment files, which tumult-simulator runs. They need no workspace.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};

use tumult_runner::command::Ended;

use crate::args::Run;
use crate::companion::Simulator;
use crate::error::Error;

pub(crate) use tumult_runner::command::PACKAGE_OF_FILES as PACKAGE;

/// Returns the experiment files that the arguments name; none if they select tests.
pub(crate) fn named(args: &Run) -> Result<Vec<&Path>, Error> {
    let Some(first) = first(args) else { return Ok(vec![]) };
    let set = [
        (args.total_time.is_some(), "--total-time"),
        (!args.packages.is_empty(), "--package"),
        (args.features.instrument, "--instrument"),
        (!args.features.options().is_empty(), "--features"),
    ];
    if let Some((_, option)) = set.into_iter().find(|(is_set, _)| *is_set) {
        return Err(Error::new(format!("use `{option}` with an experiment file: it applies to tests; remove it")));
    }
    let all: Vec<&Path> = [first].into_iter().chain(args.arguments.iter().map(Path::new)).collect();
    match all.iter().find(|path| !is_file(path)) {
        Some(other) => Err(Error::new(format!(
            "use the argument `{}`: expected an experiment file (`.toml` or `.toon`); run tests in a separate command",
            other.display()
        ))),
        None => Ok(all),
    }
}

/// Returns the filter, if it names a file.
pub(crate) fn first(args: &Run) -> Option<&Path> {
    args.filter.as_deref().map(Path::new).filter(|first| is_file(first))
}

/// Returns whether an argument stands for a file. No name of a test contains a dot.
pub(crate) fn is_file(argument: &Path) -> bool {
    let is_known = |extension: &OsStr| ["toml", "toon"].iter().any(|known| extension.eq_ignore_ascii_case(known));
    argument.extension().is_some_and(|extension| is_known(extension) || argument.is_file())
}

/// Checks several files and their titles, before the first one runs.
pub(crate) fn check(files: &[&Path], variables: &[(&str, PathBuf)]) -> Result<(), Error> {
    if files.len() < 2 {
        return Ok(());
    }
    let status = Simulator::find()?.command()?.arg("check").args(files).envs(variables.iter().cloned()).status();
    let is_valid = status.map_err(|e| Simulator::not_started(&e))?.success();
    is_valid.then_some(()).ok_or_else(|| Error::new("run the files: see the message above"))
}

/// Runs the experiment of a file with these environment variables, and returns whether it passed.
pub(crate) fn run(file: &Path, variables: &[(&str, PathBuf)]) -> Result<bool, Error> {
    let status = Simulator::find()?.command()?.arg("run").arg(file).envs(variables.iter().cloned()).status();
    let status = status.map_err(|e| Simulator::not_started(&e))?;
    match status.code().map(Ended::of) {
        Some(Some(Ended::Passed)) => Ok(true),
        Some(Some(Ended::Failed)) => Ok(false),
        Some(_) => Err(Error::new(format!("run `{}`: see the message above", file.display()))),
        None => Err(Error::new(format!("run `{}`: its process ended with {status}", file.display()))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn files(filter: &str, arguments: &[&str]) -> Result<usize, String> {
        let arguments = arguments.iter().map(Into::into).collect();
        let args = Run { filter: Some(filter.into()), arguments, ..Run::default() };
        named(&args).map(|files| files.len()).map_err(|e| e.to_string())
    }

    #[test]
    fn files_are_distinguished_from_filters() {
        for filter in ["FM_001", "log::tests", "toml", "src", "v1.2"] {
            assert_eq!(files(filter, &[]), Ok(0), "{filter}");
        }
        // The part explains that the first two are missing, and that the third has an unknown syntax.
        for file in ["missing.toml", "a/B.TOON", "README.md"] {
            assert_eq!(files(file, &[]), Ok(1), "{file}");
        }
        assert_eq!(files("a.toml", &["b.toon"]), Ok(2));
    }

    #[test]
    fn arguments_that_files_do_not_use_are_refused() {
        assert!(files("a.toml", &["b.toon", "FM_001"]).unwrap_err().contains("`FM_001`: expected an experiment file"));
        let args = Run { filter: Some("a.toml".into()), packages: vec!["kv".into()], ..Run::default() };
        assert!(named(&args).unwrap_err().to_string().contains("`--package` with an experiment file"));
    }
}
