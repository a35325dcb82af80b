//! A file to which records are appended durably.

use std::io;

use serde::Serialize;
use serde::de::DeserializeOwned;
use tumult_sim::disk::{self, File};
use tumult_sim::net::{decode, encode};

use crate::frame::{bodies, frame};

/// A file of records. A record is durable when [`append`](Self::append) returns.
#[derive(Debug)]
pub(super) struct Durable {
    file: File,
    end: u64,
}

impl Durable {
    /// Opens or creates the file, and returns its records. A damaged end is overwritten later.
    pub(super) async fn open<T: DeserializeOwned>(path: &str) -> io::Result<(Self, Vec<T>)> {
        let mut file = File::options().read(true).write(true).create(true).open(path).await?;
        disk::sync_dir("/").await?;
        let mut bytes = vec![];
        file.read_to_end(&mut bytes).await?;
        let (bodies, end) = bodies(&bytes);
        let records = bodies.into_iter().map_while(decode).collect();
        Ok((Self { file, end: end as u64 }, records))
    }

    /// Appends a record.
    pub(super) async fn append<T: Serialize>(&mut self, record: &T) -> io::Result<()> {
        let frame = frame(&encode(record)?);
        self.file.write_all_at(&frame, self.end).await?;
        self.file.sync_data().await?;
        self.end += frame.len() as u64;
        Ok(())
    }
}
