//! Finds the variables of cargo's table `[env]`.
//!
//! If the shell sets one of them too, cargo passes on that value. It then looks like any other variable of the shell, which
//! a test does not get.

use std::path::{Path, PathBuf};

/// Maximum depth of files that include each other.
const DEPTH_MAX: usize = 8;

/// Returns the variables of the shell that cargo's configuration for the current folder names.
pub(super) fn variables() -> Vec<(String, String)> {
    let here = std::env::current_dir().unwrap_or_default();
    let home = std::env::var_os("CARGO_HOME").map(PathBuf::from).or_else(|| Some(std::env::home_dir()?.join(".cargo")));
    let folders = here.ancestors().map(|folder| folder.join(".cargo")).chain(home);
    let files = folders.flat_map(|folder| ["config", "config.toml"].map(|name| folder.join(name)));
    let names = files.flat_map(|file| names_in(&file, DEPTH_MAX));
    names.filter_map(|name| std::env::var(&name).ok().map(|value| (name, value))).collect()
}

/// Returns the names in a file and in those that it includes. Cargo has already reported any mistake in them.
fn names_in(file: &Path, depth: usize) -> Vec<String> {
    let config: toml::Table = std::fs::read_to_string(file).ok().and_then(|text| text.parse().ok()).unwrap_or_default();
    let own = config.get("env").and_then(toml::Value::as_table).into_iter().flat_map(toml::Table::keys).cloned();
    let included = config.get("include").and_then(toml::Value::as_array).filter(|_| depth > 0).into_iter().flatten();
    let paths = included.filter_map(|entry| entry.get("path").unwrap_or(entry).as_str());
    own.chain(paths.flat_map(|path| names_in(&file.with_file_name(path), depth - 1))).collect()
}
