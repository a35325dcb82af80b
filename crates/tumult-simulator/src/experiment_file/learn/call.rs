//! [`Call`]: a recorded HTTP request with its reply, and the values in it that a flow may have to replace.

use std::io::Read as _;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use serde_json::Value;
use tumult_runner::command::secrets::is_password_field;
use tumult_scenario::audit::SAFE_METHODS;
use tumult_scenario::requests::http;
use url::{Position, Url, form_urlencoded};

use super::flow::Step;

/// The headers that the client of a flow sets by itself, or that describe only the recorded client.
const OMITTED: [&str; 19] = [
    "accept-encoding",
    "accept-language",
    "cache-control",
    "connection",
    "content-length",
    "cookie",
    "expect",
    "host",
    "if-modified-since",
    "if-none-match",
    "keep-alive",
    "origin",
    "postman-token",
    "pragma",
    "referer",
    "traceparent",
    "transfer-encoding",
    "user-agent",
    "x-request-id",
];
/// The bytes that are escaped in a value of a URL. Those of placeholders are not.
const ESCAPED: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'@').remove(b':').remove(b'{').remove(b'}');
pub(super) const COOKIE: &str = "Cookie";
/// Marks both ends of a string of JSON that stands for a number.
const UNQUOTED: char = '\u{e000}';
/// Maximum length of a reply after its decompression, in bytes.
const REPLY_LEN_MAX: u64 = 16 << 20;

#[derive(Clone, Debug, Default)]
pub(super) struct Call {
    /// The scheme, the machine and the port.
    pub(super) origin: String,
    pub(super) method: String,
    /// The path and the query.
    pub(super) target: String,
    pub(super) headers: Vec<(String, String)>,
    /// The cookies that the test has set by itself.
    pub(super) own_cookies: Vec<(String, String)>,
    /// `None` if it is no text.
    pub(super) body: Option<String>,
    pub(super) status: u16,
    pub(super) reply_headers: Vec<(String, String)>,
    /// The body of the reply, or that of the page to which it has led.
    pub(super) reply: String,
}

/// A value in a request.
#[derive(Clone, Debug)]
pub(super) struct Slot {
    pub(super) part: Part,
    /// Its field or header, or the segment of the path before it.
    pub(super) name: String,
    /// The value, without the escapes of its place.
    pub(super) text: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Part {
    Path,
    Query,
    Body,
    Header,
}

/// Returns the replacement for a value, if it has one.
type Replace<'a> = &'a mut dyn FnMut(Slot) -> Option<String>;

impl Call {
    /// Reads the bytes of a request and of its reply. Returns `None` for another protocol.
    pub(super) fn parse(origin: String, request: &[u8], reply: &[u8]) -> Option<Self> {
        let reply = reply.strip_prefix(b"HTTP/1.1 100 Continue\r\n\r\n").unwrap_or(reply);
        let ([line, headers, body], [_, reply_headers, page]) = (http::split(request), http::split(reply));
        let (method, rest) = str::from_utf8(line).ok()?.split_once(' ')?;
        let (headers, reply_headers) = (parse_headers(headers)?, parse_headers(reply_headers)?);
        Some(Self {
            origin,
            method: method.into(),
            target: rest.rsplit_once(" HTTP/1.").filter(|(target, _)| target.starts_with('/'))?.0.into(),
            body: decode(body, &headers).filter(|text| !text.contains('\0')),
            status: http::status(reply)?,
            reply: decode(page, &reply_headers).unwrap_or_default(),
            headers,
            reply_headers,
            ..Self::default()
        })
    }

    pub(super) fn header(&self, name: &str) -> Option<&str> {
        values(&self.headers, name).next()
    }

    pub(super) fn reply_header(&self, name: &str) -> Option<&str> {
        values(&self.reply_headers, name).next()
    }

    /// Returns whether its reply redirects to the address of the `next` call.
    pub(super) fn leads_to(&self, next: &Self) -> bool {
        let location = self.reply_header("location").filter(|_| (300..400).contains(&self.status));
        let target =
            location.and_then(|location| Url::parse(&(self.origin.clone() + &self.target)).ok()?.join(location).ok());
        target.is_some_and(|url| url[Position::BeforePath..Position::AfterQuery] == next.target)
    }

    /// Returns the user and the password of its basic authentication.
    pub(super) fn basic_login(&self) -> Option<[String; 2]> {
        let bytes = BASE64_STANDARD.decode(self.header("authorization")?.strip_prefix("Basic ")?).ok()?;
        str::from_utf8(&bytes).ok()?.split_once(':').map(|(user, password)| [user.into(), password.into()])
    }

