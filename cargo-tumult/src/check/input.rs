//! Finds the histories that the arguments name, and reads them.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use tumult_journal::input::{self, Limit};

/// The files of a test in Jepsen's store that contain its history, the most exact one first.
const NAMES: [&str; 5] = ["history.edn", "history.jsonl", "history.json", "history.txt", "jepsen.log"];

/// Returns `path` if it is no folder, and otherwise the history of each test in it.
pub(super) fn histories(path: &Path) -> Result<Vec<PathBuf>, String> {
    if path.as_os_str() == "-" || !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let mut found = vec![];
    search(path, &mut found).map_err(|error| error.to_string())?;
    if found.is_empty() {
        return Err(format!("the directory contains no history: expected a file `{}`", NAMES.join("`, `")));
    }
    Ok(found)
}

fn search(folder: &Path, found: &mut Vec<PathBuf>) -> io::Result<()> {
    // The folders inside a test repeat parts of its history.
    if let Some(file) = NAMES.iter().map(|name| folder.join(name)).find(|file| file.is_file()) {
        found.push(file);
        return Ok(());
    }
    // A test without a readable history must not be skipped: reading the missing file reports it.
    if folder.join("test.jepsen").is_file() {
        found.push(folder.join(NAMES[0]));
        return Ok(());
    }
    let mut entries = fs::read_dir(folder)?.collect::<io::Result<Vec<_>>>()?;
    entries.sort_by_key(fs::DirEntry::file_name);
    for entry in entries {
        // Links such as `latest` lead to tests that are found anyway.
        if entry.file_type()?.is_dir() {
            search(&entry.path(), found)?;
        }
    }
    Ok(())
}

/// Returns the text of a file of at most `bytes_max`, with `\n` at the end of each line.
pub(super) fn read(file: &Path, bytes_max: u64) -> Result<String, String> {
    let limit = Limit { bytes: bytes_max, fix: "raise `--memory-limit` to four times its size" };
    let bytes = if file.as_os_str() == "-" { limit.read(io::stdin(), 0) } else { input::read_argument(file, limit) };
    let bytes = bytes.map_err(|error| error.to_string())?;
    // PowerShell redirects output as UTF-16.
    let utf16 = |word: fn([u8; 2]) -> u16| {
        let words: Vec<u16> = bytes[2..].as_chunks::<2>().0.iter().map(|pair| word([pair[0], pair[1]])).collect();
        String::from_utf16(&words).ok()
    };
    let text = match &bytes[..] {
        [0xff, 0xfe, ..] => utf16(u16::from_le_bytes).ok_or("it is not valid UTF-16: save it in UTF-8")?,
        [0xfe, 0xff, ..] => utf16(u16::from_be_bytes).ok_or("it is not valid UTF-16: save it in UTF-8")?,
        _ => String::from_utf8(bytes).map_err(|error| {
            let valid = &error.as_bytes()[..error.utf8_error().valid_up_to()];
            let line = valid.split(|byte| *byte == b'\n').count();
            format!("line {line} is not valid UTF-8: unpack the file, or save it as UTF-8")
        })?,
    };
    Ok(if text.contains('\n') { text } else { text.replace('\r', "\n") })
}
