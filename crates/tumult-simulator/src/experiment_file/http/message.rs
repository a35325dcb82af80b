//! Builds the HTTP message of a request from its texts.

use ureq::http::header::CONTENT_TYPE;
use ureq::http::{self, HeaderName, HeaderValue, Uri};
use url::{Url, form_urlencoded};

use super::route::address_of;
use crate::experiment_file::definition::Request;
use crate::experiment_file::placeholders::{Capture, Placeholders, names_in};
use crate::experiment_file::quoting::Place;
use crate::experiment_file::request::Failed;

/// The beginning of the placeholder for the value of a cookie.
pub(super) const COOKIE: &str = "cookie.";

/// The key with a mistake, and the reason.
type Mistake = (&'static str, Failed);

/// Returns the placeholders of cookies in a text, such as `cookie.csrftoken`.
pub(in crate::experiment_file) fn cookie_names(text: &str) -> impl Iterator<Item = &str> {
    names_in(text).filter(|name| name.starts_with(COOKIE))
}

/// Checks a request without sending it, and returns its host.
pub(in crate::experiment_file) fn examine(request: &Request, values: Placeholders<'_>) -> Result<String, Mistake> {
    let message = draft(request, values)?;
    address_of(&message).map_err(|failed| ("http", failed))?;
    Ok(message.uri().host().unwrap_or_default().to_owned())
}

/// Builds a message with a sample value for each cookie.
fn draft(request: &Request, values: Placeholders<'_>) -> Result<http::Request<String>, Mistake> {
    let cookies = request.texts().flat_map(|(_, text)| cookie_names(text)).map(|name| Capture::new(name, "1"));
    let captures: Vec<Capture> = cookies.chain(values.captures.iter().cloned()).collect();
    fill(request, Placeholders { captures: &captures, ..values })
}

/// Builds the first message of a request. `cookies_for` returns the values of the cookies for an address.
pub(super) fn build(
    request: &Request,
    values: Placeholders<'_>,
    cookies_for: impl FnOnce(&Url) -> Vec<Capture>,
) -> Result<http::Request<String>, Failed> {
    let mut captures = values.captures.to_vec();
    if request.texts().any(|(_, text)| cookie_names(text).next().is_some()) {
        let draft = draft(request, values).map_err(|(_, failed)| failed)?;
        captures.extend(cookies_for(&address_of(&draft)?));
    }
    fill(request, Placeholders { captures: &captures, ..values }).map_err(|(_, failed)| failed)
}

fn missing_cookie<'a>(text: &'a str, values: Placeholders<'_>) -> Option<&'a str> {
    cookie_names(text).find(|name| values.captures.iter().all(|capture| capture.name != *name))
}

fn fill(request: &Request, values: Placeholders<'_>) -> Result<http::Request<String>, Mistake> {
    let mut texts = request.texts().filter(|(key, _)| *key != "headers");
    if let Some((key, name)) = texts.find_map(|(key, text)| Some((key, missing_cookie(text, values)?))) {
        return Err((key, format!("no cookie for `{{{name}}}`: first request a page that sets it").into()));
    }
    let mut built = http::Request::new(body(request, values)?);

    let url = request.http.as_deref().unwrap_or_default();
    let uri = values.encode(url, Place::Url).map_err(|failed| ("http", failed))?.parse::<Uri>().ok();
    let uri = uri.filter(|uri| matches!(uri.scheme_str(), Some("http" | "https")) && !url.contains('#'));
    let invalid = || ("http", format!("invalid URL `{url}`: expected one such as `http://web:8080/health`").into());
    *built.uri_mut() = uri.ok_or_else(invalid)?;

    let method = request.method();
    let invalid = |_| ("method", format!("invalid method `{method}`: expected one such as `PUT`").into());
    *built.method_mut() = method.to_ascii_uppercase().parse().map_err(invalid)?;

    // A script that copies a cookie into a header also omits the header until the server has set the cookie.
    for (name, value) in request.headers.iter().filter(|(_, value)| missing_cookie(value, values).is_none()) {
        let value = values.encode(value, Place::Header).map_err(|failed| ("headers", failed))?;
        let header = name.parse::<HeaderName>().ok().zip(HeaderValue::from_bytes(value.as_bytes()).ok());
        let invalid =
            || ("headers", format!("invalid header `{name}`: remove colons, spaces and line breaks from it").into());
        let (name, value) = header.ok_or_else(invalid)?;
        built.headers_mut().append(name, value);
    }
    if request.form.is_some() {
        let form = HeaderValue::from_static("application/x-www-form-urlencoded");
        built.headers_mut().entry(CONTENT_TYPE).or_insert(form);
    }
    Ok(built)
}

fn body(request: &Request, values: Placeholders<'_>) -> Result<String, Mistake> {
    let Some(fields) = &request.form else {
        let text = request.send.as_deref().unwrap_or_default();
        return values.data(text, request.header("content-type")).map_err(|failed| ("send", failed));
    };
    let mut form = form_urlencoded::Serializer::new(String::new());
    for (name, value) in fields {
        let [name, value] = [name, value].map(|text| values.encode(text, Place::Field).map_err(|why| ("form", why)));
        form.append_pair(&name?, &value?);
    }
    Ok(form.finish())
}
