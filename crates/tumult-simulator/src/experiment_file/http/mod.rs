//! Sends a request by HTTP as a browser does: with its client's cookies, and along its redirects.
//!
//! `message` builds the request, `route` follows it, and `landing` judges the page at its end. A `browser` keeps the
//! `cookies` of a client.
//!
//! *Must never* count a page as a success if the server has redirected to it instead of serving the request.

mod browser;
mod cookies;
mod landing;
mod message;
mod route;

use std::time::{Duration, Instant};

use regex_lite::Regex;
use ureq::Body;
use ureq::http::header::{CONTENT_LENGTH, LOCATION, TRANSFER_ENCODING};
use ureq::http::{self, Method, Response};
use ureq::tls::{self, PemItem, RootCerts, TlsConfig};

use super::definition::Request;
use super::placeholders::Placeholders;
use super::request::{Answer, Failed, Reason, quoted, read_all};
pub(super) use browser::{Browser, Role};
use landing::Landing;
pub(super) use message::{cookie_names, examine};
use route::Route;

/// The use of a browser for the attempts of one request at a time.
#[derive(Default)]
pub(super) struct Tab {
    browser: Browser,
    role: Role,
    /// The route of the latest attempt.
    route: Option<Route>,
}

impl Tab {
    pub(super) fn new(browser: &Browser, role: Role) -> Self {
        Self { browser: browser.clone(), role, route: None }
    }

    /// Forgets the attempts of the previous request.
    pub(super) fn reset(&mut self) {
        self.route = None;
    }

    pub(super) fn was_redirected(&self) -> bool {
        self.route.as_ref().is_some_and(|route| !route.redirects.is_empty())
    }

    /// Returns whether a redirect has answered a write. The `GET` after it is no part of the write.
    pub(super) fn was_written(&self) -> bool {
        self.route.as_ref().is_some_and(|route| route.is_written)
    }

    /// Makes one attempt. If an earlier one has failed after its write, only the `GET` is repeated.
    pub(super) fn send(
        &mut self,
        request: &Request,
        values: Placeholders<'_>,
        pattern: Option<&Regex>,
        deadline: Instant,
    ) -> Result<Answer, Failed> {
        let number = values.number.unwrap_or_default();
        let jar = || self.browser.cookies(self.role, number);
        let first = message::build(request, values, |url| jar().captures(&self.browser.site(url)))?;
        let earlier = self.route.take().filter(|route| route.can_resume);
        let route = self.route.insert(Route::new(&first, earlier)?);
        let expects_redirect = request.expects_redirect();
        let mut timeout = request.timeout.0;
        let (head, page) = loop {
            let (mut message, site) = (route.message(&first)?, self.browser.site(&route.url));
            let by_hand = jar().add_to(message.headers_mut(), &site);
            let (head, body) = run(request, message, timeout).map_err(|error| route.explain(error))?.into_parts();
            self.browser.keep(self.role, number, request, cookies::received(&head.headers, &site, &by_hand));
            let page = read_all(body.into_reader()).map_err(|error| route.explain(error.into()))?;
            let location = head.headers.get(LOCATION).filter(|_| route::is_redirect(head.status));
            let Some(location) = location else { break (head, page) };
            let turned = route.turn(head.status, location, request.is_read());
            if expects_redirect || self.role == Role::FirstRequest {
                // The redirect is not followed, so there is no `GET` to repeat.
                route.can_resume = false;
                break (head, page);
            }
            turned?;
            timeout = deadline.saturating_duration_since(Instant::now());
        };

        let is_accepted = request.status.map_or(head.status.is_success(), |status| head.status == status);
        if is_accepted || head.status.is_success() {
            let has_expected_text = pattern.map(|pattern| pattern.is_match(&page));
            let landing = Landing { request, route, page: &page, is_accepted, has_expected_text };
            if let Err(failed) = landing.judge(&self.browser, self.role) {
                route.can_resume = false;
                return Err(failed);
            }
        }
        if !is_accepted {
            let status = head.status.as_u16();
            let text = format!("status {status} with {}", quoted(&page));
            let failed = Failed { reason: Reason::Status(status), text };
            return Err(if expects_redirect { failed } else { route.explain(failed) });
        }
        let has_end = head.status == 204
            || [CONTENT_LENGTH, TRANSFER_ENCODING].iter().any(|name| head.headers.contains_key(name));
        Ok(Answer { may_be_cut_off: page.is_empty() && !has_end, text: page, ..Answer::default() })
    }
}

/// Sends one message on a new connection. A reused one could fail for a reason that the file has not caused.
fn run(request: &Request, message: http::Request<String>, timeout: Duration) -> Result<Response<Body>, Failed> {
    // It fails only if a provider is installed already.
    #[expect(deprecated, reason = "the other provider takes minutes to build")]
    let _ = rustls::crypto::ring::default_provider().install_default();
    let config = ureq::Agent::config_builder()
        .timeout_global(Some(timeout))
        .http_status_as_error(false)
        .allow_non_standard_methods(true)
        .tls_config(
            TlsConfig::builder()
                .root_certs(RootCerts::from(authorities(&request.ca_contents)))
                .disable_verification(request.ca.is_none())
                .build(),
        )
        .max_redirects(0)
        .proxy(None);
    let agent = config.build().new_agent();
    // ureq sends these methods in chunks if they have no body, and with `Content-Length: 0` if it is empty.
    let needs_body = [Method::POST, Method::PUT, Method::PATCH].contains(message.method());
    let has_empty_text = request.send.is_some() && message.method() != Method::GET;
    let has_body = needs_body || has_empty_text || !message.body().is_empty();
    let response = if has_body { agent.run(message) } else { agent.run(message.map(drop)) };
    response.map_err(|error| with_advice(error.to_string()).into())
}

/// Returns the certificates of a PEM file.
pub(super) fn authorities(pem: &[u8]) -> Vec<tls::Certificate<'static>> {
    tls::parse_pem(pem)
        .map_while(Result::ok)
        .filter_map(|item| if let PemItem::Certificate(certificate) = item { Some(certificate) } else { None })
        .collect()
}

/// Adds the fix to the error for the certificate that `openssl req -x509` creates by default.
fn with_advice(error: String) -> String {
    let advice =
        "; the certificate is a CA certificate: remove `ca`, or create it with `-addext basicConstraints=CA:FALSE`";
    if error.contains("CaUsedAsEndEntity") { error + advice } else { error }
}
