//! The steps that fill a database: SQL, and a project's own migration command.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};

use tumult_scenario::process::Command;

use crate::installation;

/// The steps in their order. Consecutive pieces of SQL share a step, because each step starts the server.
#[derive(Clone, Debug)]
pub(crate) struct Preparation<Sql> {
    pub(crate) first: Vec<Sql>,
    /// Each command, with the SQL that follows it.
    pub(crate) later: Vec<(MigrationCommand, Vec<Sql>)>,
}

impl<Sql> Preparation<Sql> {
    pub(crate) const fn new() -> Self {
        Self { first: vec![], later: vec![] }
    }

    pub(crate) fn add_sql(&mut self, sql: Sql) {
        self.later.last_mut().map_or(&mut self.first, |(_, following)| following).push(sql);
    }

    #[track_caller]
    pub(crate) fn add_command(&mut self, project: PathBuf, words: impl IntoIterator<Item = impl AsRef<OsStr>>) {
        let mut words = words.into_iter().map(|word| word.as_ref().to_owned());
        let program = words.next().expect("the command of `migrate` is empty; name a program").into();
        self.later.push((
            MigrationCommand { project, program, arguments: words.collect(), variables: BTreeMap::new() },
            vec![],
        ));
    }

    /// Sets a variable of the last command.
    #[track_caller]
    pub(crate) fn set_variable(&mut self, name: String, value: String) {
        let (command, _) = self.later.last_mut().expect("`migrate_env` has no command; call `migrate` first");
        command.variables.insert(name, value);
    }
}

/// A command that runs in the real directory of a project.
#[derive(Clone, Debug)]
pub(crate) struct MigrationCommand {
    project: PathBuf,
    program: PathBuf,
    arguments: Vec<OsString>,
    variables: BTreeMap<String, String>,
}

impl MigrationCommand {
    /// Lets `shell` run the command between the scripts that `start` and `stop` the server at `url`.
    #[track_caller]
    pub(crate) fn step(&self, shell: Command, start: &str, stop: &str, url: &str) -> Command {
        let project = match self.project.canonicalize() {
            Ok(project) => project,
            Err(error) => panic!("failed to migrate in `{}`: {error}; pass a directory", self.project.display()),
        };
        let is_path = self.program.components().count() > 1;
        let wanted = if is_path { project.join(&self.program) } else { self.program.clone() };
        let Some(program) = installation::search(&wanted, Vec::new) else {
            panic!("failed to find the migration command `{}`; install it, or correct its path", wanted.display());
        };
        let script = format!("set -e\n{start}\n(cd \"$0\"; export PATH=\"${{1%/*}}:$PATH\"; exec \"$@\")\n{stop}");
        let url = self.variables.get("DATABASE_URL").map_or(url, String::as_str);
        let with_url =
            |word: &OsString| word.to_str().map_or_else(|| word.clone(), |it| it.replace("{url}", url).into());
        let step = shell.args(["-c", &script]).arg(&project).arg(&program).args(self.arguments.iter().map(with_url));
        let step = step.env("DATABASE_URL", url).envs(&self.variables).read_only(project);
        let link_and_target = [program.canonicalize().ok(), Some(program)];
        link_and_target.iter().flatten().map(|it| installation_of(it)).fold(step, Command::read_only)
    }
}

/// Returns the directory above the `bin` that contains a program, or else the program itself.
fn installation_of(program: &Path) -> &Path {
    let prefix = program.parent().filter(|folder| folder.ends_with("bin")).and_then(Path::parent);
    prefix.filter(|prefix| *prefix != Path::new("/")).unwrap_or(program)
}

/// Quotes a word for a shell.
pub(crate) fn shell_word(word: impl AsRef<OsStr>) -> String {
    format!("'{}'", word.as_ref().to_string_lossy().replace('\'', r"'\''"))
}

/// Percent-encodes a part of a URL.
pub(crate) fn url_part(text: &str) -> String {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    text.bytes()
        .map(|byte| if is_plain(byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") })
        .collect()
}
