//! The keys of a client and of its requests.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::sync::OnceLock;
use std::time::Duration;

use serde::Deserialize;
use tumult_runner::command::secrets::is_password_field;
use tumult_scenario::audit::SAFE_METHODS;
use tumult_sim::journal::Unit;

use crate::experiment_file::flow::Flow;
use crate::experiment_file::jobs::Delivery;
use crate::experiment_file::login::Login;
use crate::experiment_file::placeholders::{Capture, has_any};
use crate::experiment_file::request::sample_captures;
use crate::experiment_file::values::{Names, Span, Words};
use crate::programs::Needs;

const REDIS_READS: [&str; 10] =
    ["exists", "get", "hget", "hgetall", "lrange", "mget", "sismember", "smembers", "zrange", "zscore"];

/// A process that sends requests at a fixed interval, even while earlier ones are pending.
#[derive(Debug, Deserialize, PartialEq)]
#[serde(deny_unknown_fields, expecting = "a table with `name` and `request`")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(in crate::experiment_file) struct Client {
    /// The name of the process, and of its probes in the journal.
    pub(crate) name: String,
    /// The interval between requests, and between samples. Default: 500 ms.
    #[serde(default = "Client::usual_interval")]
    pub(crate) every: Span,
    /// HTTP headers for all its requests. A request's own header wins.
    #[serde(default)]
    pub(crate) headers: BTreeMap<String, String>,
    /// Requests to send first, in order. Each is retried until it succeeds.
    #[serde(default)]
    pub(crate) setup: Vec<Request>,
    /// The request, or a list of steps. Its number `{n}` counts from 1.
    pub(crate) request: Flow,
    /// Maps paths on the client's disk to the real files or directories to copy there, for a `command`.
    #[serde(default)]
    pub(crate) files: BTreeMap<String, String>,
    /// A request that must succeed from the middle of POST, for each `{n}` for which `request` has succeeded.
    pub(crate) verify: Option<Request>,
    /// For background jobs: a request whose value is the number of times that job `{n}` has taken effect.
    pub(crate) effects: Option<Request>,
    /// The guarantee for how many times each job takes effect.
    pub(crate) claims: Option<Delivery>,
    /// The time after the end of POST within which each job must have taken effect. Default: 1 min.
    pub(crate) within: Option<Span>,
    /// The delay before `effects` or `verify` runs again, to find duplicates and late jobs. Default for `effects`: 5
    /// min.
    pub(crate) settle: Option<Span>,
    /// The unit of the value in the replies. If set, the journal records the value as a probe.
    #[serde(default)]
    #[cfg_attr(test, schemars(with = "String", extend("enum" = Unit::ALL), skip_serializing))]
    pub(crate) unit: Option<Unit>,
}

impl Client {
    /// Returns whether its requests are known to write, because something reads them back.
    pub(crate) const fn writes(&self) -> bool {
        self.verify.is_some() || self.effects.is_some()
    }

    /// Returns whether a step must never be wrong.
    pub(crate) fn judges_replies(&self) -> bool {
        self.request.0.iter().any(|step| step.never_wrong)
    }

    /// Returns all its requests, in the order in which they can use each other's captures.
    pub(crate) fn requests(&self) -> impl Iterator<Item = &Request> {
        self.setup.iter().chain(&self.request.0).chain(&self.verify).chain(&self.effects)
    }

    /// Adds its headers to its HTTP requests. A request gets none whose value it or a later request has yet to capture.
    pub(crate) fn share_headers(&mut self) {
        let steps = self.setup.iter().chain(&self.request.0);
        let mut pending: Vec<Capture> =
            steps.fold(vec![], |known, step| [sample_captures(step, &known), known].concat());
        let mut known = vec![];
        for request in self.setup.iter_mut().chain(&mut self.request.0).chain(&mut self.verify).chain(&mut self.effects)
        {
            for (name, value) in &self.headers {
                // A form has its own type, and some servers refuse a type without a body.
                let fits = request.send.is_some() || !name.eq_ignore_ascii_case("content-type");
                if request.http.is_some() && fits && request.header(name).is_none() && !has_any(value, &pending) {
                    request.headers.insert(name.clone(), value.clone());
                }
            }
            known.extend(sample_captures(request, &known));
            pending.retain(|wanted| !known.contains(wanted));
        }
    }

    fn usual_interval() -> Span {
        Span(Duration::from_millis(500))
    }
}

