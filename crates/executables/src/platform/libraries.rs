//! The real files that the dynamic linker looks for. They become readable when the code that needs them is mapped, so that
//! libraries are found outside of the system's folders too, as on Nix.

use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use tumult_linux::SYSTEM;

use crate::elf::Elf;

/// The libraries in the linker's cache that lie outside of the system's folders.
static CACHED: LazyLock<Vec<PathBuf>> = LazyLock::new(|| {
    let cache = std::fs::read("/etc/ld.so.cache").unwrap_or_default();
    // Each run reads the cache. Bytes compare faster than paths.
    let is_within = |text: &[u8], folder: &str| matches!(text.strip_prefix(folder.as_bytes()), Some([] | [b'/', ..]));
    let is_elsewhere = |text: &&[u8]| text.starts_with(b"/") && !SYSTEM.iter().any(|folder| is_within(text, folder));
    cache.split(|byte| *byte == 0).filter(is_elsewhere).flat_map(str::from_utf8).map(PathBuf::from).collect()
});

/// Returns the folders that an executable or a library names, and the libraries that it needs elsewhere.
/// `path` is its real path, if it has one. `environment` has the variables of the program, each followed by a zero.
pub(crate) fn needed_by(path: Option<&Path>, elf: &Elf, environment: &[u8]) -> Vec<PathBuf> {
    let origin = path.and_then(Path::parent).unwrap_or(Path::new(".")).to_string_lossy();
    let list = |text: &str| -> Vec<PathBuf> {
        text.replace("${ORIGIN}", &origin).replace("$ORIGIN", &origin).split(':').map(PathBuf::from).collect()
    };
    let environment = String::from_utf8_lossy(environment);
    let variable = |start: &str| list(environment.split('\0').find_map(|it| it.strip_prefix(start)).unwrap_or(""));
    let mut named = list(&elf.library_path);
    // A linker searches its own folder last.
    named.extend(elf.linker.as_deref().and_then(Path::parent).filter(|it| it.parent().is_some()).map(PathBuf::from));
    let (mut found, mut folders) = (variable("LD_PRELOAD="), variable("LD_LIBRARY_PATH="));
    // A file that the run has written gets its libraries, but no whole folder.
    if path.is_some() { &mut found } else { &mut folders }.extend(named);
    for name in &elf.needed {
        found.extend(folders.iter().map(|folder| folder.join(name)));
        found.extend(CACHED.iter().filter(|path| path.ends_with(name)).cloned());
    }
    found.retain(|path| path.is_absolute() && path.exists());
    found
}
