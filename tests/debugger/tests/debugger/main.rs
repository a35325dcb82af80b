//! `cargo tumult debug` with gdb, and `replay --pcap` with tshark. Build the command first: `cargo build -p cargo-tumult`.

#![cfg(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]

mod capture;
mod gdb;
mod kinds;
mod planted;
mod seats;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// A failing run, and a temporary folder for its files.
struct Failing {
    token: String,
    report: String,
    folder: PathBuf,
}

impl Failing {
    /// Runs a planted test.
    fn of(test: &str) -> Self {
        let name = std::thread::current().name().unwrap().replace("::", "-");
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}-{}", std::process::id()));
        fs::create_dir_all(&folder).unwrap();
        let mut this = Self { token: String::new(), report: String::new(), folder };
        let mut search = this.command(&std::env::current_exe().unwrap());
        (_, this.report) = output(search.args(["--exact", test, "--ignored"]).env("TUMULT_EXPLAIN", "off"));
        let replay = this.report.lines().find_map(|line| line.strip_prefix(" REPLAY  TUMULT_REPLAY="));
        this.token = replay.expect(&this.report).split(' ').next().unwrap().to_owned();
        this
    }

    fn command(&self, program: &Path) -> Command {
        let mut command = Command::new(program);
        for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("TUMULT_")) {
            command.env_remove(name);
        }
        command.env("TUMULT_OUT", self.folder.join("out")).env("TUMULT_PROGRESS", "off");
        command
    }

    /// Runs `cargo tumult SUBCOMMAND TOKEN OPTIONS`, and returns whether it succeeded, and its output.
    fn tumult(&self, subcommand: &str, options: &[&str]) -> (bool, String) {
        let tumult = Path::new(env!("CARGO_BIN_EXE_ledger")).with_file_name("cargo-tumult");
        output(self.command(&tumult).args([subcommand, &self.token]).args(options))
    }

    fn path(&self, name: &str) -> String {
        self.folder.join(name).to_str().unwrap().to_owned()
    }
}

impl Drop for Failing {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.folder);
    }
}

fn output(command: &mut Command) -> (bool, String) {
    let output = command.output().unwrap_or_else(|e| panic!("{}: {e}", command.get_program().display()));
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    println!("{text}");
    (output.status.success(), text)
}

#[track_caller]
fn assert_in_order(text: &str, parts: &[&str]) {
    parts.iter().fold(text, |rest, part| rest.split_once(part).unwrap_or_else(|| panic!("no `{part}` in\n{rest}")).1);
}
