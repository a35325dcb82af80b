//! [`Places`]: the real paths that differ between machines, such as that of a checkout. The hash of a trace omits them.
//!
//! Executables contain such paths too. So the hash also omits their bytes, and their addresses in the backtraces of Rust.

/// Longer payloads are data, and searching them would slow a run down.
const PAYLOAD_LEN_MAX: usize = 4_000;

/// Absolute paths, the longest first.
#[derive(Debug, Default)]
pub(super) struct Places(Vec<Box<[u8]>>);

impl Places {
    pub(super) fn add(&mut self, path: &str) {
        if !self.0.iter().any(|known| **known == *path.as_bytes()) {
            let at = self.0.partition_point(|known| known.len() > path.len());
            self.0.insert(at, path.as_bytes().into());
        }
    }

    /// Returns the parts of a payload before and after the first thing that is omitted.
    pub(super) fn split<'a>(&self, payload: &'a [u8]) -> Option<(&'a [u8], &'a [u8])> {
        match payload {
            _ if self.0.is_empty() => None,
            [0x7f, b'E', b'L', b'F', ..] => Some((&[], &[])),
            _ if payload.len() > PAYLOAD_LEN_MAX => None,
            _ => split_frame(payload).or_else(|| self.split_at_path(payload)),
        }
    }

    fn split_at_path<'a>(&self, payload: &'a [u8]) -> Option<(&'a [u8], &'a [u8])> {
        let is_in_name = |byte: &u8| byte.is_ascii_alphanumeric() || b"-_".contains(byte);
        (0..payload.len()).filter(|at| payload[*at] == b'/').find_map(|at| {
            let (before, path) = payload.split_at(at);
            let mut rests = self.0.iter().filter_map(|place| path.strip_prefix(&**place));
            let rest = rests.find(|rest| !rest.first().is_some_and(is_in_name))?;
            (!before.last().is_some_and(is_in_name)).then_some((before, rest))
        })
    }
}

/// Returns the parts around the address in a line such as `   3:     0x5ffffffd2cef - main`.
fn split_frame(line: &[u8]) -> Option<(&[u8], &[u8])> {
    let (number, rest) = line.split_at_checked(5).filter(|(number, _)| number.ends_with(b":"))?;
    let (address, name) = rest.split_at_checked(19)?;
    (address.trim_ascii().starts_with(b"0x") && name.starts_with(b" - ")).then_some((number, name))
}

#[cfg(test)]
mod tests {
    use super::super::{Kind, Trace, TraceHash};
    use tumult_base::Time;

    fn hash(places: &[&str], payload: &str) -> TraceHash {
        let mut trace = Trace::new(false);
        for place in places {
            trace.omit_from_hash(place);
        }
        trace.note(Time::ZERO, Kind::Disk, 0, payload.len() as u64, payload.as_bytes());
        trace.hash()
    }

    #[test]
    fn hash_omits_the_places_and_nothing_else() {
        let here = hash(&["/kv", "/kv/target"], "from /kv/a to /kv/target/b");
        assert_eq!(here, hash(&["/home/me/my kv", "/cache"], "from /home/me/my kv/a to /cache/b"));
        assert_ne!(here, hash(&["/kv", "/kv/target"], "from /kv/a to /kv/target/c"));
        assert_eq!(hash(&["/kv"], "/kvm/a /data/kv"), hash(&[], "/kvm/a /data/kv"));
        let frame = |rest: &str| hash(&["/kv"], &format!("   3:     0x5ffffffd{rest}"));
        assert!(frame("2cef - main") == frame("3000 - main") && frame("2cef - main") != frame("2cef - other"));
    }
}
