//! The requests and responses of HTTP/1.1, with their bodies and without their headers.

use httparse::{EMPTY_HEADER, Header, Request, Response, Status};

use crate::{Messages, messages, text};

const HEADERS_MAX: usize = 128;

pub(crate) fn describe([client, server]: [&[u8]; 2]) -> Option<[Messages; 2]> {
    let requests = messages(client, 0, request);
    let mut unanswered = requests.iter().map(|(_, words)| words.as_str());
    let responses = messages(server, 0, |bytes| response(bytes, &mut unanswered));
    (!requests.is_empty()).then_some([requests, responses])
}

fn request(bytes: &[u8]) -> Option<(usize, String)> {
    let mut headers = [EMPTY_HEADER; HEADERS_MAX];
    let mut head = Request::new(&mut headers);
    let Status::Complete(start) = head.parse(bytes).ok()? else { return None };
    let (len, body) = body(head.headers, &bytes[start..]).unwrap_or_default();
    Some((start + len, with_body(&format!("{} {}", head.method?, head.path?), &body)))
}

fn response<'a>(bytes: &[u8], unanswered: &mut impl Iterator<Item = &'a str>) -> Option<(usize, String)> {
    let mut headers = [EMPTY_HEADER; HEADERS_MAX];
    let mut head = Response::new(&mut headers);
    let Status::Complete(start) = head.parse(bytes).ok()? else { return None };
    let (code, rest) = (head.code?, &bytes[start..]);
    let is_empty =
        code < 200 || unanswered.next().is_some_and(|it| it.starts_with("HEAD ")) || [204, 304].contains(&code);
    // Without a length, the body ends with the connection.
    let (len, body) =
        if is_empty { (0, vec![]) } else { body(head.headers, rest).unwrap_or_else(|| (rest.len(), rest.to_vec())) };
    Some((start + len, with_body(&format!("{code} {}", head.reason?), &body)))
}

/// Returns the length in the stream and the contents of the body at the start of `rest`, if the headers announce one.
fn body(headers: &[Header<'_>], rest: &[u8]) -> Option<(usize, Vec<u8>)> {
    let value = |name: &str| str::from_utf8(headers.iter().find(|it| it.name.eq_ignore_ascii_case(name))?.value).ok();
    if value("transfer-encoding").is_some_and(|codings| codings.ends_with("chunked")) {
        return Some(chunks(rest));
    }
    let len = value("content-length")?.parse::<u32>().ok()? as usize;
    Some((len, rest[..len.min(rest.len())].to_vec()))
}

fn chunks(bytes: &[u8]) -> (usize, Vec<u8>) {
    let (mut rest, mut body) = (bytes, vec![]);
    while let Ok(Status::Complete((start, len))) = httparse::parse_chunk_size(rest) {
        rest = &rest[start..];
        if len == 0
            && let Ok(Status::Complete((trailers, _))) = httparse::parse_headers(rest, &mut [EMPTY_HEADER; HEADERS_MAX])
        {
            return (bytes.len() - rest.len() + trailers, body);
        }
        let (data, after) = rest.split_at(rest.len().min(len as usize));
        body.extend(data);
        rest = after.get(2..).unwrap_or_default();
    }
    (bytes.len(), body)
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
        let [client, server] = words(client, server);
        assert_eq!(client, ["POST /orders 64", "HEAD /", "GET /a"]);
        assert_eq!(server, ["100 Continue", "202 Accepted ok", "200 OK", "503 Busy (2 bytes)"]);
    }
}
