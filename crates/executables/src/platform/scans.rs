//! Keeps the results of searches in the code of real files for other runs. A search takes longer than most tests.

use std::fs;
use std::path::Path;

use tumult_base::stable_hash;
use tumult_runtime::runtime;

use crate::real_files::Stamp;

/// Returns the result of a `kind` of search in this version of a file. It is shared if the run has a folder for that.
pub(crate) fn shared(kind: &str, version: Stamp, search: impl FnOnce() -> Vec<usize>) -> Vec<usize> {
    let Some(folder) = runtime::current().executables.borrow().setup.scans.clone() else { return search() };
    read_or_write(&folder.join(format!("{kind}-{:x}", stable_hash(format!("{version:?}").as_bytes()))), search)
}

fn read_or_write(path: &Path, search: impl FnOnce() -> Vec<usize>) -> Vec<usize> {
    read(path).unwrap_or_else(|| {
        let found = search();
        let mut bytes: Vec<u8> = found.iter().flat_map(|word| word.to_le_bytes()).collect();
        bytes.extend(stable_hash(&bytes).to_le_bytes());
        // Without the file, the next run searches again.
        _ = fs::write(path, bytes);
        found
    })
}

/// Returns `None` unless the hash at the end fits: another run may be writing the file.
fn read(path: &Path) -> Option<Vec<usize>> {
    let bytes = fs::read(path).ok()?;
    let (words, hash) = bytes.split_last_chunk()?;
    let all = words.chunks(size_of::<usize>()).map(|word| word.try_into().ok().map(usize::from_le_bytes));
    (stable_hash(words).to_le_bytes() == *hash).then(|| all.collect())?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[expect(clippy::disallowed_methods, reason = "the test needs a real file")]
    fn whole_file_is_used_and_a_part_is_not() {
        let path = std::env::temp_dir().join(format!("tumult-scan-{}", std::process::id()));
        assert_eq!(read_or_write(&path, || vec![1, 2]), [1, 2]);
        assert_eq!(read_or_write(&path, || vec![3]), [1, 2]);
        fs::write(&path, &fs::read(&path).unwrap()[..16]).unwrap();
        assert_eq!(read_or_write(&path, || vec![3]), [3]);
        fs::remove_file(path).unwrap();
    }
}
