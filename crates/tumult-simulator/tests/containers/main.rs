//! Runs the images that `tests/images/build` makes, which must exist. `docker-compose` and `redis-cli` must be in `PATH`.

#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

mod compose;
mod deployments;
mod first_start;
mod images;
mod pid_1;
mod releases;

/// Returns the path of a result of `tests/images/build`.
fn built(name: &str) -> String {
    format!("{}/../../target/images/{name}", env!("CARGO_MANIFEST_DIR"))
}
