//! The step of a preparation that runs SQL.

use std::io;
use std::path::{Path, PathBuf};

use tumult_sim::process::Command;

/// Runs `psql` with the arguments of the script against a temporary server. `$0` is the folder of the tools.
const SCRIPT: &str = r#"set -e
"$0/pg_ctl" start --silent --wait
"$0/psql" --host=/tmp --username=postgres --no-psqlrc --quiet --set=ON_ERROR_STOP=1 "$@"
"$0/pg_ctl" stop --silent --wait"#;

/// A source of SQL.
#[derive(Clone, Debug)]
pub(super) enum Migration {
    Text(String),
    /// A real file or folder.
    Path(PathBuf),
}

/// Lets `shell` run the migrations with the tools in the folder `tools`.
#[track_caller]
pub(super) fn step(shell: Command, tools: &Path, migrations: &[Migration]) -> Command {
    let mut step = shell.args(["-c", SCRIPT]).arg(tools);
    for (index, migration) in migrations.iter().enumerate() {
        match migration {
            Migration::Text(statements) => step = step.arg("--command").arg(statements),
            Migration::Path(path) => {
                let files = match files(path) {
                    Ok(files) => files,
                    Err(error) => panic!(
                        "failed to read the migrations `{}`: {error}; pass an SQL file or a directory of SQL files, \
                         relative to the package",
                        path.display()
                    ),
                };
                for (name, real) in files {
                    // The errors of `psql` show this path.
                    let simulated = format!("/tmp/migrations/{index}/{name}");
                    step = step.args(["--file", &simulated]).file(simulated, real);
                }
            }
        }
    }
    step
}

/// Returns the names and the files of the migrations at `path`, in their order.
fn files(path: &Path) -> io::Result<Vec<(String, PathBuf)>> {
    let name_of = |path: &Path| path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    if path.is_file() {
        return Ok(vec![(name_of(path), path.into())]);
    }
    let mut files = vec![];
    for entry in path.read_dir()? {
        let path = entry?.path();
        let name = name_of(&path);
        let lowercase = name.to_ascii_lowercase();
        if name.starts_with('.') {
            // Editors and macOS leave hidden copies.
        } else if path.join("up.sql").is_file() {
            files.push((format!("{name}/up.sql"), path.join("up.sql")));
        } else if lowercase.strip_suffix(".sql").is_some_and(|stem| stem.rsplit('.').next() != Some("down")) {
            files.push((name, path));
        }
    }
    if files.is_empty() {
        return Err(io::Error::other("the directory contains no `*.sql` and no `*/up.sql`"));
    }
    files.sort_by_cached_key(|(name, _)| (version(name), name.clone()));
    Ok(files)
}

/// Returns the numbers with which a name begins, such as 1 and 10 of `V1.10__orders.sql`.
fn version(name: &str) -> Vec<u64> {
    let name = name.trim_start_matches(|c: char| c.is_ascii_alphabetic());
    name.split(['.', '_', '-']).map_while(|part| part.parse().ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_ordered_as_numbers() {
        for names in [
            ["2_orders.sql", "10_index.sql"],
            ["V1.9__orders.sql", "V1.10__index.sql"],
            ["V1__orders.sql", "V1_1__index.sql"],
            ["2026-09-30-120000_orders/up.sql", "2026-10-01-080000_index/up.sql"],
        ] {
            assert!(version(names[0]) < version(names[1]), "{names:?}");
        }
    }
}
