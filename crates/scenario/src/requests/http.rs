//! The few facts about HTTP/1.1 that races and flows need. They come from the bytes, so that a test needs no decoders.

use crate::audit::SAFE_METHODS;

/// Returns whether a request only asks for data.
pub fn is_safe(request: &[u8]) -> bool {
    let is_method = |method: &&str| request.strip_prefix(method.as_bytes()).is_some_and(|rest| rest.starts_with(b" /"));
    SAFE_METHODS.iter().any(is_method)
}

/// Returns whether a request is a write that can be repeated by definition.
pub fn is_idempotent(request: &[u8]) -> bool {
    request.starts_with(b"PUT /") || request.starts_with(b"DELETE /")
}

/// Returns the first line of a message, its headers and its body.
pub fn split(message: &[u8]) -> [&[u8]; 3] {
    let after = |end: &[u8]| message.windows(end.len()).position(|bytes| bytes == end).map(|index| index + end.len());
    let body = after(b"\r\n\r\n").unwrap_or(message.len());
    let headers = after(b"\r\n").unwrap_or(body);
    [&message[..headers], &message[headers..body], &message[body..]]
}

/// Returns a request whose reply will not be compressed.
pub fn uncompressed(request: &[u8]) -> Vec<u8> {
    without_header(request, b"accept-encoding:")
}

/// Returns an [uncompressed] request, after whose reply the server closes the connection.
pub fn last_on_connection(request: &[u8]) -> Vec<u8> {
    let request = without_header(&uncompressed(request), b"connection:");
    let (line, rest) = request.split_at(request.iter().position(|byte| *byte == b'\n').map_or(0, |end| end + 1));
    [line, b"connection: close\r\n", rest].concat()
}

/// Removes the headers that begin with a text in lower case.
fn without_header(request: &[u8], start: &[u8]) -> Vec<u8> {
    let mut is_in_body = false;
    let is_kept = |line: &&[u8]| {
        is_in_body |= *line == b"\r\n";
        is_in_body || !line.to_ascii_lowercase().starts_with(start)
    };
    request.split_inclusive(|byte| *byte == b'\n').filter(is_kept).flatten().copied().collect()
}

/// Returns the status of a reply; `None` in another protocol.
pub fn status(reply: &[u8]) -> Option<u16> {
    str::from_utf8(reply.strip_prefix(b"HTTP/1.")?.get(2..5)?).ok()?.parse().ok()
}

/// Returns the target of a redirect; empty for any other reply.
pub fn redirect(reply: &[u8]) -> &str {
    let text = str::from_utf8(reply).ok().filter(|_| matches!(status(reply), Some(300..400))).unwrap_or_default();
    let mut headers = text.lines().filter_map(|line| line.split_once(':'));
    headers.find(|(name, _)| name.eq_ignore_ascii_case("location")).map_or("", |(_, target)| target.trim())
}

/// Returns the body of a reply, or the whole reply of another protocol. Binary data counts as empty.
pub fn body(reply: &[u8]) -> String {
    let text = str::from_utf8(reply).unwrap_or_default();
    let Some((head, mut rest)) = text.split_once("\r\n\r\n").filter(|_| status(reply).is_some()) else {
        return text.trim().into();
    };
    if !head.to_ascii_lowercase().contains("transfer-encoding: chunked") {
        return rest.trim().into();
    }
    let chunks = std::iter::from_fn(|| {
        let (len, data) = rest.trim_start().split_once("\r\n")?;
        let chunk;
        (chunk, rest) = data.split_at_checked(usize::from_str_radix(len, 16).ok()?)?;
        Some(chunk)
    });
    chunks.collect::<String>().trim().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn body_does_not_depend_on_its_framing() {
        for (reply, code) in [
            ("HTTP/1.0 409 Conflict\r\n\r\na b\n", Some(409)),
            ("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n2\r\n b\r\n0\r\n\r\n", Some(200)),
            ("a b\n", None),
        ] {
            assert_eq!((status(reply.as_bytes()), &*body(reply.as_bytes())), (code, "a b"));
        }
    }
}
