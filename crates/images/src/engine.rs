//! Asks Docker or Podman for an image that it has. Nothing is built or pulled.

use std::ffi::OsStr;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

const ENGINES: [&str; 2] = ["docker", "podman"];

/// An image in the store of an engine.
pub(crate) struct Exportable {
    engine: &'static str,
    /// The digest by which the engine knows it.
    pub(crate) id: String,
}

impl Exportable {
    /// Finds the first engine that has an image with this name.
    pub(crate) fn find(name: &str) -> Result<Self, String> {
        if !name.starts_with(|c: char| c.is_ascii_alphanumeric()) {
            return Err("this is neither a name nor a path; write one such as `postgres:17` or `app.tar`".into());
        }
        let mut reasons = vec![];
        for engine in ENGINES {
            match run(engine, &["image", "inspect", "--format", "{{.Id}}", name].map(OsStr::new)) {
                Ok(id) => return Ok(Self { engine, id }),
                Err(reason) => reasons.push(reason),
            }
        }
        Err(format!("{}; pull or build it first, or name an archive of `docker save`", reasons.join(", and ")))
    }

    /// Writes the archive to `path`, and returns that.
    pub(crate) fn export(&self, path: &Path) -> Result<PathBuf, String> {
        run(self.engine, &["save".as_ref(), "--output".as_ref(), path.as_os_str(), self.id.as_ref()])
            .map(|_| path.to_owned())
            .map_err(|reason| format!("{reason}; save it yourself, and name the archive"))
    }
}

/// Returns the output of a command, or else a clause about its failure.
fn run(engine: &str, arguments: &[&OsStr]) -> Result<String, String> {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim().to_owned();
    match Command::new(engine).args(arguments).stdin(Stdio::null()).output() {
        Ok(output) if output.status.success() => Ok(text(&output.stdout)),
        Ok(output) => Err(format!("{engine} says {:?}", text(&output.stderr).lines().last().unwrap_or_default())),
        Err(error) if error.kind() == ErrorKind::NotFound => Err(format!("{engine} is not installed")),
        Err(error) => Err(format!("{engine} does not start ({error})")),
    }
}
