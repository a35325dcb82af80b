//! [`Reference`]: the text with which a user names an image, and the [`Origin`] to which it leads.

use std::path::{Path, PathBuf};

use tumult_executables::real_files::stamp;

use crate::archive::Archive;
use crate::cache::Cache;
use crate::engine::Exportable;

/// The endings of archives.
const EXTENSIONS: [&str; 4] = [".tar", ".tgz", ".tar.gz", ".tar.zst"];

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Reference<'a> {
    /// An archive or an OCI layout, and the name of one of its images.
    Path(PathBuf, Option<&'a str>),
    /// An image of Docker or Podman.
    Name(&'a str),
}

/// An image that exists.
pub(crate) enum Origin<'a> {
    Path(PathBuf, Option<&'a str>),
    Engine(Exportable),
}

/// Returns a reference that means the same everywhere as `reference` does in `folder`.
pub fn absolute_reference(reference: &str, folder: &Path) -> String {
    match Reference::parse_in(reference, folder) {
        Reference::Path(..) => folder.join(reference).display().to_string(),
        Reference::Name(name) => name.to_owned(),
    }
}

impl<'a> Reference<'a> {
    pub(crate) fn parse(text: &'a str) -> Self {
        Self::parse_in(text, Path::new(""))
    }

    /// A project often has a file or a directory with the name of one of its images, so existence alone makes no path.
    fn parse_in(text: &'a str, folder: &Path) -> Self {
        let is_path = |path: &str| {
            EXTENSIONS.iter().any(|end| path.ends_with(end)) || folder.join(path).join("oci-layout").is_file()
        };
        let with_name = text.match_indices(':').map(|(at, _)| (&text[..at], &text[at + 1..]));
        match with_name.into_iter().find(|(path, _)| is_path(path)) {
            Some((path, name)) => Self::Path(folder.join(path), Some(name)),
            None if is_path(text) || text.starts_with(['.', '/']) => Self::Path(folder.join(text), None),
            None => Self::Name(text),
        }
    }

    pub(crate) fn locate(self) -> Result<Origin<'a>, String> {
        match self {
            Self::Path(path, name) => Ok(Origin::Path(path, name)),
            Self::Name(name) => Exportable::find(name).map(Origin::Engine),
        }
    }
}

impl Origin<'_> {
    /// Returns a text that changes whenever the image does.
    pub(crate) fn version(&self) -> Result<String, String> {
        let (path, name) = match self {
            Self::Path(path, name) => (path, name),
            Self::Engine(image) => return Ok(image.id.clone()),
        };
        let file = if path.is_dir() { path.join("index.json") } else { path.clone() };
        let found = file.canonicalize().and_then(|file| Ok((stamp(&file.metadata()?), file)));
        let fix = "name an archive of `docker save`, or an OCI layout";
        let (stamp, file) = found.map_err(|error| format!("failed to read `{}`: {error}; {fix}", file.display()))?;
        Ok(format!("{} {stamp:?} {name:?}", file.display()))
    }

    pub(crate) fn open(&self, cache: &Cache) -> Result<Archive, String> {
        match self {
            Self::Path(path, _) => Archive::open(path, cache),
            Self::Engine(image) => Archive::open(&image.export(&cache.scratch("export"))?, cache),
        }
    }

    /// Returns the name that chooses among the images of the archive.
    pub(crate) const fn name(&self) -> Option<&str> {
        if let Self::Path(_, name) = self { *name } else { None }
    }
}
