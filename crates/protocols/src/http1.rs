//! The requests and responses of HTTP/1.1, with their bodies and without their headers.

use httparse::{EMPTY_HEADER, Header, Request, Response, Status};
use tumult_base::message::{Meaning, Message, Session, Verb};

use crate::{Protocol, Rest, Side, operation, text};

const HEADERS_MAX: usize = 128;

#[derive(Default)]
struct Http1 {
    /// For each request, whether its method is `HEAD`.
    is_head: Vec<bool>,
    /// Number of final responses. A server can send one before it has the whole request.
    answered: usize,
    /// For each side, the length of the complete chunks of its unfinished message.
    scanned: [usize; 2],
}

pub(crate) fn recognize([client, _]: [&[u8]; 2]) -> Option<Box<dyn Protocol>> {
    Request::new(&mut [EMPTY_HEADER; HEADERS_MAX])
        .parse(client)
        .ok()?
        .is_complete()
        .then(|| Box::<Http1>::default() as _)
}

impl Protocol for Http1 {
    fn next(&mut self, side: Side, rest: Rest<'_>) -> Option<Message> {
        let message = if side == Side::Client { self.request(rest)? } else { self.response(rest)? };
        self.scanned[side as usize] = 0;
        Some(message)
    }
}

impl Http1 {
    fn request(&mut self, rest: Rest<'_>) -> Option<Message> {
        let mut headers = [EMPTY_HEADER; HEADERS_MAX];
        let mut head = Request::new(&mut headers);
        let Status::Complete(start) = head.parse(rest.bytes).ok()? else { return None };
        let scanned = &mut self.scanned[Side::Client as usize];
        let (len, body) =
            body(head.headers, Rest { bytes: &rest.bytes[start..], ..rest }, scanned).unwrap_or((Some(0), vec![]));
        let len = message_len(rest, start, len)?;
        let (method, path, body) = (head.method?, head.path?, body.concat());
        let call = Some(self.is_head.len());
        self.is_head.push(method == "HEAD");
        let words = with_body(&format!("{method} {path}"), &body);
        let key = head.headers.iter().find(|header| header.name.to_ascii_lowercase().contains("idempotency"));
        let idempotency_key = key.map(|header| text(header.value));
        Some(Message { call, idempotency_key, ..Message::new(len, words, request(method, path, &body)) })
    }

    fn response(&mut self, rest: Rest<'_>) -> Option<Message> {
        let mut headers = [EMPTY_HEADER; HEADERS_MAX];
        let mut head = Response::new(&mut headers);
        let Status::Complete(start) = head.parse(rest.bytes).ok()? else { return None };
        let (code, bytes) = (head.code?, &rest.bytes[start..]);
        let is_empty = code < 200 || self.is_head.get(self.answered) == Some(&true) || [204, 304].contains(&code);
        let scanned = &mut self.scanned[Side::Server as usize];
        // Without a length, the body ends with the connection.
        let (len, body) = if is_empty {
            (Some(0), vec![])
        } else {
            body(head.headers, Rest { bytes, ..rest }, scanned).unwrap_or((None, vec![bytes]))
        };
        let len = message_len(rest, start, len)?;
        let (call, is_final) = (Some(self.answered), code >= 200);
        self.answered += usize::from(is_final);
        let words = with_body(&format!("{code} {}", head.reason?), &body.concat());
        let meaning = if code >= 500 { Meaning::Error } else { Meaning::Other };
        let session = is_final.then_some(Session::Idle);
        Some(Message { call, session, status: Some(code), ..Message::new(len, words, meaning) })
    }
}

/// Returns the meaning of a request in any version of HTTP.
pub(crate) fn request(method: &str, path: &str, body: &[u8]) -> Meaning {
    let is_safe = ["GET", "HEAD", "OPTIONS"].contains(&method);
    let verb = if is_safe || ["PUT", "DELETE"].contains(&method) { Verb::Idempotent } else { Verb::Other };
    let (target, parts) = (path.split('?').next().unwrap_or_default(), vec![format!("{method} {path}"), text(body)]);
    operation(method, target, parts, verb, Vec::from_iter((!is_safe).then(|| target.into())))
}

