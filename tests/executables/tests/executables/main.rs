//! Executables as processes: the Rust programs of `src/bin`, and the C programs of `c`.
#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

#[path = "../../../tests/common/child.rs"]
mod child;
mod confinement;
mod conformance;
#[path = "../../../tests/common/container.rs"]
mod container;
mod determinism;
mod errors;
mod family;
mod faults;
mod guide;
mod guided;
mod machine;
mod ordinary;
mod programs;
mod realism;
mod sequences;
#[path = "../../../tests/common/shrinking.rs"]
mod shrinking;
mod snapshots;
mod spawned;
mod system_programs;

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use tumult_sim::process::{Command, command};
use tumult_sim::trace::Kind;
use tumult_sim::{Sim, SimConfig};

const PROBE: &str = env!("CARGO_BIN_EXE_probe");
const STORE: &str = env!("CARGO_BIN_EXE_store");

/// The ways to link the C program.
const LINKINGS: [&[&str]; 4] = [&["-fPIE", "-pie"], &["-fno-PIE", "-no-pie"], &["-static"], &["-fPIE", "-static-pie"]];

/// Returns the C program, linked in the way with this index. Child processes use the file of their parent.
fn c_program(linking: usize) -> &'static Path {
    static BUILT: [OnceLock<PathBuf>; LINKINGS.len()] = [const { OnceLock::new() }; LINKINGS.len()];
    BUILT[linking].get_or_init(|| compile("probe", &format!("probe-{linking}"), LINKINGS[linking]))
}

/// Compiles a file of `c`, unless the result is up to date.
fn compile(source: &str, name: &str, flags: &[&str]) -> PathBuf {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("c/{source}.c"));
    // The same tests also run in roots with other versions of glibc.
    // SAFETY: the function returns a static C string.
    let glibc = unsafe { std::ffi::CStr::from_ptr(libc::gnu_get_libc_version()) }.to_string_lossy();
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("glibc-{glibc}/{name}"));
    std::fs::create_dir_all(path.parent().unwrap()).unwrap();
    let modified = |path: &Path| path.metadata().and_then(|metadata| metadata.modified()).ok();
    if modified(&path) < modified(&source) {
        let new = path.with_extension(std::process::id().to_string());
        let mut compiler = std::process::Command::new("cc");
        compiler.args(flags).arg(source).args(["-pthread", "-lm", "-o"]).arg(&new);
        assert!(compiler.status().unwrap().success());
        std::fs::rename(new, &path).unwrap();
    }
    path
}

fn c_probe(what: &str) -> Command {
    command(c_program(0)).arg(what)
}

fn probe(what: &str) -> Command {
    command(PROBE).arg(what)
}

/// Returns a new, empty real folder.
fn folder(name: &str) -> PathBuf {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join("executables").join(name);
    _ = std::fs::remove_dir_all(&path);
    std::fs::create_dir_all(&path).unwrap();
    path
}

fn recorded(seed: u64) -> Sim {
    Sim::with_config(SimConfig { seed: seed.into(), record: true, ..SimConfig::default() })
}

/// Returns the lines that the programs of a run have printed.
fn output_of(sim: &mut Sim) -> Vec<String> {
    let recording = sim.recording().unwrap();
    let lines = recording.iter().filter(|event| event.kind == Kind::Output);
    lines.map(|event| String::from_utf8_lossy(event.bytes).into_owned()).collect()
}

/// Runs a client that succeeds, and returns the lines that it has printed.
fn printed(seed: u64, client: Command) -> Vec<String> {
    let mut sim = recorded(seed);
    sim.client("client", client);
    let result = sim.try_run();
    let lines = output_of(&mut sim);
    assert!(result.is_ok(), "{}\n{lines:#?}", result.unwrap_err());
    lines
}

/// Runs a client that fails, and returns the failure.
fn failure(client: Command) -> String {
    let mut sim = Sim::new(1);
    sim.client("client", client);
    sim.try_run().unwrap_err().to_string()
}

#[track_caller]
fn assert_contains(text: &str, parts: &[&str]) {
    assert!(parts.iter().all(|part| text.contains(part)), "expected {parts:?} in: {text}");
}
