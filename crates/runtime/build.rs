//! Sets the cfg `answers_libc` if tumult-interpose defines functions of libc, and `unoptimised` at `opt-level = 0`.

#![expect(clippy::disallowed_methods, reason = "cargo passes the facts to a build script in environment variables")]

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-check-cfg=cfg(answers_libc, unoptimised)");
    if std::env::var("OPT_LEVEL").is_ok_and(|level| level == "0") {
        println!("cargo::rustc-cfg=unoptimised");
    }
    if std::env::var_os("DEP_TUMULT_INTERPOSE_ANSWERS_LIBC").is_some() {
        println!("cargo::rustc-cfg=answers_libc");
    }
}