/// The length of a body in its stream, if its end is known, and the pieces of its contents.
type Body<'a> = (Option<usize>, Vec<&'a [u8]>);

fn message_len(rest: Rest<'_>, head: usize, body: Option<usize>) -> Option<usize> {
    body.map_or(rest.is_final.then_some(rest.bytes.len()), |body| rest.whole(head + body))
}

/// Returns the body at the start of `rest`, if the headers announce one.
fn body<'a>(headers: &[Header<'_>], rest: Rest<'a>, scanned: &mut usize) -> Option<Body<'a>> {
    let value = |name: &str| str::from_utf8(headers.iter().find(|it| it.name.eq_ignore_ascii_case(name))?.value).ok();
    if value("transfer-encoding").is_some_and(|codings| codings.ends_with("chunked")) {
        let has_ended = rest.is_final || has_last_chunk(rest.bytes, scanned);
        return Some(if has_ended { chunks(rest.bytes) } else { (None, vec![]) });
    }
    let len = value("content-length")?.parse::<u32>().ok()? as usize;
    Some((Some(len), vec![&rest.bytes[..len.min(rest.bytes.len())]]))
}

/// Returns whether a chunked body is complete. Advances `scanned`, so that the next call reads only the new chunks.
fn has_last_chunk(bytes: &[u8], scanned: &mut usize) -> bool {
    while let Ok(Status::Complete((start, len @ 1..))) = httparse::parse_chunk_size(&bytes[*scanned..]) {
        let end = (*scanned + start + 2).saturating_add(len as usize);
        if end > bytes.len() {
            return false;
        }
        *scanned = end;
    }
    chunks(&bytes[*scanned..]).0.is_some()
}

fn chunks(bytes: &[u8]) -> Body<'_> {
    let (mut rest, mut body) = (bytes, vec![]);
    while let Ok(Status::Complete((start, len))) = httparse::parse_chunk_size(rest) {
        rest = &rest[start..];
        if len == 0
            && let Ok(Status::Complete((trailers, _))) = httparse::parse_headers(rest, &mut [EMPTY_HEADER; HEADERS_MAX])
        {
            return (Some(bytes.len() - rest.len() + trailers), body);
        }
        let (data, after) = rest.split_at(rest.len().min(len as usize));
        body.push(data);
        rest = after.get(2..).unwrap_or_default();
    }
    (None, body)
}

fn with_body(line: &str, body: &[u8]) -> String {
    let is_text = str::from_utf8(body).is_ok() && !body.contains(&0);
    let body = if is_text { text(body.trim_ascii()) } else { format!("({} bytes)", body.len()) };
    format!("{} {body}", text(line.as_bytes())).trim_end().to_owned()
}

#[cfg(test)]
mod tests {
    use crate::words;

    #[test]
    fn each_way_to_end_a_body_is_understood() {
        let client =
            b"POST /orders HTTP/1.1\r\nContent-Length: 2\r\n\r\n64HEAD / HTTP/1.1\r\n\r\nGET /a HTTP/1.1\r\n\r\n";
        let server = b"HTTP/1.1 100 Continue\r\n\r\n\
            HTTP/1.1 202 Accepted\r\ntransfer-encoding: chunked\r\n\r\n1\r\no\r\n1\r\nk\r\n0\r\nsum: 1\r\n\r\n\
            HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\n\
            HTTP/1.0 503 Busy\r\n\r\n\xff\0";
        assert_eq!(crate::calls(client, server), ["012", "0012"]);
        let [client, server] = words(client, server);
        assert_eq!(client, ["POST /orders 64", "HEAD /", "GET /a"]);
        assert_eq!(server, ["100 Continue", "202 Accepted ok", "200 OK", "503 Busy (2 bytes)"]);
    }
}
