//! Keeps the secrets on a command line out of the commands that replay its runs.
//!
//! Those commands appear in artifacts, so they have a random placeholder instead of each secret. A private directory of
//! the user maps the placeholders back, as a shell's history would.

use std::ffi::OsString;
use std::hash::{BuildHasher as _, RandomState};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use std::{fs, io};

use tumult_runner::command::secrets::{in_text, places_in};
use tumult_runner::secrets::{Mask, PLACEHOLDER, in_environment, overwritten};

use crate::error::Error;

/// Number of hexadecimal digits at the end of a placeholder.
const DIGITS: usize = 12;
/// A secret is forgotten if no command has used it for this long.
const LIFETIME: Duration = Duration::from_hours(7 * 24);

/// The secrets whose placeholders this command has replaced.
static RESTORED: Mutex<Vec<String>> = Mutex::new(vec![]);

/// Returns the secrets that no option announces: those in the environment, and those behind placeholders.
pub(crate) fn unannounced() -> Vec<String> {
    [in_environment(), RESTORED.lock().unwrap_or_else(PoisonError::into_inner).clone()].concat()
}

/// Returns the places of a word of a command line that have one of the `secrets`, or that announce one by themselves.
fn places(word: &str, secrets: &[String]) -> Vec<Range<usize>> {
    // A secret that is too short for a mask can be the value of the option before it, or of this one.
    let is_value =
        |start: &&str| start.is_empty() || start.ends_with(['=', ':']) || start.len() == 2 && start.starts_with('-');
    let starts = secrets.iter().filter_map(|secret| word.strip_suffix(secret.as_str())).filter(is_value);
    let values = starts.map(|start| start.len()..word.len()).filter(|place| !place.is_empty());
    Mask::of(secrets).places(word).into_iter().chain(places_in(word)).chain(values).collect()
}

/// Replaces the secrets in a word of a command line by asterisks.
pub(crate) fn masked(word: &str, secrets: &[String]) -> String {
    overwritten(word, places(word, secrets))
}

/// Returns a command as commit 139c9009 has masked it for the names of pins: only the passwords of URLs, and the longer
/// ones of these `secrets`.
pub(crate) fn masked_as_stored(words: &[&str], secrets: &[String]) -> String {
    const LEN_MIN: usize = 6;
    let line = words.join(" ");
    let in_urls: Vec<String> = words.iter().filter(|word| word.contains("://")).flat_map(|url| in_text(url)).collect();
    let known = secrets.iter().chain(&in_urls).filter(|secret| secret.len() >= LEN_MIN);
    let found = known.flat_map(|secret| line.match_indices(secret.as_str())).map(|(at, secret)| at..at + secret.len());
    let is_in_url =
        |place: &Range<usize>| line[..place.start].rsplit(' ').next().is_some_and(|word| word.contains("://"));
    overwritten(&line, found.chain(places_in(&line).into_iter().filter(is_in_url)))
}

/// Returns a command as one line for a shell, with placeholders for its secrets.
pub(crate) fn concealed_command(words: &[String], secrets: &[String]) -> String {
    let conceal = |word: &String| {
        let quoted = shlex::try_quote(word).expect("an argument has no zero byte");
        let places = places(word, secrets);
        match quoted.find(word.as_str()) {
            Some(at) => {
                with_placeholders(&quoted, places.iter().map(|place| at + place.start..at + place.end).collect())
            }
            None if places.is_empty() => quoted.into_owned(),
            // shlex changes between kinds of quotation marks, also inside a secret. One kind keeps its place simple.
            None => {
                let escaped = |text: &str| text.replace('\'', r"'\''");
                let moved = |at: usize| escaped(&word[..at]).len();
                let places = places.iter().map(|place| moved(place.start)..moved(place.end)).collect();
                format!("'{}'", with_placeholders(&escaped(word), places))
            }
        }
    };
    words.iter().map(conceal).collect::<Vec<_>>().join(" ")
}

/// Replaces the secrets in a word of a command line by placeholders.
pub(crate) fn concealed(word: &str, secrets: &[String]) -> String {
    with_placeholders(word, places(word, secrets))
}

fn with_placeholders(word: &str, mut places: Vec<Range<usize>>) -> String {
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

/// Replaces the placeholders in an argument by their secrets.
pub(crate) fn restored(argument: &OsString) -> Result<OsString, Error> {
    let Some(text) = argument.to_str() else { return Ok(argument.clone()) };
    let candidates =
        text.match_indices(PLACEHOLDER).filter_map(|(at, _)| text.get(at..at + PLACEHOLDER.len() + DIGITS));
    let mut restored = text.to_owned();
    for name in candidates.filter(|name| name[PLACEHOLDER.len()..].bytes().all(|byte| byte.is_ascii_hexdigit())) {
        let secret = folder().and_then(|folder| fs::read_to_string(folder.join(name)).ok()).ok_or_else(|| {
            Error::new(format!(
                "use `{name}`: it stands for a password or token that this machine does not know; replace it with the \
                 value that the original command had"
            ))
        })?;
        restored = restored.replace(name, &secret);
        RESTORED.lock().unwrap_or_else(PoisonError::into_inner).push(secret);
    }
    Ok(restored.into())
}

/// Returns the placeholder of a secret. It is no hash, from which a weak password could be guessed.
fn placeholder(secret: &str) -> String {
    let entries = folder().and_then(|folder| folder.read_dir().ok()).into_iter().flatten().flatten();
    let mut name = format!("{PLACEHOLDER}{:0DIGITS$x}", RandomState::new().hash_one(()) >> (64 - 4 * DIGITS));
    for entry in entries {
        let age = entry.metadata().and_then(|file| file.modified()).ok().and_then(|time| time.elapsed().ok());
        if fs::read_to_string(entry.path()).is_ok_and(|known| known == secret) {
            name = entry.file_name().into_string().ok().filter(|known| known.starts_with(PLACEHOLDER)).unwrap_or(name);
        } else if age > Some(LIFETIME) {
            _ = fs::remove_file(entry.path());
        }
    }
    // Without the file, a replay asks for the secret.
    _ = folder().map(|folder| store(&folder, &name, secret));
    name
}

/// Writes a secret to a file that only this user can read. Writing it again renews its lifetime.
fn store(folder: &Path, name: &str, secret: &str) -> io::Result<()> {
    fs::create_dir_all(folder)?;
    #[cfg(unix)]
    fs::set_permissions(folder, std::os::unix::fs::PermissionsExt::from_mode(0o700))?;
    let file = folder.join(name);
    tumult_journal::atomic_file::replace(&file, secret.as_bytes()).map_err(io::Error::other)?;
    #[cfg(unix)]
    fs::set_permissions(file, std::os::unix::fs::PermissionsExt::from_mode(0o600))?;
    Ok(())
}

fn folder() -> Option<PathBuf> {
    let set = std::env::var_os("XDG_STATE_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
    Some(set.or_else(|| Some(std::env::home_dir()?.join(".local/state")))?.join("tumult/hidden"))
}
