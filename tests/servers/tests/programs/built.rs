//! Builds the programs of the folder `programs`.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

/// Debian's build of jemalloc, from `libjemalloc-dev`. Without it, cargo compiles jemalloc, which takes minutes.
const JEMALLOC: &str = "/usr/lib/x86_64-linux-gnu/libjemalloc_pic.a";

/// Returns the path of a file in the folder `programs`.
pub(crate) fn source(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("programs").join(name)
}

fn folder() -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join("programs")
}

/// Runs a compiler, unless `output` is newer than `input`, and returns the path of `output`. Each worker of a search
/// gets here too.
fn build(input: &str, output: &str, compiler: &mut Command) -> PathBuf {
    let (input, output) = (source(input), folder().join(output));
    let modified = |path: &Path| path.metadata().and_then(|metadata| metadata.modified()).ok();
    if modified(&output) < modified(&input) {
        std::fs::create_dir_all(folder()).unwrap();
        let status = compiler.current_dir(folder()).status();
        assert!(
            status.as_ref().is_ok_and(std::process::ExitStatus::success),
            "{compiler:?}: {status:?}; scripts/setup/servers.sh installs it"
        );
    }
    output
}

pub(crate) static SHOP: LazyLock<PathBuf> = LazyLock::new(|| {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["build", "--quiet", "--locked", "--target-dir=shop", "--manifest-path"]).arg(source("shop/Cargo.toml"));
    if Path::new(JEMALLOC).exists() {
        cargo.env("JEMALLOC_OVERRIDE", JEMALLOC);
    }
    build("shop/src/main.rs", "shop/debug/shop", &mut cargo)
});

/// Without cgo, the executable is static.
pub(crate) static GO_STORE: LazyLock<PathBuf> = LazyLock::new(|| {
    let mut go = Command::new("go");
    go.args(["build", "-o", "go-store"]).arg(source("store.go")).envs([("CGO_ENABLED", "0"), ("GOTOOLCHAIN", "local")]);
    build("store.go", "go-store", &mut go)
});

pub(crate) static JAVA_STORE: LazyLock<PathBuf> = LazyLock::new(|| {
    build("Store.java", "Store.class", Command::new("javac").args(["-d", "."]).arg(source("Store.java")))
});
