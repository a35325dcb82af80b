//! The files and the printed results of campaigns.

use std::fmt::Display;
use std::fs;
use std::io::{self, ErrorKind, Write};
use std::path::PathBuf;

/// Writes files into the folder `run`, for example `soak_fleet/seed-1`, and returns its path. The folder is inside of
/// `TUMULT_OUT`, or of `target/tumult` if this variable is not set.
///
/// # Errors
/// Returns an error if a file cannot be written, with its path and the reason.
#[expect(clippy::disallowed_methods, reason = "the environment decides the place of the files, not their contents")]
pub fn write(run: &str, files: impl IntoIterator<Item = (String, Vec<u8>)>) -> Result<PathBuf, String> {
    let out = std::env::var_os("TUMULT_OUT").filter(|out| !out.is_empty());
    let folder = out.map_or_else(|| PathBuf::from("target/tumult"), PathBuf::from).join(run);
    fs::create_dir_all(&folder).map_err(|e| format!("failed to create {}: {e}", folder.display()))?;
    for (name, content) in files {
        let file = folder.join(name);
        fs::write(&file, content).map_err(|e| format!("failed to write {}: {e}", file.display()))?;
    }
    Ok(folder)
}

/// Prints a part of the results to standard output. A closed pipe is not an error: its reader, such as `head`, has read
/// enough.
///
/// # Errors
/// Returns an error if the text cannot be written, for example because the disk is full.
pub fn print(text: impl Display) -> Result<(), String> {
    print_to(&mut io::stdout().lock(), text)
}

fn print_to(out: &mut dyn Write, text: impl Display) -> Result<(), String> {
    match write!(out, "{text}").and_then(|()| out.flush()) {
        Err(e) if e.kind() != ErrorKind::BrokenPipe => Err(format!("failed to write to standard output: {e}")),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_closed_pipe_may_cut_the_output() {
        let (reader, mut closed) = io::pipe().unwrap();
        drop(reader);
        assert_eq!(print_to(&mut closed, "results"), Ok(()));
        // A buffer without space, as a full disk.
        assert!(
            print_to(&mut [0_u8; 3].as_mut_slice(), "results").unwrap_err().starts_with("failed to write to standard")
        );
        let mut all = vec![];
        assert_eq!((print_to(&mut all, "results"), &*all), (Ok(()), &b"results"[..]));
    }
}
