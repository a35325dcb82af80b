//! Requests and answers of HTTP/1.0, which has one exchange on each connection and no chunks.

pub(crate) struct Request {
    pub(crate) method: String,
    pub(crate) target: String,
    pub(crate) headers: Vec<(String, String)>,
    pub(crate) body: Vec<u8>,
}

impl Request {
    /// Parses `PUT /bucket/key | name: value | = body`. In the body, `\n` stands for CRLF, and `$5MiB` for as much data.
    pub(crate) fn parse(text: &str) -> Self {
        let (head, body) = text.split_once(" | = ").unwrap_or((text, ""));
        let mut fields = head.split(" | ");
        let (method, target) = fields.next().unwrap().split_once(' ').unwrap();
        let body = if body == "$5MiB" { vec![b'x'; 5 << 20] } else { body.replace("\\n", "\r\n").into_bytes() };
        Self { method: method.into(), target: target.into(), headers: fields.map(parse_header).collect(), body }
    }

    pub(crate) fn to_bytes(&self, host: &str) -> Vec<u8> {
        let Self { method, target, headers, body } = self;
        let mut lines = vec![format!("{method} {target} HTTP/1.0\r\nhost: {host}\r\ncontent-length: {}", body.len())];
        lines.extend(headers.iter().map(|(name, value)| format!("{name}: {value}")));
        [lines.join("\r\n").as_bytes(), b"\r\n\r\n", body].concat()
    }
}

pub(crate) struct Response {
    pub(crate) status: u16,
    pub(crate) headers: Vec<(String, String)>,
    pub(crate) body: String,
}

impl Response {
    pub(crate) fn parse(bytes: &[u8]) -> Option<Self> {
        let (head, body) = str::from_utf8(bytes).unwrap().split_once("\r\n\r\n")?;
        let mut lines = head.lines();
        let status = lines.next()?.split(' ').nth(1)?.parse().ok()?;
        Some(Self { status, headers: lines.map(parse_header).collect(), body: body.to_owned() })
    }

    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|header| header.0 == name).map(|header| header.1.as_str())
    }
}

fn parse_header(line: &str) -> (String, String) {
    let (name, value) = line.split_once(':').unwrap();
    (name.to_ascii_lowercase(), value.trim().to_owned())
}
