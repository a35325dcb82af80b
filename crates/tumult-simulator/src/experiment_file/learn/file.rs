//! The real files that `learn` writes: the draft of an experiment, its flows, and their secrets.

use std::fs::{self, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use tumult_journal::input::{self, Limit};

use super::flow::{Flow, string};
use crate::experiment_file::variables;

/// The names of a Compose file, in the order in which Compose prefers them.
const COMPOSE_FILES: [&str; 4] = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];

/// Writes an experiment for the Compose file beside `path`, and returns the name of that file.
pub(super) fn draft(path: &Path) -> Result<&'static str, String> {
    let absolute = std::path::absolute(path).map_err(|error| unwritable(path, &error))?;
    let compose = COMPOSE_FILES.into_iter().find(|name| absolute.with_file_name(name).is_file()).ok_or_else(|| {
        let shown = path.display();
        format!("{shown} does not exist, and its folder has no Compose file; describe your machines there, as in docs/deployment.md")
    })?;
    let folder = absolute.parent().and_then(Path::file_name).unwrap_or_default().to_string_lossy();
    let title = if folder.contains(char::is_alphanumeric) { &folder } else { "service" };
    let text = format!("title = {}\ncompose = {}\n", string(title), string(compose));
    fs::write(path, text).map(|()| compose).map_err(|error| unwritable(path, &error))
}

/// Returns the text of an experiment with further flows. It keeps its kind of line breaks.
pub(super) fn with_flows(path: &Path, flows: &[Flow]) -> Result<String, String> {
    let unreadable = |error: io::Error| format!("failed to read {}: {error}", path.display());
    let bytes = input::read(path, Limit::EXPERIMENT).map_err(unreadable)?;
    let line_break = if bytes.contains(&b'\r') { "\r\n" } else { "\n" };
    let old = input::decode(bytes).map_err(|error| unreadable(error.into()))?;
    let added: String = flows.iter().flat_map(|flow| ["\n[[workload]]\n".into(), flow.to_string()]).collect();
    let text: String = old.lines().chain(added.lines()).flat_map(|line| [line, line_break]).collect();
    let fix = "write each of its clients under a heading `[[workload]]`";
    text.parse::<toml::Table>()
        .map(|_| text)
        .map_err(|_| format!("no flow can be added to the `workload` of {}; {fix}", path.display()))
}

/// Replaces an experiment, so that an interruption leaves either text.
pub(super) fn replace(path: &Path, text: &str) -> Result<(), String> {
    let write = || {
        let real = fs::canonicalize(path)?;
        let mut new = tempfile::NamedTempFile::new_in(real.parent().unwrap_or(&real))?;
        new.write_all(text.as_bytes())?;
        new.as_file().set_permissions(fs::metadata(&real)?.permissions())?;
        new.persist(&real).map(drop).map_err(io::Error::from)
    };
    write().map_err(|error| unwritable(path, &error))
}

/// Adds variables to the file beside an experiment. Only its owner can read a new one.
pub(super) fn store(experiment: &Path, secrets: &[(&String, &String)]) -> Result<(), String> {
    let path = variables::file_beside(experiment);
    let write = || {
        let old = input::read_optional(&path, Limit::SETTINGS)?.unwrap_or_default();
        let mut lines: Vec<String> = old.lines().map(Into::into).collect();
        for (name, value) in secrets {
            lines.push(format!("{name}={}", shlex::try_quote(value).map_err(io::Error::other)?));
        }
        OpenOptions::new().create(true).append(true).mode(0o600).open(&path)?;
        Ok(lines.join("\n") + "\n")
    };
    replace(&path, &write().map_err(|error| unwritable(&path, &error))?)
}

fn unwritable(path: &Path, error: &io::Error) -> String {
    format!("failed to write {}: {error}; check its folder and your permissions", path.display())
}
