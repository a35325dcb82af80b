//! [`Route`]: the redirects of one request, and the message that follows each.

use ureq::http::header::{HOST, TRANSFER_ENCODING};
use ureq::http::{self, HeaderName, HeaderValue, Method, StatusCode};
use url::{Position, Url};

use crate::experiment_file::request::{Failed, quoted};

/// Maximum number of redirects of one request, as in browsers.
const REDIRECTS_MAX: usize = 20;
/// The parts of the names of headers that identify their sender.
const CREDENTIALS: [&str; 10] =
    ["auth", "cookie", "credential", "jwt", "key", "pass", "secret", "session", "srf", "token"];

type Message = http::Request<String>;

pub(super) struct Route {
    /// The address of the first message.
    pub(super) start: Url,
    /// The address of the next message, or of the last one.
    pub(super) url: Url,
    /// The status and the target of each redirect.
    pub(super) redirects: Vec<(StatusCode, Url)>,
    /// Whether a redirect has answered a write.
    pub(super) is_written: bool,
    /// Whether a further attempt continues at `url`, so that it does not write twice.
    pub(super) can_resume: bool,
}

pub(super) fn is_redirect(status: StatusCode) -> bool {
    keeps_method(status) || matches!(status.as_u16(), 301..=303)
}

pub(super) fn keeps_method(status: StatusCode) -> bool {
    matches!(status.as_u16(), 307 | 308)
}

/// Returns the address of a message as its server sees it, which is with the `Host` header if it has one.
pub(super) fn address_of(message: &Message) -> Result<Url, Failed> {
    let uri = message.uri();
    let parse = |host: &str| {
        let path = uri.path_and_query().map_or("/", |path| path.as_str());
        Url::parse(&format!("{}://{host}{path}", uri.scheme_str().unwrap_or_default()))
    };
    let named = message.headers().get(HOST).and_then(|host| parse(host.to_str().ok()?).ok());
    let address = named.map_or_else(|| parse(uri.authority().map_or("", |authority| authority.as_str())), Ok);
    address.map_err(|error| format!("invalid URL: {error}; expected one such as `http://web:8080/health`").into())
}

/// Describes an address without its query and its credentials.
pub(super) fn shown(url: &Url) -> String {
    quoted(&format!("{}://{}", url.scheme(), &url[Position::BeforeHost..Position::AfterPath]))
}

impl Route {
    /// Begins at the `first` message, or at the end of an `earlier` attempt.
    pub(super) fn new(first: &Message, earlier: Option<Self>) -> Result<Self, Failed> {
        let start = address_of(first)?;
        let Some(mut route) = earlier else {
            return Ok(Self { url: start.clone(), start, redirects: vec![], is_written: false, can_resume: false });
        };
        // This attempt may go to another of the request's `machines`.
        if route.url.origin() == route.start.origin() {
            let former = std::mem::replace(&mut route.url, start.clone());
            route.url.set_path(former.path());
            route.url.set_query(former.query());
        }
        Ok(Self { start, ..route })
    }

    /// Returns the first redirect that asks for a `GET`.
    pub(super) fn first_get(&self) -> Option<&(StatusCode, Url)> {
        self.redirects.iter().find(|(status, _)| !keeps_method(*status))
    }

    /// Moves on to the `location` of a redirect.
    pub(super) fn turn(&mut self, status: StatusCode, location: &HeaderValue, is_read: bool) -> Result<(), Failed> {
        if !is_read && !keeps_method(status) && !self.is_written {
            (self.is_written, self.can_resume) = (true, true);
        }
        let location = String::from_utf8_lossy(location.as_bytes());
        let target = self.url.join(&location).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
        let Some(target) = target else {
            self.can_resume = false;
            let (status, location) = (status.as_u16(), quoted(&location));
            return Err(format!(
                "cannot follow the redirect to {location}: expected an HTTP URL; set `status = {status}`"
            )
            .into());
        };
        self.url = target.clone();
        self.redirects.push((status, target));
        if self.redirects.len() > REDIRECTS_MAX {
            return Err(format!(
                "redirect loop: more than {REDIRECTS_MAX} redirects, the last to {}",
                shown(&self.url)
            )
            .into());
        }
        Ok(())
    }

    /// Returns the next message of a request that has begun with `first`.
    pub(super) fn message(&self, first: &Message) -> Result<Message, Failed> {
        let mut message = first.clone();
        if self.redirects.is_empty() {
            return Ok(message);
        }
        let (start, url) = (&self.start, &self.url);
        let is_home = url.origin() == start.origin();
        let is_upgrade = url.host() == start.host() && url.scheme() == "https" && url.port().or(start.port()).is_none();
        // A `Host` header can name a site that only the machine in the request's URL serves.
        let authority = match first.uri().authority() {
            Some(authority) if is_home || is_upgrade => authority.as_str(),
            _ => &url[Position::BeforeHost..Position::AfterPort],
        };
        let uri = format!("{}://{authority}{}", url.scheme(), &url[Position::BeforePath..Position::AfterQuery]);
        *message.uri_mut() = uri.parse().map_err(|error| self.explain(Failed::from(error)))?;

        let becomes_get = self.first_get().is_some() && first.method() != Method::HEAD;
        if becomes_get {
            *message.method_mut() = Method::GET;
            message.body_mut().clear();
        }
        for (name, value) in first.headers() {
            let is_of_body = name.as_str().starts_with("content-") || name == TRANSFER_ENCODING;
            // An empty `Cookie` header turns cookies off for the whole request.
            let is_private = (name == HOST || is_credential(name)) && !value.is_empty();
            if becomes_get && is_of_body || is_private && !is_home && !is_upgrade {
                message.headers_mut().remove(name);
            }
        }
        Ok(message)
    }

    /// Adds the last redirect to a failure that has occurred after it.
    pub(super) fn explain(&self, failed: Failed) -> Failed {
        if self.redirects.is_empty() {
            return failed;
        }
        Failed { text: format!("after a redirect to {}: {}", shown(&self.url), failed.text), ..failed }
    }
}

/// An idempotency key must reach the server to which a follower redirects.
fn is_credential(name: &HeaderName) -> bool {
    let has = |part: &str| name.as_str().contains(part);
    CREDENTIALS.into_iter().any(has) && !has("idempotency")
}
