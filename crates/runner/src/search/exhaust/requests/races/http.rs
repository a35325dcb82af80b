//! The few facts about HTTP/1.1 that a race needs. They come from the bytes, so that a test needs no decoders.

use super::super::shape::main_message;
use tumult_base::shortened;
use tumult_scenario::requests::Exchange;

/// Returns whether a request only asks for data.
pub(super) fn is_safe(request: &[u8]) -> bool {
    request.starts_with(b"GET /") || request.starts_with(b"HEAD /")
}

/// Returns whether a request is a write that can be repeated by definition.
pub(super) fn is_idempotent(request: &[u8]) -> bool {
    request.starts_with(b"PUT /") || request.starts_with(b"DELETE /")
}

/// Returns a request whose reply will not be compressed.
pub(super) fn uncompressed(request: &[u8]) -> Vec<u8> {
    let lines = request.split_inclusive(|byte| *byte == b'\n');
    lines.filter(|line| !line.to_ascii_lowercase().starts_with(b"accept-encoding:")).flatten().copied().collect()
}

/// Describes a request, without its headers.
pub(super) fn words(request: &Exchange) -> String {
    const SHOWN: usize = 80;
    let text = main_message(request).map_or("", |main| &main.text);
    shortened(text.split(" HTTP/1.1").next().unwrap_or_default(), SHOWN)
}

/// Returns the status of a reply; `None` in another protocol.
pub(in crate::search::exhaust::requests) fn status(reply: &[u8]) -> Option<u16> {
    str::from_utf8(reply.strip_prefix(b"HTTP/1.")?.get(2..5)?).ok()?.parse().ok()
}

/// Returns the target of a redirect; empty for any other reply.
pub(super) fn redirect(reply: &[u8]) -> &str {
    let text = str::from_utf8(reply).ok().filter(|_| matches!(status(reply), Some(300..400))).unwrap_or_default();
    let mut headers = text.lines().filter_map(|line| line.split_once(':'));
    headers.find(|(name, _)| name.eq_ignore_ascii_case("location")).map_or("", |(_, target)| target.trim())
}

/// Returns the body of a reply, or the whole reply of another protocol. Binary data counts as empty.
pub(super) fn body(reply: &[u8]) -> String {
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
