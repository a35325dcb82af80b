//! Converts between real paths and those of the simulation, which are UTF-8.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt as _;
use std::path::PathBuf;

pub(crate) use tumult_kernel::disk::names::to_bytes;
pub use tumult_kernel::disk::names::to_text;

pub(crate) fn from_real(path: impl AsRef<OsStr>) -> String {
    to_text(path.as_ref().as_bytes())
}

pub(crate) fn to_real(text: &str) -> PathBuf {
    OsStr::from_bytes(&to_bytes(text)).into()
}