    /// Returns the names and the values of the cookies that it sends.
    pub(super) fn cookies(&self) -> impl Iterator<Item = (&str, &str)> {
        values(&self.headers, "cookie").flat_map(|all| all.split(';')).filter_map(|pair| pair.trim().split_once('='))
    }

    /// Returns the names and the values of the cookies that its reply sets.
    pub(super) fn new_cookies(&self) -> impl Iterator<Item = (&str, &str)> {
        values(&self.reply_headers, "set-cookie").filter_map(|cookie| cookie.split(';').next()?.split_once('='))
    }

    pub(super) fn sets_cookie(&self, name: &str) -> Option<&str> {
        self.new_cookies().find(|(own, _)| *own == name).map(|(_, value)| value)
    }

    pub(super) fn path(&self) -> &str {
        self.target.split('?').next().unwrap_or_default()
    }

    pub(super) fn writes(&self) -> bool {
        !SAFE_METHODS.contains(&&*self.method)
    }

    pub(super) const fn has_succeeded(&self) -> bool {
        self.status < 400
    }

    pub(super) fn sends_password(&self) -> bool {
        self.slots().iter().any(|slot| slot.part == Part::Body && is_password_field(&slot.name))
    }

    /// Returns a `GET` by the same user.
    pub(super) fn read_of(&self, target: &str) -> Self {
        let headers = self.headers.iter().filter(|(name, _)| !name.eq_ignore_ascii_case("content-type"));
        Self {
            origin: self.origin.clone(),
            method: "GET".into(),
            target: target.into(),
            headers: headers.cloned().collect(),
            own_cookies: self.own_cookies.clone(),
            body: Some(String::new()),
            ..Self::default()
        }
    }

    /// Returns its values, in the order in which [`rewrite`](Self::rewrite) visits them.
    pub(super) fn slots(&self) -> Vec<Slot> {
        let mut all = vec![];
        self.rewrite(&mut |slot| {
            all.push(slot);
            None
        });
        all
    }

    /// Returns the step that sends it with other values.
    pub(super) fn rewrite(&self, replace: Replace<'_>) -> Step {
        let url = self.origin.clone() + &self.rewrite_target(replace);
        let is_redirected = self.writes() && (300..400).contains(&self.status);
        let mut step = Step { url, method: self.method.clone(), is_redirected, ..Step::default() };
        for (name, value) in self.headers.iter().filter(|(name, value)| is_kept(name, value)) {
            // A credential follows the name of its scheme.
            let (scheme, text) = value.split_at(value.rfind(' ').map_or(0, |space| space + 1));
            let is_format = ["accept", "content-type"].iter().any(|known| name.eq_ignore_ascii_case(known));
            let new = (!is_format).then(|| replace(slot(Part::Header, name, text))).flatten();
            step.headers.push((name.clone(), new.map_or_else(|| value.clone(), |new| format!("{scheme}{new}"))));
        }
        let mut cookie = |(name, text): &(String, String)| {
            format!("{name}={}", replace(slot(Part::Header, COOKIE, text)).as_ref().unwrap_or(text))
        };
        let cookies = self.own_cookies.iter().map(&mut cookie).reduce(|all, next| all + "; " + &next);
        step.headers.extend(cookies.map(|all| (COOKIE.into(), all)));
        let (body, kind) = (self.body.as_deref().unwrap_or_default(), self.header("content-type").unwrap_or_default());
        if let Ok(mut json @ (Value::Object(_) | Value::Array(_))) = serde_json::from_str(body) {
            rewrite_json(&mut json, "", replace);
            step.send = json.to_string().replace(&format!("\"{UNQUOTED}"), "").replace(&format!("{UNQUOTED}\""), "");
        } else if kind.starts_with("application/x-www-form-urlencoded") && body.contains('=') {
            let fields = form_urlencoded::parse(body.as_bytes());
            let mut field =
                |name: &str, text: &str| replace(slot(Part::Body, name, text)).unwrap_or_else(|| text.into());
            step.set_form(fields.map(|(name, text)| (name.to_string(), field(&name, &text))).collect());
        } else if kind.starts_with("multipart/") {
            step.send = rewrite_parts(body, replace);
        } else if !body.is_empty() {
            step.send = replace(slot(Part::Body, "text", body)).unwrap_or_else(|| body.into());
        }
        step
    }

