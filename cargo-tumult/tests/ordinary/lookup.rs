//! Experiment files, `test`, `exec` and `crash` find the same programs.

use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};

use crate::User;

/// The answers of pyenv, asdf and mise.
const MANAGER: &str = r#"#!/bin/sh
version=${0%/bin/*}/versions/1
case $* in
  'which lang') echo "$version/bin/lang" ;;
  prefix | 'where lang') echo "$version" ;;
  'plugin list') echo lang ;;
  bin-paths) echo "$version/bin" ;;
  *) echo 'not in version 1' >&2; exit 1 ;;
esac"#;
const TEST: &str = r#"#[test] fn starts() { assert!(std::process::Command::new("lang").args(["-c", ":"]).status().unwrap().success()) }"#;
const FILE: &str = "title = 'lookup'\nseeds = 1\nphases = { warmup = '0s', baseline = '1s', during = '1s' }\n\
    machines = [{ name = 'app', command = '../node_modules/.bin/tool 99', ready.output = 'from a package' }]\n\
    probes = [{ name = 'p', request = { command = '../node_modules/.bin/tool 0', expect = 'from a package' } }]\n\
    hypotheses = [{ title = 'runs', of = 'p', min = 1 }]";

/// Installs the interpreter `lang` with a version manager, and a package `tool` that needs both it and another package.
/// Returns the user, and the beginning of a line that works in the project.
fn installed(name: &str, manager: &str) -> (User, String) {
    let user = User::new(&format!("{name} {manager}"));
    for (path, text) in [
        (&*format!(".{manager}/bin/{manager}"), MANAGER),
        (&format!(".{manager}/shims/lang"), "#!/bin/sh\nexit 127"),
        (&format!(".{manager}/shims/other"), "#!/bin/sh\nexit 127"),
        (&format!(".{manager}/versions/1/bin/lang"), "#!/bin/sh\n. \"${0%/*}/../lib/main\""),
        (&format!(".{manager}/versions/1/lib/main"), "exec /bin/sh -e \"$@\""),
        ("node_modules/tool/cli", "#!/usr/bin/env lang\ncat \"${0%/*}/../needed/text\"; touch done || :; sleep $1"),
        ("node_modules/needed/text", "from a package\n"),
        ("app/Cargo.toml", "[package]\nname = 'app'\nedition = '2024'\n[workspace]"),
        ("app/src/lib.rs", TEST),
        ("app/lookup.toml", FILE),
    ] {
        let path = user.0.join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, text).unwrap();
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
    }
    fs::create_dir(user.0.join("node_modules/.bin")).unwrap();
    symlink("../tool/cli", user.0.join("node_modules/.bin/tool")).unwrap();
    (user, format!(r#"cd "$OWN/app"; PATH="$OWN/.{manager}/shims:$PATH";"#))
}

#[test]
fn each_command_starts_the_program_behind_a_shim() {
    for manager in ["langenv", "asdf", "mise"] {
        let (user, start) = installed("shim", manager);
        let run = |line: &str| user.run(&format!("{start} cargo tumult {line}"));
        run("exec --seeds 1 -- lang -c :").has(0, &["1 passed"]);
        run("crash --check 'lang -c ls' -- lang -c 'touch a'").has(0, &[]);
        run("test --lib --seeds 1").has(0, &["1 passed"]);
        run("exec other").has(1, &["shims/other`: not in version 1; select a version"]);
    }
}

#[test]
fn program_in_node_modules_gets_its_packages_and_its_interpreter() {
    let (user, start) = installed("packages", "langenv");
    let run = |line: &str| user.run(&format!("{start} {line}"));
    run("cargo tumult exec --seed 1 ../node_modules/.bin/tool 0").has(0, &["from a package"]);
    run("cargo tumult crash --check ls ../node_modules/.bin/tool 0").has(0, &[]);
    run("cargo tumult run lookup.toml").has(0, &[]);
    run("cargo tumult exec --seed 1 cat ../node_modules/needed/text").has(1, &["No such file"]);
    run("cd ..; cargo tumult exec tool").has(1, &["`tool` in PATH; write `node_modules/.bin/tool`"]);
}
