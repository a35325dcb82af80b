//! The snapshots of the system, on the disk of the control plane, each with its digest and a copy.

use std::collections::BTreeMap;
use std::hash::Hasher as _;
use std::io;

use tumult_sim::collections::StableHasher;
use tumult_sim::disk;
use tumult_sim::net::{decode, encode};

use super::Observers;
use super::library::{PARTS, Part};

/// The snapshots of the current state.
pub const CURRENT: [&str; 3] = ["models", "state", "configuration"];
/// The number of earlier states, each with one snapshot for each part. They are five minutes apart.
pub const AGES: u32 = 6;
/// Folder of the snapshots.
pub const SNAPSHOTS: &str = "/snapshots";
const COPIES: &str = "/copies";
/// Length of a snapshot of the current state.
const LENGTH: usize = 4096;

/// Returns a part of the state as it was `age` snapshots ago. An older state has fewer items.
pub(super) fn part(part: u8, age: u32) -> Part {
    let items: Vec<u64> = (0..u64::from(100 - 10 * age)).collect();
    Part { part, age, refers_to: if part == 0 { vec![] } else { items.clone() }, items }
}

/// Returns the name of the snapshot of a part.
pub fn part_name(part: u8, age: u32) -> String {
    format!("{}-{age}", PARTS[part as usize])
}

fn digest(content: &[u8]) -> u64 {
    let mut hasher = StableHasher::default();
    hasher.write(content);
    hasher.finish()
}

/// The digests of all snapshots.
#[derive(Debug)]
pub(super) struct Snapshots {
    digests: BTreeMap<String, u64>,
    seen: Observers,
}

/// The content of a snapshot, and whether the file was damaged.
pub(super) struct Loaded {
    pub(super) content: Vec<u8>,
    pub(super) was_damaged: bool,
}

impl Snapshots {
    /// Takes all snapshots.
    pub(super) async fn take(seen: Observers) -> io::Result<Self> {
        let mut snapshots = Self { digests: BTreeMap::new(), seen };
        disk::create_dir_all(SNAPSHOTS).await?;
        disk::create_dir_all(COPIES).await?;
        for name in CURRENT {
            let content: Vec<u8> = name.bytes().cycle().take(LENGTH).collect();
            snapshots.write(name.to_owned(), &content).await?;
        }
        for age in 1..=AGES {
            for number in 0..PARTS.len() as u8 {
                snapshots.write(part_name(number, age), &encode(&part(number, age))?).await?;
            }
        }
        Ok(snapshots)
    }

    async fn write(&mut self, name: String, content: &[u8]) -> io::Result<()> {
        disk::write(format!("{SNAPSHOTS}/{name}"), content).await?;
        disk::write(format!("{COPIES}/{name}"), content).await?;
        self.seen.snapshots.update(|s| s.takes(&name, digest(content)));
        self.digests.insert(name, digest(content));
        Ok(())
    }

    /// Returns the names of all snapshots.
    pub(super) fn names(&self) -> Vec<String> {
        self.digests.keys().cloned().collect()
    }

    /// Reads a snapshot. With `verifies`, a damaged file is replaced by its copy first.
    pub(super) async fn load(&self, name: &str, verifies: bool) -> io::Result<Loaded> {
        let path = format!("{SNAPSHOTS}/{name}");
        let content = disk::read(&path).await?;
        if !verifies || self.digests.get(name) == Some(&digest(&content)) {
            return Ok(Loaded { content, was_damaged: false });
        }
        let copy = disk::read(format!("{COPIES}/{name}")).await?;
        if self.digests.get(name) != Some(&digest(&copy)) {
            let why = format!("the snapshot `{name}` and its copy are damaged");
            return Err(io::Error::new(io::ErrorKind::InvalidData, why));
        }
        disk::write(&path, &copy).await?;
        Ok(Loaded { content: copy, was_damaged: true })
    }

    /// Records that the content was served.
    pub(super) fn served(&self, name: &str, content: &[u8]) {
        self.seen.snapshots.update(|s| s.serves(name, digest(content)));
    }
}

/// Returns the part in the content of its snapshot.
pub(super) fn parse(content: &[u8]) -> Option<Part> {
    decode(content)
}
