//! Sets the cfg `answers_libc` if tumult-interpose defines functions of libc.

#![expect(clippy::disallowed_methods, reason = "cargo passes the facts to a build script in environment variables")]

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-check-cfg=cfg(answers_libc)");
    if std::env::var_os("DEP_TUMULT_INTERPOSE_ANSWERS_LIBC").is_some() {
        println!("cargo::rustc-cfg=answers_libc");
    }
}
