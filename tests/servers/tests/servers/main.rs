//! Real servers as processes. `scripts/servers.sh` installs them.
#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

#[path = "../../../tests/common/child.rs"]
mod child;
mod declarations;
mod determinism;
mod etcd;
mod nats;
mod postgres;
mod readme;
mod redis;

use std::path::{Path, PathBuf};

use tumult_server_tests::clients::{self, retry};
use tumult_server_tests::scenarios::{self, SECOND};
use tumult_server_tests::set::Set as _;
use tumult_sim::process::program;
use tumult_sim::search::Search;
use tumult_sim::{Fault, Sim};

/// Returns a new, empty real folder.
fn folder(name: &str) -> PathBuf {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join("servers").join(name);
    _ = std::fs::remove_dir_all(&path);
    std::fs::create_dir_all(&path).unwrap();
    path
}

#[track_caller]
fn assert_contains(text: &str, parts: &[&str]) {
    assert!(parts.iter().all(|part| text.contains(part)), "expected {parts:?} in: {text}");
}
