//! A client of HTTP 1.1.

use std::time::Duration;

use bytes::Buf as _;
use ureq_proto::BodyMode;
use ureq_proto::client::state::{RecvBody, RecvResponse};
use ureq_proto::client::{Call, RecvResponseResult, SendRequestResult};
use ureq_proto::http::Request;

use super::Error;
use super::stream::{Stream, malformed};

/// Room for the lines of a request, beyond its path and its host.
const HEAD_LEN: usize = 256;

/// A connection to one server. If the server announces that it closes the connection, the next request opens a new one.
#[derive(Debug)]
pub(crate) struct HttpClient {
    address: String,
    timeout: Duration,
    stream: Option<Stream>,
}

impl HttpClient {
    pub(crate) fn connect(address: &str, timeout: Duration) -> Result<Self, Error> {
        Ok(Self { address: address.into(), timeout, stream: Some(Stream::connect(address, timeout)?) })
    }

    /// Sends a request, and returns the status and the body of its response.
    pub(crate) fn request(&mut self, method: &str, path: &str, body: &str) -> Result<(u16, Vec<u8>), Error> {
        let (bytes, mut call) = encode(method, &format!("http://{}{path}", self.address), body)
            .map_err(|error| Error::Unexpected(format!("invalid request `{method} {path}`: {error}")))?;
        let mut stream = self.stream.take().map_or_else(|| Stream::connect(&self.address, self.timeout), Ok)?;
        stream.send(&bytes)?;
        let response = stream.receive(|bytes| {
            loop {
                // Informational responses are consumed without a result.
                let (len, response) = call.try_response(bytes, false).map_err(|error| malformed("HTTP", error))?;
                bytes.advance(len);
                if len == 0 || response.is_some() {
                    return Ok(response);
                }
            }
        })?;
        let (body, is_open) = match call.proceed() {
            Some(RecvResponseResult::RecvBody(call)) => receive_body(&mut stream, call)?,
            Some(RecvResponseResult::Cleanup(call)) => (vec![], !call.must_close_connection()),
            _ => (vec![], false),
        };
        self.stream = is_open.then_some(stream);
        Ok((response.status().as_u16(), body))
    }
}

/// Returns the bytes of a request, and the parser of its response.
fn encode(method: &str, url: &str, body: &str) -> Result<(Vec<u8>, Call<RecvResponse>), Box<dyn std::error::Error>> {
    let mut request = Request::builder().method(method).uri(url);
    if !body.is_empty() || ["POST", "PUT", "PATCH"].contains(&method) {
        let kind = if body.starts_with(['{', '[']) { "application/json" } else { "text/plain" };
        request = request.header("content-length", body.len()).header("content-type", kind);
    }
    let mut bytes = vec![0; HEAD_LEN + url.len() + body.len()];
    let mut call = Call::new(request.body(())?)?.proceed();
    let mut len = call.write(&mut bytes)?;
    let call = match call.proceed()? {
        Some(SendRequestResult::RecvResponse(call)) => Some(call),
        Some(SendRequestResult::SendBody(mut call)) => {
            len += call.write(body.as_bytes(), &mut bytes[len..])?.1;
            call.proceed()
        }
        _ => None,
    };
    bytes.truncate(len);
    Ok((bytes, call.ok_or("it is incomplete")?))
}

/// Returns the body of a response, and whether the connection stays open.
fn receive_body(stream: &mut Stream, mut call: Call<RecvBody>) -> Result<(Vec<u8>, bool), Error> {
    if call.body_mode() == BodyMode::CloseDelimited {
        while stream.fill()? {}
        return Ok((stream.received.to_vec(), false));
    }
    let (mut body, mut part) = (vec![], [0; 8192]);
    stream.receive(|bytes| {
        while !call.can_proceed() {
            let (used, len) = call.read(bytes, &mut part).map_err(|error| malformed("HTTP", error))?;
            if used == 0 {
                return Ok(None);
            }
            bytes.advance(used);
            body.extend_from_slice(&part[..len]);
        }
        Ok(Some(()))
    })?;
    let is_open = matches!(call.proceed(), Some(ureq_proto::client::RecvBodyResult::Cleanup(call)) if !call.must_close_connection());
    Ok((body, is_open))
}
