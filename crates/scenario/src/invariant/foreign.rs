//! The sites of executables. They are not linked into the test, so each is known only when a run has loaded its executable.

use std::sync::{Mutex, MutexGuard, PoisonError};

use serde::{Deserialize, Serialize};

use super::{SiteInfo, SiteKind};
use tumult_runtime::runtime::intern_str;

const KINDS: [SiteKind; 4] = [SiteKind::Sometimes, SiteKind::Reachable, SiteKind::Unreachable, SiteKind::Buggify];

/// A site of an executable, by its number among those that this process knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "Fields", from = "Fields")]
pub(super) struct ForeignSite(pub(super) u32);

/// The index of the kind, the name, the file and the line.
type Fields = (usize, String, String, u32);

impl ForeignSite {
    /// Returns the site with these facts. Each different one is leaked once.
    pub(super) fn new(kind: SiteKind, name: &str, file: &str, line: u32) -> Self {
        let mut all = known();
        let number = all.iter().position(|s| (s.line(), s.kind(), s.name(), s.file()) == (line, kind, name, file));
        Self(number.unwrap_or_else(|| {
            all.push(Box::leak(Box::new(SiteInfo::new(kind, intern_str(name), "", intern_str(file), line))));
            all.len() - 1
        }) as u32)
    }

    pub(super) fn info(self) -> &'static SiteInfo {
        known()[self.0 as usize]
    }

    /// Returns the site whose name has this hash.
    pub(super) fn info_of_hash(hash: u64) -> Option<&'static SiteInfo> {
        known().iter().copied().find(|site| site.name_hash() == hash)
    }
}

/// Returns whether two sites count as one, such as those of two releases of an executable.
pub(super) fn are_same(one: &SiteInfo, other: &SiteInfo) -> bool {
    (one.name_hash(), one.kind()) == (other.name_hash(), other.kind())
}

fn known() -> MutexGuard<'static, Vec<&'static SiteInfo>> {
    static KNOWN: Mutex<Vec<&'static SiteInfo>> = Mutex::new(vec![]);
    KNOWN.lock().unwrap_or_else(PoisonError::into_inner)
}

impl From<ForeignSite> for Fields {
    fn from(site: ForeignSite) -> Self {
        let site = site.info();
        let kind = KINDS.iter().position(|kind| *kind == site.kind()).expect("the list has all kinds");
        (kind, site.name().to_owned(), site.file().to_owned(), site.line())
    }
}

impl From<Fields> for ForeignSite {
    fn from((kind, name, file, line): Fields) -> Self {
        Self::new(KINDS[kind % KINDS.len()], &name, &file, line)
    }
}