/// A request using `http`, `tcp`, `sql`, `redis` or `command`. Its strings can contain `{machine}`, `{n}`, `{n:08}` for
/// eight digits, and the named groups captured by earlier requests, which are encoded for their place. An HTTP request
/// can also contain `{cookie.NAME}` and `{env.NAME}`.
#[derive(Debug, Deserialize, PartialEq)]
#[serde(deny_unknown_fields, expecting = "a table with `http`, `tcp`, `sql`, `redis` or `command`")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(in crate::experiment_file) struct Request {
    /// The URL of an HTTP request.
    pub(crate) http: Option<String>,
    /// The HTTP method. Default: `POST` with `send` or `form`, otherwise `GET`.
    pub(crate) method: Option<String>,
    /// HTTP headers.
    #[serde(default)]
    pub(crate) headers: BTreeMap<String, String>,
    /// The HTTP status that counts as success. Default: any from 200 to 299. Redirects are followed unless it
    /// is from 300 to 399.
    pub(crate) status: Option<u16>,
    /// For HTTPS: a PEM file with the CAs that the client trusts. Default: any certificate is accepted.
    pub(crate) ca: Option<String>,
    #[serde(skip)]
    pub(crate) ca_contents: Vec<u8>,
    /// A query for an entry in `servers`. The reply has one line per row, with `|` between the columns.
    pub(crate) sql: Option<String>,
    /// A command for an entry in `servers`. The reply has one line per element.
    pub(crate) redis: Option<Words>,
    /// The name of the entry in `servers`, if several are of the same kind.
    pub(crate) server: Option<String>,
    #[serde(skip)]
    pub(crate) login: OnceLock<Login>,
    /// The host and port to connect to over TCP.
    pub(crate) tcp: Option<String>,
    /// A command that runs on the client's machine and must exit with 0.
    pub(crate) command: Option<Words>,
    #[serde(skip)]
    pub(crate) needs: Needs,
    /// The body of the HTTP request, or the text that is sent over TCP.
    pub(crate) send: Option<String>,
    /// The fields of an HTML form, which are encoded as the body of the HTTP request.
    pub(crate) form: Option<BTreeMap<String, String>>,
    /// A regular expression to find in the reply. The value is its first group, or the whole reply if it has none.
    pub(crate) expect: Option<String>,
    /// Whether a wrong reply fails the run: a success without `expect` or instead of an expected error, or a 404 for a
    /// `GET`. The request may still fail in other ways.
    #[serde(default)]
    pub(crate) never_wrong: bool,
    /// Whether the request changes nothing, so that `search = "auto"` can repeat it. Default: yes for a `GET`, a `SELECT`
    /// and the like.
    pub(crate) only_reads: Option<bool>,
    /// The values of `{machine}`. Requests use them round-robin, and each retry moves on to the next one.
    #[serde(default)]
    pub(crate) machines: Names,
    /// The timeout for each attempt. Default: 1 s.
    #[serde(default = "Request::usual_timeout")]
    pub(crate) timeout: Span,
    /// The number of attempts. Each begins when `timeout` has passed since the start of the previous one. Default: 1.
    pub(crate) attempts: Option<NonZeroU32>,
}

impl Request {
    fn usual_timeout() -> Span {
        Span(Duration::from_secs(1))
    }

    pub(crate) fn attempts(&self) -> u32 {
        self.attempts.map_or(1, u32::from)
    }

    /// Returns the texts that can have placeholders, each with the name of its key.
    pub(crate) fn texts(&self) -> impl Iterator<Item = (&'static str, &String)> {
        let single = [
            ("http", &self.http),
            ("tcp", &self.tcp),
            ("sql", &self.sql),
            ("send", &self.send),
            ("expect", &self.expect),
        ];
        let words = self.command.iter().flat_map(|words| &words.0).map(|word| ("command", word));
        let words = words.chain(self.redis.iter().flat_map(|words| &words.0).map(|word| ("redis", word)));
        let single = single.into_iter().filter_map(|(name, text)| Some((name, text.as_ref()?)));
        let fields = self.form.iter().flatten().flat_map(|(name, value)| [("form", name), ("form", value)]);
        single.chain(fields).chain(self.headers.values().map(|value| ("headers", value))).chain(words)
    }

    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|(own, _)| own.eq_ignore_ascii_case(name)).map(|(_, value)| &**value)
    }

    /// Returns whether it changes nothing.
    pub(crate) fn is_read(&self) -> bool {
        let selects =
            |sql: &String| sql.split_whitespace().next().is_some_and(|verb| verb.eq_ignore_ascii_case("SELECT"));
        let is_safe = self.http.is_some() && SAFE_METHODS.contains(&&*self.method().to_ascii_uppercase())
            || self.sql.as_ref().is_some_and(selects)
            || self.has_redis_command(&REDIS_READS);
        self.only_reads.unwrap_or(is_safe)
    }

    /// Returns whether it goes to a ready server, whose answer has rows.
    pub(crate) const fn is_query(&self) -> bool {
        self.sql.is_some() || self.redis.is_some()
    }

    pub(crate) fn has_redis_command(&self, names: &[&str]) -> bool {
        self.redis.as_ref().and_then(|words| words.0.first()).is_some_and(|it| names.contains(&&*it.to_lowercase()))
    }

    /// Returns whether its form or its body has a field for a password.
    pub(crate) fn sends_password(&self) -> bool {
        let parts = self.send.iter().flat_map(|body| body.split_inclusive(['=', ':']));
        let before_values = parts.filter_map(|part| part.strip_suffix(['=', ':']));
        let names = before_values.filter_map(|text| text.rsplit(['"', '&', ' ']).find(|word| !word.is_empty()));
        self.form.iter().flatten().map(|(name, _)| name.as_str()).chain(names).any(is_password_field)
    }

    pub(crate) fn method(&self) -> &str {
        self.method.as_deref().unwrap_or(if self.send.is_some() || self.form.is_some() { "POST" } else { "GET" })
    }

    /// Returns whether a redirect is its result, and so is not followed.
    pub(crate) const fn expects_redirect(&self) -> bool {
        matches!(self.status, Some(300..400))
    }

    /// Returns whether it expects that its resource does not exist.
    pub(crate) const fn expects_absence(&self) -> bool {
        matches!(self.status, Some(404 | 410))
    }

    /// Returns whether a status contradicts the expected one. Neither an outage nor a retry explains that.
    pub(crate) fn is_wrong_status(&self, status: u16) -> bool {
        match status {
            200..300 => self.status >= Some(400),
            404 | 410 => self.http.is_some() && self.status < Some(300) && self.method().eq_ignore_ascii_case("GET"),
            _ => false,
        }
    }

    /// Returns the time after which all attempts have ended.
    pub(crate) fn longest(&self) -> Duration {
        self.timeout.0.saturating_mul(self.attempts())
    }
}
