//! [`Jar`]: cookies in the order of their creation. They expire by the clock of the simulated client.

use std::cmp::Reverse;

use cookie_store::Cookie;
use percent_encoding::percent_decode_str;
use ureq::http::header::{COOKIE, SET_COOKIE};
use ureq::http::{HeaderMap, HeaderValue};
use url::Url;

use super::message;
use crate::experiment_file::placeholders::Capture;

#[derive(Clone, Debug, Default)]
pub(super) struct Jar(Vec<Cookie<'static>>);

/// The cookies that a request writes in its own `Cookie` header. They neither come from a jar nor go into one.
pub(super) enum ByHand {
    Names(Vec<String>),
    /// The header is empty, which turns cookies off.
    All,
}

impl ByHand {
    fn covers(&self, cookie: &Cookie<'_>) -> bool {
        match self {
            Self::Names(names) => names.iter().any(|name| name == cookie.name()),
            Self::All => true,
        }
    }
}

/// Returns the valid cookies of a response from `url`. An expired one stands for a deletion.
pub(super) fn received(headers: &HeaderMap, url: &Url, by_hand: &ByHand) -> Vec<Cookie<'static>> {
    let lines = headers.get_all(SET_COOKIE).iter().map(|line| String::from_utf8_lossy(line.as_bytes()).into_owned());
    let cookies = lines.filter_map(|line| Cookie::parse(line, url).ok());
    cookies.filter(|cookie| cookie.domain.matches(url) && !by_hand.covers(cookie)).collect()
}

impl Jar {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns whether the jar has a value of this cookie, even an expired one.
    pub(super) fn has(&self, cookie: &Cookie<'_>) -> bool {
        self.0.iter().any(|kept| are_same(kept, cookie))
    }

    pub(super) fn put(&mut self, cookie: Cookie<'static>) {
        match self.0.iter_mut().find(|kept| are_same(kept, &cookie)) {
            Some(kept) => *kept = cookie,
            None => self.0.push(cookie),
        }
    }

    /// Returns the cookies of both jars. The values of `newer` win.
    pub(super) fn with(&self, newer: Option<&Self>) -> Self {
        let mut all = self.clone();
        newer.iter().flat_map(|jar| &jar.0).for_each(|cookie| all.put(cookie.clone()));
        all
    }

    /// Returns the cookies for an address in the order of RFC 6265: by the length of their paths, and then by age.
    fn matching(&self, url: &Url) -> Vec<&Cookie<'static>> {
        let mut cookies: Vec<_> = self.0.iter().filter(|cookie| cookie.matches(url) && !cookie.is_expired()).collect();
        cookies.sort_by_key(|cookie| Reverse(cookie.path.len()));
        cookies
    }

    /// Returns the values of the placeholders `{cookie.NAME}`, decoded as a page's script would decode them.
    pub(super) fn captures(&self, url: &Url) -> Vec<Capture> {
        let capture = |cookie: &Cookie<'_>| {
            let value = percent_decode_str(cookie.value_trimmed()).decode_utf8_lossy();
            Capture::new(&format!("{}{}", message::COOKIE, cookie.name()), &value)
        };
        self.matching(url).into_iter().map(capture).collect()
    }

    /// Completes the `Cookie` header of a message to `url`.
    pub(super) fn add_to(&self, headers: &mut HeaderMap, url: &Url) -> ByHand {
        let own = headers.get(COOKIE).map(|line| String::from_utf8_lossy(line.as_bytes()).trim().to_owned());
        if own.as_deref() == Some("") {
            headers.remove(COOKIE);
            return ByHand::All;
        }
        let names = own.iter().flat_map(|line| line.split(';')).filter_map(|pair| pair.split('=').next());
        let by_hand = ByHand::Names(names.map(|name| name.trim().to_owned()).collect());
        let kept = self.matching(url).into_iter().filter(|cookie| !by_hand.covers(cookie));
        let kept: Vec<String> = kept.map(|cookie| format!("{}={}", cookie.name(), cookie.value())).collect();
        if !kept.is_empty() {
            let line = own.into_iter().chain(kept).collect::<Vec<_>>().join("; ");
            headers.insert(COOKIE, HeaderValue::from_bytes(line.as_bytes()).expect("each part comes from a header"));
        }
        by_hand
    }
}

fn are_same(one: &Cookie<'_>, other: &Cookie<'_>) -> bool {
    one.name() == other.name() && *one.path == *other.path && one.domain.as_cow() == other.domain.as_cow()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cookie_beyond_ascii_is_sent_back() {
        let (url, mut jar, mut request) = (Url::parse("http://web/").unwrap(), Jar::default(), HeaderMap::new());
        let response = HeaderMap::from_iter([(SET_COOKIE, HeaderValue::from_bytes("name=Zoë".as_bytes()).unwrap())]);
        for cookie in received(&response, &url, &ByHand::Names(vec![])) {
            jar.put(cookie);
        }
        jar.add_to(&mut request, &url);
        assert_eq!(request[COOKIE].as_bytes(), "name=Zoë".as_bytes());
    }
}
