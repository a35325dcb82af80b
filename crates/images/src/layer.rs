//! Unpacks one layer: its regular files get harmless names in one directory, and everything else becomes a list.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::io::{self, BufRead, Read};
use std::path::Path;

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use tar::EntryType;
use tumult_kernel::disk::Owner;
use tumult_kernel::disk::names::to_text;

use crate::archive::{copy, damaged};
use crate::cache::unwritable;
use crate::compression::decompressed;
use crate::digest::Digest;
use crate::tree::{PATH_MAX, clean};

/// Maximum size of the files of a layer, in bytes.
const SIZE_MAX: u64 = 8 << 30;
/// Maximum number of entries of a layer, and of the bytes in their paths and targets.
const ENTRIES_MAX: usize = 1_000_000;
const PATHS_MAX: usize = 256 << 20;
/// Maximum number of bytes between two files, which the tar library keeps in memory.
const HEADERS_MAX: u64 = 1 << 20;
/// The unit of a tar file, in bytes.
const BLOCK: usize = 512;

/// An entry of a layer.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Entry {
    /// An absolute path without dots.
    pub(crate) path: String,
    pub(crate) change: Change,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Change {
    Create(Content, Attributes),
    /// Another name of the file at this path.
    HardLink(String),
    /// A device. The simulation has its own, so this one only hides the file of a lower layer.
    Device,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Content {
    Directory,
    /// A regular file, with its path in the directory of its layer.
    File {
        name: String,
        len: u64,
    },
    Symlink(String),
    Pipe,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Attributes {
    pub(crate) mode: u16,
    pub(crate) owner: Owner,
    pub(crate) modified_ns: i64,
}

/// Writes the files of a layer to `folder`, checks its `digest`, and returns its entries.
pub(crate) fn unpack(bytes: impl BufRead, digest: &Digest, folder: &Path) -> Result<Vec<Entry>, String> {
    let allowed = Cell::new(HEADERS_MAX);
    let plain = decompressed(bytes).map_err(damaged)?;
    let mut tar = tar::Archive::new(Checked { plain, hasher: Sha256::new(), allowed: &allowed, position: 0 });
    let (mut entries, mut size, mut paths_len) = (vec![], 0_u64, 0);
    let mut names = RealNames { folder, counts: BTreeMap::new() };
    for member in tar.entries().map_err(damaged)? {
        let mut member = member.map_err(damaged)?;
        let path = clean(&to_text(&member.path_bytes()));
        let target = to_text(&member.link_name_bytes().unwrap_or_default());
        (size, paths_len) = (size.saturating_add(member.size()), paths_len + path.len() + target.len());
        if size > SIZE_MAX || entries.len() == ENTRIES_MAX || paths_len > PATHS_MAX {
            return Err(format!("it exceeds {} GiB or {ENTRIES_MAX} files; split it into several", SIZE_MAX >> 30));
        }
        if path.len().max(target.len()) >= PATH_MAX || path.contains('\0') || target.contains('\0') {
            return Err(damaged("a path in it is too long, or has a zero byte"));
        }
        let attributes = attributes(&mut member).map_err(damaged)?;
        let change = match member.header().entry_type() {
            EntryType::Directory => Change::Create(Content::Directory, attributes),
            EntryType::Symlink => Change::Create(Content::Symlink(target), attributes),
            EntryType::Fifo => Change::Create(Content::Pipe, attributes),
            EntryType::Link => Change::HardLink(clean(&target)),
            EntryType::Char | EntryType::Block => Change::Device,
            EntryType::XGlobalHeader => continue,
            // POSIX makes each unknown type a regular file.
            _ => {
                let (name, len) = (names.next(&path)?, member.size());
                allowed.set(len);
                if copy(&mut member, &folder.join(&name))? < len {
                    return Err(damaged(format!("it ends in the middle of {path:?}")));
                }
                Change::Create(Content::File { name, len }, attributes)
            }
        };
        entries.push(Entry { path, change });
        allowed.set(HEADERS_MAX);
    }
    let mut rest = tar.into_inner();
    io::copy(&mut rest, &mut io::sink()).map_err(damaged)?;
    digest.check(&Digest::finish(rest.hasher)).map(|()| entries)
}

/// The real files of a layer. Each has the name of its entry without any special character, so that reports about it are
/// readable. Files with the same name lie in different numbered directories.
struct RealNames<'a> {
    folder: &'a Path,
    counts: BTreeMap<String, u32>,
}

impl RealNames<'_> {
    /// Returns an unused relative path, whose directory exists.
    fn next(&mut self, path: &str) -> Result<String, String> {
        let letters = path.rsplit('/').next().unwrap_or_default().chars().take(100);
        let harmless: String = letters.filter(|c| c.is_ascii_alphanumeric() || "._+-".contains(*c)).collect();
        let name = if harmless.trim_matches('.').is_empty() { "file" } else { &harmless };
        // Some file systems ignore the case.
        let count = self.counts.entry(name.to_ascii_lowercase()).and_modify(|count| *count += 1).or_default();
        let directory = self.folder.join(count.to_string());
        std::fs::create_dir_all(&directory).map_err(|error| unwritable(&directory, &error))?;
        Ok(format!("{count}/{name}"))
    }
}

fn attributes(member: &mut tar::Entry<'_, impl Read>) -> io::Result<Attributes> {
    let header = member.header();
    let id = |id: u64| u32::try_from(id).map_err(|_| io::Error::other(format!("the ID {id} is too large")));
    // Some tools leave the owner and the time blank.
    let owner = (id(header.uid().unwrap_or(0))?, id(header.gid().unwrap_or(0))?);
    let (mode, mut seconds) = ((header.mode()? & 0o7777) as u16, header.mtime().unwrap_or(0).cast_signed());
    let mut fraction_ns = 0;
    for extension in member.pax_extensions()?.into_iter().flatten().flatten() {
        if let (Ok("mtime"), Ok(time)) = (extension.key(), extension.value()) {
            let (whole, fraction) = time.split_once('.').unwrap_or((time, ""));
            (seconds, fraction_ns) = (whole.parse().unwrap_or(0), format!("{fraction:0<9.9}").parse().unwrap_or(0));
        }
    }
    Ok(Attributes { mode, owner, modified_ns: seconds.saturating_mul(1_000_000_000).saturating_add(fraction_ns) })
}

/// Hashes the plain bytes of a layer, and fails if more of them are read than `allowed`.
struct Checked<'a> {
    plain: Box<dyn Read + 'a>,
    hasher: Sha256,
    allowed: &'a Cell<u64>,
    position: usize,
}

impl Read for Checked<'_> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let len = self.plain.read(into)?;
        let left = self.allowed.get().checked_sub(len as u64);
        self.allowed.set(left.ok_or_else(|| io::Error::other("a header in it exceeds 1 MiB"))?);
        self.hasher.update(&into[..len]);
        // `umoci insert` omits the padding of the last block, and Docker accepts that.
        let padding =
            if len == 0 { (self.position.next_multiple_of(BLOCK) - self.position).min(into.len()) } else { 0 };
        into[..padding].fill(0);
        self.position += len + padding;
        Ok(len + padding)
    }
}
