//! Reads the `SQLite` databases on the disk of a machine, for the searches that compare data.
//!
//! `SQLite` itself opens a real copy of each database, so it replays a write-ahead log and rolls back a hot journal as the
//! next program on that machine would. `tables` then reads the copy.

mod tables;
#[cfg(test)]
mod tests;

use std::error::Error;
use std::fs;

use rusqlite::config::DbConfig;
use rusqlite::{Connection, ErrorCode, OpenFlags};
use tumult_kernel::disk::{Disk, PeekedFile};
use tumult_sim::data::{Data, Scope};

const HEADER: &[u8] = b"SQLite format 3\0";
/// The end of a journal that names the super-journal of a transaction over several databases.
const SUPER_JOURNAL_MAGIC: [u8; 8] = [0xd9, 0xd5, 0x05, 0xf9, 0x20, 0xa1, 0x63, 0xd7];
/// The length in bytes up to which a file is copied.
const FILE_MAX: u64 = 256 << 20;

/// The files of one database.
#[derive(Debug, Default)]
struct Files {
    main: Vec<u8>,
    log: Option<Vec<u8>>,
    journal: Option<Vec<u8>>,
}

/// Returns the data of all databases on a disk; `None` if it has none. Each table is named as in `data/shop.db:orders`, so
/// that the rows of a backup do not count as duplicates.
pub(crate) fn read_disk(disk: &Disk, scope: Scope) -> Option<Result<Data, String>> {
    let all = disk.peek();
    let mut databases = all.iter().filter(|file| file.head(HEADER.len() as u64) == HEADER).peekable();
    databases.peek()?;
    let mut data = Data::default();
    for main in databases {
        let path = &main.path;
        data.files.push(path.clone());
        let [log, journal] = ["-wal", "-journal"]
            .map(|suffix| all.iter().find(|file| file.path.strip_suffix(suffix) == Some(path.as_str())));
        if [Some(main), log, journal].into_iter().flatten().any(|file| file.size() > FILE_MAX) {
            data.omitted = Some(path.clone());
            continue;
        }
        let bytes = |file: &PeekedFile<'_>| file.head(FILE_MAX);
        let exists = |name: &str| all.iter().any(|file| file.path.rsplit('/').next() == Some(name));
        let journal = journal.and_then(|journal| without_super_journal(bytes(journal), exists));
        let files = Files { main: bytes(main), log: log.map(bytes), journal };
        if let Err(error) = tumult_interpose::outside(|| read_copy(&mut data, path, &files, scope)) {
            return Some(Err(format!("reading `{path}` failed: {error}")));
        }
    }
    Some(Ok(data))
}

/// Returns a journal as it applies to a copy; `None` if its transaction has committed by removing its super-journal.
///
/// `SQLite` would look for that file among the real ones, and remove it.
fn without_super_journal(mut journal: Vec<u8>, exists: impl Fn(&str) -> bool) -> Option<Vec<u8>> {
    let Some(rest) = journal.strip_suffix(&SUPER_JOURNAL_MAGIC) else { return Some(journal) };
    let end = rest.len();
    // The path is followed by its length and its checksum.
    let path = rest.split_last_chunk::<8>().and_then(|(rest, [len @ .., _, _, _, _])| {
        rest.get(rest.len().checked_sub(u32::from_be_bytes(*len) as usize)?..)
    });
    let name = path.and_then(|path| str::from_utf8(path).ok()?.rsplit('/').next());
    let is_hot = name.is_none_or(exists);
    journal[end..].fill(0);
    is_hot.then_some(journal)
}

/// Adds the contents of the database at `path`.
fn read_copy(data: &mut Data, path: &str, files: &Files, scope: Scope) -> Result<(), Box<dyn Error>> {
    let directory = tempfile::Builder::new().prefix("tumult-sqlite-").tempdir()?;
    for (name, bytes) in
        [("db", Some(&files.main)), ("db-wal", files.log.as_ref()), ("db-journal", files.journal.as_ref())]
    {
        bytes.map(|bytes| fs::write(directory.path().join(name), bytes)).transpose()?;
    }
    let flags = OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let connection = Connection::open_with_flags(directory.path().join("db"), flags)?;
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true)?;
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_DEFENSIVE, true)?;
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_TRUSTED_SCHEMA, false)?;
    // A scan of a whole table works with any order in place of a collation that the program has defined.
    connection.collation_needed(|connection, name| connection.create_collation(name, Ord::cmp))?;
    // With this mode, the index of the log stays in memory.
    let result = connection.pragma_update(None, "locking_mode", "EXCLUSIVE");
    Ok(unless_damaged(result.and_then(|()| tables::read(data, &connection, path, scope)))?)
}

/// Ignores the error of a damaged file. The program cannot read these rows either, so they must count as missing.
fn unless_damaged(result: rusqlite::Result<()>) -> rusqlite::Result<()> {
    result.or_else(|error| match error.sqlite_error_code() {
        Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase) => Ok(()),
        _ => Err(error),
    })
}
