//! Imports files to the disk when they are first used: those of an ordinary machine's folders, and those of an image.

use tumult_kernel::disk::{Of, Source};

use super::{names, with_disk};
use crate::errno::Errno;
use crate::thread::Thread;

fn source(me: &Thread) -> Option<&dyn Source> {
    match (&me.machine().files.root, &me.machine().ordinary) {
        (Some(root), _) => Some(&*root.source),
        (None, ordinary) => Some(&**ordinary.as_ref()?),
    }
}

/// Imports the files that the resolution of an absolute path needs.
pub(super) fn import_path(me: &Thread, path: &str) {
    source(me).inspect(|source| with_disk(me, |disk| disk.import_path(path, *source)));
}

/// Imports all names of a directory, before it is listed, removed or replaced.
pub(crate) fn import_names(me: &Thread, path: &str) {
    source(me).inspect(|source| with_disk(me, |disk| disk.import_names(path, *source)));
}

/// Returns the real path of a file whose bytes are not on the disk yet.
pub(crate) fn untouched_file(me: &Thread, file: Of<'_>) -> Option<String> {
    let source = source(me)?;
    with_disk(me, |disk| disk.missing_bytes(file).map(|path| source.real_path(path)))
}

/// Imports the bytes of a file, before the disk needs them.
///
/// # Errors
/// The error of the real file system.
pub(crate) fn import_bytes(me: &Thread, file: Of<'_>) -> Result<(), Errno> {
    if let Some(real) = untouched_file(me, file) {
        let bytes = std::fs::read(names::to_real(&real))?;
        with_disk(me, |disk| disk.import_bytes(file, &bytes));
    }
    Ok(())
}
