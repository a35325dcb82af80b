//! Frames of log files: the length of a body, a checksum over length and body, and the body.

/// Size of the length and the checksum, in bytes.
pub(crate) const HEAD: usize = 8;

pub(crate) fn checksum(length: [u8; 4], body: &[u8]) -> [u8; 4] {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&length);
    hasher.update(body);
    hasher.finalize().to_le_bytes()
}

/// Returns the frame of a body.
pub(crate) fn frame(body: &[u8]) -> Vec<u8> {
    let length = (body.len() as u32).to_le_bytes();
    [&length, &checksum(length, body), body].concat()
}

/// Returns the body if `bytes` is one complete, undamaged frame.
pub(crate) fn unframed(bytes: &[u8]) -> Option<&[u8]> {
    let (head, body) = bytes.split_first_chunk::<HEAD>()?;
    let length = [head[0], head[1], head[2], head[3]];
    (u32::from_le_bytes(length) as usize == body.len() && head[4..] == checksum(length, body)).then_some(body)
}

/// Returns the bodies of the frames before the first damaged one, and the offset at which they end.
pub(crate) fn bodies(bytes: &[u8]) -> (Vec<&[u8]>, usize) {
    let (mut bodies, mut at) = (vec![], 0);
    while let Some(head) = bytes[at..].first_chunk::<HEAD>() {
        let length = u32::from_le_bytes([head[0], head[1], head[2], head[3]]) as usize;
        let Some(body) = bytes.get(at..at + HEAD + length).and_then(unframed) else { break };
        bodies.push(body);
        at += HEAD + length;
    }
    (bodies, at)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bodies_end_before_the_first_damaged_frame() {
        let log = [frame(b"one"), frame(b"two")].concat();
        assert_eq!(bodies(&log), (vec![&b"one"[..], b"two"], log.len()));
        for cut in HEAD + 3..log.len() {
            assert_eq!(bodies(&log[..cut]), (vec![&b"one"[..]], HEAD + 3), "cut at {cut}");
        }
        let mut flipped = log;
        *flipped.last_mut().unwrap() ^= 1;
        assert_eq!(bodies(&flipped).0, [b"one"]);
    }
}
