//! Runs `cargo tumult run --instrument` in a package whose tests, in `suite.rs.txt`, contain the simulator.

#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

use std::fs;
use std::path::Path;
use std::process::Command;

/// Returns whether the command succeeds, and its output.
fn cargo_tumult(package: &Path, arguments: &str) -> (bool, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_cargo-tumult"));
    for (name, _) in std::env::vars().filter(|(name, _)| name.starts_with("TUMULT_") || name == "CARGO_TARGET_DIR") {
        command.env_remove(name);
    }
    let output = command.args(arguments.split(' ')).current_dir(package).output().unwrap();
    (output.status.success(), String::from_utf8([output.stderr, output.stdout].concat()).unwrap())
}

#[test]
#[ignore = "builds the library once more, which takes minutes"]
fn simulation_tests_use_the_accesses_and_the_edges() {
    let checkout = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let package = Path::new(env!("CARGO_TARGET_TMPDIR")).join("instrumented");
    let library = checkout.join("tumult-sim");
    let manifest = format!(
        "[package]\nname = 'vault'\nedition = '2024'\n[workspace]\n[profile.dev]\ndebug = false\n[dependencies]\n\
         tumult-sim = {{ path = '{}', features = ['programs'] }}\n",
        library.display()
    );
    fs::create_dir_all(package.join("src")).unwrap();
    fs::write(package.join("Cargo.toml"), manifest).unwrap();
    fs::write(package.join("src/lib.rs"), include_str!("suite.rs.txt")).unwrap();
    fs::copy(checkout.join("Cargo.lock"), package.join("Cargo.lock")).unwrap();

    let (passes, said) = cargo_tumult(&package, "run correct --instrument");
    assert!(passes && said.contains("2 simulation tests: all passed"), "{said}");

    for (test, expected) in [("racy_counter", "left: 1"), ("four_rare_steps", "vault::open_vault   src/lib.rs:")] {
        let (passes, said) = cargo_tumult(&package, &format!("run {test} --instrument"));
        assert!(!passes && said.contains(expected), "{said}");
        let rest_of = |start: &str| said.lines().find_map(|line| line.strip_prefix(start)).expect(&said);
        let trace = rest_of(" SOUND ").split_once(", trace").expect(&said).1;
        let (passes, replayed) = cargo_tumult(&package, rest_of(" REPLAY  cargo tumult "));
        assert!(!passes && replayed.contains(trace), "{replayed}");
    }
}
