//! A client of the protocol of `MySQL`, for text queries. The libraries for it need compression, TLS and big numbers.

use std::time::Duration;

use bytes::{Buf as _, BytesMut};
use sha1_smol::Sha1;

use super::Error;
use super::stream::{Stream, malformed};

/// The capabilities `PROTOCOL_41` and `SECURE_CONNECTION`, and `PLUGIN_AUTH`, without which `MySQL` refuses a client.
const CAPABILITIES: u32 = 0x200 | 0x8000 | 0x8_0000;
/// The length of a packet that continues in the next one.
const MAX_LEN: usize = 0xff_ffff;
const UTF8: u8 = 45;
/// The method of authentication, and the length of its salt.
const METHOD: &[u8] = b"mysql_native_password\0";
const SALT_LEN: usize = 20;
const QUERY: u8 = 3;
/// The first bytes of packets, and the marker of a column without a value.
const OK: u8 = 0;
const NULL: u8 = 0xfb;
const END: u8 = 0xfe;
const ERROR: u8 = 0xff;
/// The codes of a changed record, a time-out of a lock and a deadlock.
const CONFLICTS: [u16; 3] = [1020, 1205, 1213];

/// A connection to `MariaDB` or `MySQL`, with no database selected.
#[derive(Debug)]
pub struct MysqlClient(Stream);

impl MysqlClient {
    /// Connects to `host:port` as `root`. Every wait for the server times out after `timeout`.
    ///
    /// # Errors
    /// Returns an error if the server is unreachable, or does not accept `root` without a password.
    pub fn connect(address: &str, timeout: Duration) -> Result<Self, Error> {
        Self::connect_as(address, "root", "", timeout)
    }

    /// Connects as a `user` whose `password` is empty or has the method `mysql_native_password`, the default of `MariaDB`.
    ///
    /// # Errors
    /// Returns an error if the server is unreachable, or does not accept the user.
    pub fn connect_as(address: &str, user: &str, password: &str, timeout: Duration) -> Result<Self, Error> {
        let mut client = Self(Stream::connect(address, timeout)?);
        client.log_in(user, password).map_err(super::before_commit)?;
        Ok(client)
    }

    /// Runs one statement, and returns the columns of each row as text. `NULL` is the empty string.
    ///
    /// # Errors
    /// Returns [`Error::Aborted`] after a conflict with another transaction; an open transaction then needs `ROLLBACK`.
    /// Other server and connection errors are [`Error::Unknown`].
    pub fn query(&mut self, sql: &str) -> Result<Vec<Vec<String>>, Error> {
        self.send(0, &[&[QUERY], sql.as_bytes()].concat())?;
        if self.receive()?.first() == Some(&OK) {
            return Ok(vec![]);
        }
        // The descriptions of the columns come first.
        self.receive_list()?;
        self.receive_list()?
            .iter()
            .map(|row| columns(row).ok_or_else(|| malformed("MySQL", "a row is cut off")))
            .collect()
    }

    fn log_in(&mut self, user: &str, password: &str) -> Result<(), Error> {
        let salt = salt_of(&self.receive()?).ok_or_else(|| malformed("MySQL", "the greeting is cut off"))?;
        let head = [&CAPABILITIES.to_le_bytes()[..], &(MAX_LEN as u32).to_le_bytes(), &[UTF8], &[0; 23]].concat();
        let proof = proof_of(password, &salt);
        self.send(1, &[&head[..], user.as_bytes(), &[0, proof.len() as u8], &proof, METHOD].concat())?;
        let reply = self.receive()?;
        let [END, ref other @ ..] = reply[..] else { return Ok(()) };
        // The server has chosen another salt or another method. In each of these, the empty password is empty too.
        match other.strip_prefix(METHOD).and_then(|salt| salt.get(..SALT_LEN)) {
            Some(salt) => self.send(3, &proof_of(password, salt))?,
            None if password.is_empty() => self.send(3, &[])?,
            None => return Err(Error::Unexpected("the user needs the method `mysql_native_password`".into())),
        }
        self.receive().map(drop)
    }

    fn send(&mut self, sequence: u8, payload: &[u8]) -> Result<(), Error> {
        if payload.len() >= MAX_LEN {
            return Err(Error::Unexpected("the statement has 16 MiB or more: split it".into()));
        }
        self.0.send(&[&payload.len().to_le_bytes()[..3], &[sequence], payload].concat())
    }

    /// Receives a packet. A packet that describes an error becomes that error.
    fn receive(&mut self) -> Result<BytesMut, Error> {
        let packet = self.0.receive(|bytes| {
            let Some(len) = bytes.get(..4).map(|mut head| head.get_uint_le(3) as usize) else { return Ok(None) };
            if len == MAX_LEN {
                return Err(Error::Unexpected("a row has 16 MiB or more: select less".into()));
            }
            Ok((bytes.len() >= 4 + len).then(|| bytes.split_to(4 + len).split_off(4)))
        })?;
        let [ERROR, low, high, ref text @ ..] = packet[..] else { return Ok(packet) };
        // `#` and five characters are the state of standard SQL.
        let text = text.strip_prefix(b"#").and_then(|text| text.get(5..)).unwrap_or(text);
        let message = String::from_utf8_lossy(text).into_owned();
        let is_conflict = CONFLICTS.contains(&u16::from_le_bytes([low, high]));
        Err(if is_conflict { Error::Aborted(message) } else { Error::Unknown(message) })
    }

    /// Receives the packets before the next end marker.
    fn receive_list(&mut self) -> Result<Vec<BytesMut>, Error> {
        let mut packets = vec![];
        loop {
            match self.receive()? {
                packet if packet.first() == Some(&END) => return Ok(packets),
                packet => packets.push(packet),
            }
        }
    }
}

/// Returns the salt of a greeting. Its two parts follow the server's version, at fixed distances.
fn salt_of(greeting: &[u8]) -> Option<Vec<u8>> {
    let rest = greeting.splitn(2, |byte| *byte == 0).nth(1)?;
    Some([rest.get(4..12)?, rest.get(31..43)?].concat())
}

/// Returns the bytes with which a client proves that it knows a password.
fn proof_of(password: &str, salt: &[u8]) -> Vec<u8> {
    if password.is_empty() {
        return vec![];
    }
    let hash = |bytes: &[u8]| Sha1::from(bytes).digest().bytes();
    let once = hash(password.as_bytes());
    once.iter().zip(hash(&[salt, &hash(&once)].concat())).map(|(a, b)| a ^ b).collect()
}

/// Splits a row. Each column begins with its length, or with a byte that gives the width of the length.
fn columns(mut row: &[u8]) -> Option<Vec<String>> {
    let mut columns = vec![];
    while let Some(&first) = row.split_off_first() {
        let len = match first {
            NULL => 0,
            0xfc => row.try_get_uint_le(2).ok()?,
            0xfd => row.try_get_uint_le(3).ok()?,
            len => len.into(),
        };
        columns.push(String::from_utf8_lossy(row.split_off(..len as usize)?).into_owned());
    }
    Some(columns)
}

#[cfg(test)]
mod tests {
    use super::columns;

    #[test]
    fn row_is_split_into_short_long_and_missing_columns() {
        let row = [b"\x017\xfb\xfc\x2c\x01", &[b'x'; 300][..]].concat();
        assert_eq!(columns(&row), Some(vec!["7".into(), String::new(), "x".repeat(300)]));
        assert_eq!(columns(&row[..row.len() - 1]), None);
    }
}
