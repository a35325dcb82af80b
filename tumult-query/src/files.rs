//! Replaces files atomically, so that readers never see a partly written file.

use std::fs::{self, File};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::error::Error;

/// The extension of files that are being written. Their names begin with a dot, so readers of the data set ignore them.
const TEMPORARY: &str = "tmp";

/// Writes a file with `write` and moves it to `path` in one step, replacing an existing file. Creates the folder if it
/// is missing.
///
/// # Errors
/// Fails if `write` fails or the file system returns an error, and names the path. An existing file at `path` is then
/// unchanged.
pub(crate) fn replace(path: &Path, write: impl FnOnce(&mut File) -> Result<(), String>) -> Result<(), Error> {
    static COUNT: AtomicU64 = AtomicU64::new(0);
    let fail = |why: String| Error::at("write", path, why);
    if let Some(folder) = path.parent().filter(|folder| !folder.as_os_str().is_empty()) {
        fs::create_dir_all(folder).map_err(|e| fail(e.to_string()))?;
    }
    let n = COUNT.fetch_add(1, Ordering::Relaxed);
    let name = path.file_name().map_or_default(|name| name.to_string_lossy().into_owned());
    let temporary = path.with_file_name(format!(".{name}.{}-{n}.{TEMPORARY}", std::process::id()));
    let mut file = File::create_new(&temporary).map_err(|e| fail(e.to_string()))?;
    let written = write(&mut file).and_then(|()| fs::rename(&temporary, path).map_err(|e| e.to_string()));
    if written.is_err() {
        // The first error is reported, so an error of the cleanup is ignored.
        let _ = fs::remove_file(&temporary);
    }
    written.map_err(fail)
}

/// Returns whether `path` is a temporary file of [`replace`].
pub(crate) fn is_temporary(path: &Path) -> bool {
    let hidden = path.file_name().is_some_and(|name| name.to_string_lossy().starts_with('.'));
    hidden && path.extension().is_some_and(|ending| ending == TEMPORARY)
}
