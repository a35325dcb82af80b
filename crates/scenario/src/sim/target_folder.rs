//! The folder in which tests leave their files.

use std::path::{Path, PathBuf};

/// Returns `tumult` in the target folder in which the test binary `exe` was built, or else in that of the package.
pub fn output_folder(exe: Option<&Path>, manifest_dir: &Path) -> PathBuf {
    let above = || exe.into_iter().flat_map(Path::ancestors);
    // Cargo marks its target folder with this file.
    let marked = above().skip(1).find(|folder| folder.join("CACHEDIR.TAG").is_file());
    // It does not mark a folder that someone else has created. A test is `PROFILE/build/PACKAGE/HASH/out/NAME` in it.
    let target = marked.or_else(|| above().nth(4).filter(|folder| folder.ends_with("build"))?.ancestors().nth(2));
    target.map_or_else(|| manifest_dir.join("target"), Path::to_path_buf).join("tumult")
}
