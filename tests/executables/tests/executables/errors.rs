//! Executables that cannot run: the message has the reason and the fix.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::panic::{AssertUnwindSafe, catch_unwind};

use tumult_sim::process::command;

use super::*;

/// Returns the message with which the declaration of a process panics.
fn rejection(process: Command) -> String {
    let payload = catch_unwind(AssertUnwindSafe(|| Sim::new(1).process("server", process))).unwrap_err();
    payload.downcast_ref::<String>().unwrap().clone()
}

#[test]
fn missing_executable_is_rejected() {
    assert_contains(&rejection(command("tumult-no-such-program")), &["`tumult-no-such-program`", "PATH", "install it"]);
    assert_contains(&rejection(command("./missing")), &["`./missing`", "No such file", "build or install it"]);
    assert_contains(&rejection(command(folder("no-file"))), &["not an executable file"]);
}

#[test]
fn file_that_is_no_complete_executable_is_rejected() {
    let (path, whole) = (folder("damaged").join("program"), fs::read(c_program(0)).unwrap());
    let linker = whole.windows(4).position(|part| part == b"/ld-").unwrap();
    let mut other_linker = whole.clone();
    other_linker[linker + 1] = b'X';
    let cases: [(&[u8], _); 5] = [
        (b"#!/missing/sh\n", "cannot read its interpreter `/missing/sh`"),
        (b"", "not a complete ELF executable"),
        (&whole[..100], "not a complete ELF executable"),
        (&whole[..5000], "not a complete ELF executable"),
        (&other_linker, "cannot read its dynamic linker"),
    ];
    for (content, reason) in cases {
        fs::write(&path, content).unwrap();
        fs::set_permissions(&path, Permissions::from_mode(0o755)).unwrap();
        assert_contains(&rejection(command(&path)), &[path.to_str().unwrap(), reason]);
    }
}

#[test]
fn invalid_inputs_are_rejected() {
    assert_contains(&rejection(probe("a\0b")), &["`a\\x00b` contains a zero byte"]);
    assert_contains(&rejection(probe("inputs").env("A=B", "")), &["variable name `A=B`"]);
    assert_contains(&rejection(probe(&"x".repeat(3 << 20))), &["exceed", "pass the data in a file"]);
    assert_contains(&rejection(probe("inputs").current_dir("data")), &["`data`", "begin it with `/`"]);
    assert_contains(&rejection(probe("inputs").file("/a", "missing.toml")), &["`/a`", "cannot read `missing.toml`"]);
    assert_contains(&rejection(probe("inputs").read_only("missing")), &["cannot read `missing`", "`read_only`"]);
}

#[test]
fn unsupported_call_fails_the_run_and_is_named() {
    let call = |number: libc::c_long| c_probe("call").arg(number.to_string());
    let parts = ["probe-0` used the system call `remap_file_pages`", "does not support"];
    assert_contains(&failure(call(libc::SYS_remap_file_pages)), &parts);
    let clone = call(libc::SYS_clone).arg(libc::CLONE_FILES.to_string());
    assert_contains(&failure(clone), &["the system call `clone` with the flags 0x400"]);
    assert!(printed(1, call(9999)).is_empty(), "an unknown call only returns an error");
}

#[test]
#[ignore = "another test runs it in a child process"]
fn spins() {
    println!("{}", failure(c_probe("spin")));
}

#[test]
fn loop_that_counts_without_calls_fails_the_run_at_the_limit_of_the_watchdog() {
    // The child must not compile it at the same time as another test.
    c_program(0);
    let (passed, output) = child::run("errors::spins", &[("TUMULT_WATCHDOG", "500ms,1")]);
    assert!(passed);
    assert_contains(&output, &["has made no system call for 1 s of CPU time", "probe-0+0x", "must yield or sleep"]);
}
