//! The step of a preparation that runs SQL.
//!
//! | module | job |
//! |---|---|
//! | `layout` | finds the migrations of a directory |
//! | `name`, `order` | the meaning of a file's name; the order of the files |
//! | `annotations`, `transaction` | the part of a file that runs; whether it gets a transaction |
//! | `doubts` | the files that their own tool may run differently |
//!
//! *Must never* skip a migration that its own tool would run.

mod annotations;
mod doubts;
mod layout;
mod name;
mod order;
#[cfg(test)]
mod tests;
mod transaction;

use std::path::{Path, PathBuf};

use tumult_scenario::process::Command;

use self::annotations::Section;
pub(super) use self::doubts::doubts;
use self::name::Name;
use crate::preparation::shell_word;

/// Runs `psql` with the arguments of the script against a temporary server. `$0` is the folder of the tools.
const SCRIPT: &str = r#"set -e
"$0/pg_ctl" start --silent --wait
"$0/psql" --host=/tmp --username=postgres --no-psqlrc --quiet --set=ON_ERROR_STOP=1 "$@"
"$0/pg_ctl" stop --silent --wait"#;
const WAY_OUT: &str = "replace `migrations` with `migrate`, which runs the project's own migration command";
/// The statement with which the output of `pg_dump` hides all tables from the rest of its session.
const DUMP: &str = "set_config('search_path', '', false)";

/// A source of SQL.
#[derive(Clone, Debug)]
pub(super) enum Migration {
    Text(String),
    /// A real file or folder.
    Path(PathBuf),
}

/// Checks that the files of a source are usable.
pub(super) fn check(migration: &Migration) -> Result<(), String> {
    let Migration::Path(path) = migration else { return Ok(()) };
    read(path).map(drop)
}

fn read(path: &Path) -> Result<Vec<File>, String> {
    layout::files(path).map_err(|error| format!("failed to read the migrations `{}`: {error}", path.display()))
}

/// Returns the names and the scripts of the migrations at `new` that `old` lacks.
pub(super) fn pending(old: &Path, new: &Path) -> Result<Vec<(String, Vec<u8>)>, String> {
    let (applied, mut pending) = (read(old)?, vec![]);
    for file in read(new)? {
        match applied.iter().find(|other| other.name.path == file.name.path) {
            None => pending.push((file.name.path.clone(), file.script())),
            Some(other) if other.up.sql == file.up.sql => {}
            Some(_) => {
                let name = &file.name.path;
                return Err(format!("`{name}` has changed, but a deploy runs only new files; add the change as one"));
            }
        }
    }
    Ok(pending)
}

/// Lets `shell` run the migrations with the tools in the folder `tools`.
#[track_caller]
pub(super) fn step(mut shell: Command, tools: &Path, migrations: &[Migration]) -> Command {
    let (mut arguments, mut has_files, mut has_roles) = (vec![], false, false);
    for (index, migration) in migrations.iter().enumerate() {
        match migration {
            Migration::Text(statements) => arguments.extend(["--command".into(), statements.clone()]),
            Migration::Path(path) => {
                let files = match read(path) {
                    Ok(files) => files,
                    Err(error) => panic!("{error}"),
                };
                for file in files {
                    has_files = true;
                    has_roles |= file.contains(" OWNER TO ") || file.contains("GRANT ");
                    // The errors of `psql` show this path.
                    let simulated = format!("/tmp/migrations/{index}/{}", file.name.path);
                    shell = shell.file_with(&simulated, file.script());
                    arguments.extend(["--file".into(), simulated]);
                }
            }
        }
    }
    let hints = if has_files { hints_on_failure(has_roles) } else { String::new() };
    shell.arg("-c").arg(hints + SCRIPT).arg(tools).args(arguments)
}

/// Returns the line of a shell script that prints the likely fixes if the script fails.
fn hints_on_failure(has_roles: bool) -> String {
    let role = if has_roles { "hint: if a role is missing, make it the server's `user`\n" } else { "" };
    let hints = format!("{role}hint: if your migration tool accepts this file, {WAY_OUT}");
    format!("hints={}; trap '[ $? = 0 ] || echo \"$hints\" >&2' EXIT\n", shell_word(hints))
}

/// Returns the error for a file that only its own tool can run.
fn unsupported(file: &str, reason: &str) -> String {
    format!("`{file}` {reason}; {WAY_OUT}")
}

/// A migration file.
#[derive(Debug)]
struct File {
    name: Name,
    up: Section,
    /// Whether its tool hides its search path from later files, as Flyway and yoyo do. Most tools do not.
    has_own_search_path: bool,
    /// Whether it belongs to tern, which treats it as a template.
    is_of_tern: bool,
}

impl File {
    fn contains(&self, text: &str) -> bool {
        String::from_utf8_lossy(&self.up.sql).contains(text)
    }

    /// Returns whether the file runs in a transaction. A plain script such as `schema.sql` has none, as in `psql`.
    fn has_transaction(&self) -> bool {
        (self.name.is_of_tool() || self.up.is_annotated)
            && self.up.allows_transaction
            && transaction::fits(&String::from_utf8_lossy(&self.up.sql))
    }

    /// Returns the input of `psql`, in which each statement keeps its line number.
    fn script(&self) -> Vec<u8> {
        let mut script = self.up.sql.clone();
        let mut enclose = |before: &str, after: &str| {
            script = [before.as_bytes(), &script, b"\n;", after.as_bytes()].concat();
        };
        if self.has_transaction() {
            enclose("BEGIN; ", "COMMIT;");
        }
        if self.has_own_search_path || self.contains(DUMP) {
            let restore = r"SELECT pg_catalog.set_config('search_path', :'tumult_search_path', false) \gset tumult_";
            enclose(r"SHOW search_path \gset tumult_ \\ ", restore);
        }
        script
    }
}
