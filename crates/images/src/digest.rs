//! [`Digest`]: the SHA-256 hash that names a part of an image.

use std::fmt::{self, Write as _};

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

const PREFIX: &str = "sha256:";

/// A valid digest, whose digits are therefore a harmless name for a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Digest(String);

impl Digest {
    pub(crate) fn of(bytes: &[u8]) -> Self {
        Self::finish(Sha256::new_with_prefix(bytes))
    }

    pub(crate) fn finish(hasher: Sha256) -> Self {
        let mut text = PREFIX.to_owned();
        hasher.finalize().iter().for_each(|byte| _ = write!(text, "{byte:02x}"));
        Self(text)
    }

    /// Returns the digest in the name of a file, such as `blobs/sha256/DIGITS` or `DIGITS.json`.
    pub(crate) fn in_name(path: &str) -> Result<Self, String> {
        let name = path.rsplit(['/', ':']).next().unwrap_or(path);
        format!("{PREFIX}{}", name.trim_end_matches(".json")).try_into()
    }

    pub(crate) fn digits(&self) -> &str {
        &self.0[PREFIX.len()..]
    }

    /// Fails unless the content has the `actual` digest that it should have.
    pub(crate) fn check(&self, actual: &Self) -> Result<(), String> {
        if self == actual {
            Ok(())
        } else {
            Err(crate::archive::damaged(format!("its digest is {actual}, not {self}")))
        }
    }
}

impl TryFrom<String> for Digest {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let are_valid =
            |digits: &str| digits.len() == 64 && digits.bytes().all(|b| matches!(b, b'0'..=b'9' | b'a'..=b'f'));
        if text.strip_prefix(PREFIX).is_some_and(are_valid) {
            Ok(Self(text))
        } else {
            Err(format!("{text:?} is not a SHA-256 digest"))
        }
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}
