//! This command as the wrapper of rustc. Unlike `RUSTFLAGS`, a wrapper keeps the user's flags, and can skip the simulator.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use super::{FLAGS, OBJECT, WRAPPER};
use crate::error::Error;

/// The packages of the simulator, without `tumult-`.
const SIMULATOR: [&str; 14] = [
    "base",
    "check",
    "executables",
    "images",
    "interpose",
    "journal",
    "kernel",
    "linux",
    "marks",
    "oracle",
    "runner",
    "runtime",
    "scenario",
    "sim",
];
/// Those that contain signal handlers and the entries of the hooks. Without optimisation, they would use the copies of std's
/// small functions that their instrumented dependencies contain.
const OPTIMISED: [&str; 3] = ["interpose", "linux", "runtime"];

/// Runs rustc, if cargo has started this process as its wrapper.
pub(crate) fn run_if_wrapper() -> Option<Result<ExitCode, Error>> {
    let mut words = std::env::args_os();
    let wrapper = words.next().map(PathBuf::from).filter(|path| path.ends_with(WRAPPER))?;
    let (rustc, arguments) = (words.next()?, words.collect::<Vec<_>>());
    let package = std::env::var("CARGO_PKG_NAME").unwrap_or_default();
    let added = added_options(&package, &arguments, &wrapper.with_file_name(OBJECT));
    Some(match Command::new(&rustc).args(arguments).args(added).status() {
        Ok(status) => status.code().map(|code| ExitCode::from(code as u8)).ok_or_else(|| {
            Error::new(format!("compile {package} with instrumentation: {} ended with {status}", rustc.display()))
        }),
        Err(e) => Err(Error::new(format!("start {}: {e}", rustc.display()))),
    })
}

/// Returns the options to add to the `arguments` of rustc for a crate of `package`.
fn added_options(package: &str, arguments: &[OsString], hooks: &Path) -> Vec<OsString> {
    let has = |start: &str| arguments.iter().any(|word| word.as_encoded_bytes().starts_with(start.as_bytes()));
    if !has("--target") || has("--print") {
        return vec![];
    }
    let mut options = vec![];
    match package.strip_prefix("tumult-").filter(|part| SIMULATOR.contains(part)) {
        Some(part) => options.extend((OPTIMISED.contains(&part) && !has("opt-level=")).then_some("-Copt-level=1")),
        // The macros see the `cfg`, and add the option to the commands of reports.
        None => options.extend(FLAGS.into_iter().chain(["--cfg=tumult_instrumented"])),
    }
    // Reports name the lines of edges.
    options.extend((!has("debuginfo=")).then_some("-Cdebuginfo=line-tables-only"));
    let mut link = OsString::from("-Clink-arg=");
    link.push(hooks);
    options.into_iter().chain(["-Cstrip=none"]).map(OsString::from).chain([link]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn added(package: &str, arguments: &str) -> String {
        let arguments: Vec<OsString> = arguments.split(' ').map(OsString::from).collect();
        added_options(package, &arguments, Path::new("/hooks.o")).join(" ".as_ref()).into_string().unwrap()
    }

    #[test]
    fn only_crates_of_the_target_outside_the_simulator_are_instrumented() {
        let debug = "-C debuginfo=2 --target x86_64-unknown-linux-gnu";
        for package in ["kv", "tumult-models"] {
            assert!(added(package, debug).starts_with("-Cpasses=sancov-module "), "{package}");
        }
        assert_eq!(added("tumult-kernel", debug), "-Cstrip=none -Clink-arg=/hooks.o");
        assert_eq!(added("kv", "--crate-name build_script_build"), "");
        assert_eq!(added("", &format!("{debug} --print=cfg")), "");
    }

    #[test]
    fn settings_of_the_profile_are_only_completed() {
        assert!(added("tumult-linux", "--target t").starts_with("-Copt-level=1 -Cdebuginfo=line-tables-only "));
        assert!(added("tumult-linux", "--target t -C opt-level=3 -C debuginfo=2").starts_with("-Cstrip=none "));
    }
}