    fn rewrite_target(&self, replace: Replace<'_>) -> String {
        let mut value = |part: Part, name: &str, raw: &str| {
            let spaced = if part == Part::Query { raw.replace('+', " ") } else { raw.to_owned() };
            let new = replace(slot(part, name, &percent_decode_str(&spaced).decode_utf8_lossy()));
            new.map_or_else(|| raw.to_owned(), |new| encode(&new))
        };
        let (mut target, segments) = (String::new(), self.path().split('/'));
        for (name, segment) in segments.clone().zip(segments.skip(1)) {
            // A format, as in `/posts/7.json`, is no part of an ID.
            let format = segment.strip_suffix(".json").map_or("", |_| ".json");
            target.extend(["/", &value(Part::Path, name, &segment[..segment.len() - format.len()]), format]);
        }
        let pairs = self.target.split_once('?').into_iter().flat_map(|(_, query)| query.split('&'));
        for (index, pair) in pairs.enumerate() {
            let new = pair.split_once('=').map(|(name, raw)| format!("{name}={}", value(Part::Query, name, raw)));
            target.extend([if index == 0 { "?" } else { "&" }, new.as_deref().unwrap_or(pair)]);
        }
        target
    }
}

/// Escapes a value for a URL, but keeps its placeholders.
pub(super) fn encode(text: &str) -> String {
    utf8_percent_encode(text, ESCAPED).to_string()
}

fn slot(part: Part, name: &str, text: &str) -> Slot {
    Slot { part, name: name.into(), text: text.into() }
}

fn is_kept(name: &str, value: &str) -> bool {
    let name = name.to_ascii_lowercase();
    !OMITTED.contains(&&*name) && !name.starts_with("sec-") && (&*name, value) != ("accept", "*/*")
}

fn values<'a>(headers: &'a [(String, String)], name: &str) -> impl Iterator<Item = &'a str> {
    headers.iter().filter(move |(own, _)| own.eq_ignore_ascii_case(name)).map(|(_, value)| &**value)
}

fn parse_headers(bytes: &[u8]) -> Option<Vec<(String, String)>> {
    let mut room = vec![httparse::EMPTY_HEADER; bytes.split(|byte| *byte == b'\n').count()];
    let httparse::Status::Complete((_, all)) = httparse::parse_headers(bytes, &mut room).ok()? else { return None };
    Some(all.iter().map(|header| (header.name.into(), String::from_utf8_lossy(header.value).into())).collect())
}

/// Returns a body without its chunks and its compression, unless it is no text.
fn decode(body: &[u8], headers: &[(String, String)]) -> Option<String> {
    let (mut bytes, mut whole) = (body, vec![]);
    if values(headers, "transfer-encoding").next().is_some() {
        while let Ok(httparse::Status::Complete((start, len @ 1..))) = httparse::parse_chunk_size(bytes) {
            let (chunk, rest) = bytes[start..].split_at_checked(usize::try_from(len).ok()?)?;
            whole.extend(chunk);
            bytes = rest.strip_prefix(b"\r\n")?;
        }
        bytes = &whole;
    }
    if values(headers, "content-encoding").any(|encoding| encoding == "gzip") {
        return std::io::read_to_string(flate2::read::GzDecoder::new(bytes).take(REPLY_LEN_MAX)).ok();
    }
    String::from_utf8(bytes.into()).ok()
}

fn rewrite_json(json: &mut Value, name: &str, replace: Replace<'_>) {
    match json {
        Value::Object(fields) => fields.iter_mut().for_each(|(name, field)| rewrite_json(field, name, replace)),
        Value::Array(items) => items.iter_mut().for_each(|item| rewrite_json(item, name, replace)),
        Value::String(text) => *text = replace(slot(Part::Body, name, text)).unwrap_or_else(|| text.clone()),
        Value::Number(number) => {
            if let Some(new) = replace(slot(Part::Body, name, &number.to_string())) {
                *json = format!("{UNQUOTED}{new}{UNQUOTED}").into();
            }
        }
        Value::Bool(_) | Value::Null => {}
    }
}

/// Replaces the first line of each part of a form.
fn rewrite_parts(body: &str, replace: Replace<'_>) -> String {
    let (mut name, mut follows_headers) = (None, false);
    let lines = body.split("\r\n").map(|line| {
        let field = name.take_if(|_| follows_headers);
        name = name.or_else(|| line.split_once("; name=\"")?.1.split('"').next());
        follows_headers = line.is_empty();
        field.and_then(|field| replace(slot(Part::Body, field, line))).unwrap_or_else(|| line.into())
    });
    lines.collect::<Vec<_>>().join("\r\n")
}
