//! Runs rustc on small sources: a probe of the instrumentation, and the hooks.

use std::ffi::OsStr;
use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};

use super::{FLAGS, HOOKS, OPTION};
use crate::error::Error;

/// A function with an edge, a load and a store, and the hooks that it must call.
const PROBE: &str = "#![no_std] pub unsafe fn probe(word: *mut u64) { if *word > 1 { *word = 0 } }";
const PROBED: [&str; 3] = ["__sanitizer_cov_trace_pc", "__sanitizer_cov_load8", "__sanitizer_cov_store8"];

/// Checks that the flags add the calls of the hooks. LLVM may remove them, or ignore them, in any release.
pub(super) fn check_flags() -> Result<(), Error> {
    let refused = |why: &str| {
        Error::new(format!(
            "use `{OPTION}`: this compiler {why}\nthe options of LLVM's `sancov-module` pass are not stable; use a \
             toolchain that has them, for example `cargo +1.100.1 tumult …`, or remove `{OPTION}`"
        ))
    };
    // rustc writes a temporary file with the name of the crate, and other commands may run in the same folder.
    let name = format!("--crate-name=probe_{}", std::process::id());
    let options = [&name, "--emit=asm", "-o", "-"].into_iter().chain(FLAGS).map(OsStr::new);
    let code = compile(PROBE, options)?.map_err(|said| refused(&format!("rejects the instrumentation: {said}")))?;
    match PROBED.iter().find(|hook| !code.contains(*hook)) {
        Some(hook) => Err(refused(&format!("accepts the instrumentation, but its code never calls `{hook}`"))),
        None => Ok(()),
    }
}

/// Writes the hooks as an object file.
pub(super) fn compile_hooks(object: &Path) -> Result<(), Error> {
    let options = [OsStr::new("--emit=obj"), OsStr::new("-o"), object.as_os_str()];
    compile(HOOKS, options)?.map(drop).map_err(|said| Error::new(format!("compile the hooks of `{OPTION}`: {said}")))
}

/// Compiles a library. Returns the standard output of rustc, or its message if it fails.
fn compile<'a>(source: &str, options: impl IntoIterator<Item = &'a OsStr>) -> Result<Result<String, String>, Error> {
    let failed =
        |e: std::io::Error| Error::new(format!("run rustc: {e}; add it to the PATH, or set RUSTC to its path"));
    let mut rustc = Command::new(std::env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()));
    rustc.args(["-", "--crate-type=lib", "--edition=2021", "-Ccodegen-units=1"]).args(options);
    let mut child =
        rustc.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().map_err(failed)?;
    // A compiler that rejects its options does not read its input, and its message says more than this error.
    let _ = child.stdin.take().expect("it is piped").write_all(source.as_bytes());
    let output = child.wait_with_output().map_err(failed)?;
    let text = |bytes| String::from_utf8_lossy(bytes).trim().to_owned();
    Ok(if output.status.success() { Ok(text(&output.stdout)) } else { Err(text(&output.stderr)) })
}
