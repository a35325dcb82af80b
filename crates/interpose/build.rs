//! Sets the cfg `answers_libc` if the library can define functions of libc, and tells the crates that depend on this one.

#![expect(clippy::disallowed_methods, reason = "cargo passes the target to a build script in environment variables")]

use std::env;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-check-cfg=cfg(answers_libc, unoptimised)");
    if env::var("OPT_LEVEL").is_ok_and(|level| level == "0") {
        println!("cargo::rustc-cfg=unoptimised");
    }
    if env::var_os("CARGO_FEATURE_SIMULATED_LIBC").is_some() && defines_libc() {
        println!("cargo::rustc-cfg=answers_libc");
        println!("cargo::metadata=answers_libc=true");
    }
}

/// Returns whether the program can define libc functions beside those of glibc. A static executable cannot have two
/// definitions, Miri replaces libc, and the runtimes of sanitizers define the same functions and call them before
/// `main`.
fn defines_libc() -> bool {
    let cfg = |name: &str| env::var(format!("CARGO_CFG_{name}")).unwrap_or_default();
    cfg("TARGET_OS") == "linux"
        && cfg("TARGET_ENV") == "gnu"
        && cfg("TARGET_POINTER_WIDTH") == "64"
        && cfg("TARGET_ENDIAN") == "little"
        && ["x86_64", "aarch64"].contains(&cfg("TARGET_ARCH").as_str())
        && !cfg("TARGET_FEATURE").split(',').any(|feature| feature == "crt-static")
        && env::var_os("CARGO_CFG_MIRI").is_none()
        && !is_sanitized()
}

/// Returns whether a sanitizer is enabled. Only nightly compilers set the cfg; the flag is there with all compilers.
fn is_sanitized() -> bool {
    let flags = env::var("CARGO_ENCODED_RUSTFLAGS").unwrap_or_default();
    env::var_os("CARGO_CFG_SANITIZE").is_some() || flags.contains("sanitizer=") || flags.contains("sanitize=")
}
