//! Keeps the secrets on a command line out of the commands that replay its runs.
//!
//! Those commands appear in artifacts, so they have a random placeholder instead of each secret. A private directory of
//! the user maps the placeholders back, as a shell's history would.

use std::ffi::OsString;
use std::hash::{BuildHasher as _, RandomState};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use tumult_runner::command::secrets::places_in_urls;
use tumult_runner::secrets::LEN_MIN;

use crate::error::Error;

/// A placeholder is this prefix with hexadecimal digits.
const PREFIX: &str = "HIDDEN-";
const DIGITS: usize = 12;
/// A secret is forgotten if no command has used it for this long.
const LIFETIME: Duration = Duration::from_secs(7 * 24 * 3600);

/// Replaces the `secrets` in a word of a command line, and the passwords of its URLs, by placeholders.
pub(crate) fn concealed(word: &str, secrets: &[String]) -> String {
    let found = secrets.iter().filter(|it| it.len() >= LEN_MIN).flat_map(|it| word.match_indices(it.as_str()));
    let mut places: Vec<Range<usize>> = found.map(|(at, it)| at..at + it.len()).chain(places_in_urls(word)).collect();
    places.sort_by_key(|place| (place.start, usize::MAX - place.end));
    let (mut concealed, mut done) = (String::new(), 0);
    for place in places {
        if place.end > done {
            let start = place.start.max(done);
            concealed.extend([&word[done..start], &placeholder(&word[start..place.end])]);
            done = place.end;
        }
    }
    concealed + &word[done..]
}

/// Masks the secrets in the URLs of a word, also those that are too short to be masked in other text.
pub(crate) fn without_url_secrets(word: &str) -> String {
    let mut masked = word.to_owned();
    for place in places_in_urls(word) {
        masked.replace_range(place.clone(), &"*".repeat(place.len()));
    }
    masked
}

/// Replaces the placeholders in an argument by their secrets.
pub(crate) fn restored(argument: &OsString) -> Result<OsString, Error> {
    let Some(text) = argument.to_str() else { return Ok(argument.clone()) };
    let candidates = text.match_indices(PREFIX).filter_map(|(at, _)| text.get(at..at + PREFIX.len() + DIGITS));
    let mut restored = text.to_owned();
    for name in candidates.filter(|name| name[PREFIX.len()..].bytes().all(|byte| byte.is_ascii_hexdigit())) {
        let secret = folder().and_then(|folder| fs::read_to_string(folder.join(name)).ok()).ok_or_else(|| {
            Error::new(format!(
                "use `{name}`: it stands for a password or token that this machine does not know; replace it with the \
                 value that the original command had"
            ))
        })?;
        restored = restored.replace(name, &secret);
    }
    Ok(restored.into())
}

/// Returns the placeholder of a secret. It is no hash, from which a weak password could be guessed.
fn placeholder(secret: &str) -> String {
    let entries = folder().and_then(|folder| folder.read_dir().ok()).into_iter().flatten().flatten();
    let mut name = format!("{PREFIX}{:0DIGITS$x}", RandomState::new().hash_one(()) >> (64 - 4 * DIGITS));
    for entry in entries {
        let age = entry.metadata().and_then(|file| file.modified()).ok().and_then(|time| time.elapsed().ok());
        if fs::read_to_string(entry.path()).is_ok_and(|known| known == secret) {
            name = entry.file_name().into_string().ok().filter(|known| known.starts_with(PREFIX)).unwrap_or(name);
        } else if age > Some(LIFETIME) {
            _ = fs::remove_file(entry.path());
        }
    }
    // Without the file, a replay asks for the secret.
    _ = folder().map(|folder| store(&folder, &name, secret));
    name
}

fn store(folder: &Path, name: &str, secret: &str) -> io::Result<()> {
    fs::create_dir_all(folder)?;
    #[cfg(unix)]
    fs::set_permissions(folder, std::os::unix::fs::PermissionsExt::from_mode(0o700))?;
    tumult_journal::atomic_file::replace(&folder.join(name), secret.as_bytes()).map_err(io::Error::other)
}

fn folder() -> Option<PathBuf> {
    let set = std::env::var_os("XDG_STATE_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
    Some(set.or_else(|| Some(std::env::home_dir()?.join(".local/state")))?.join("tumult/hidden"))
}
