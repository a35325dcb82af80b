//! A client of etcd's JSON gateway.

use std::time::Duration;

use serde_json::Value;

use super::Error;
use super::http::HttpClient;
use super::stream::malformed;

/// A connection to one member of etcd 3.4 or later.
#[derive(Debug)]
pub struct EtcdClient(HttpClient);

impl EtcdClient {
    /// Connects to `host:port`. Every wait for the member times out after `timeout`.
    ///
    /// # Errors
    /// Returns an error if the member is unreachable.
    pub fn connect(address: &str, timeout: Duration) -> Result<Self, Error> {
        HttpClient::connect(address, timeout).map(Self)
    }

    /// Calls a method such as `kv/put`, and returns its reply. Keys and values are Base64-encoded.
    ///
    /// # Errors
    /// Returns [`Error::Unknown`] if the member reports an error or the connection fails.
    pub fn call(&mut self, method: &str, request: &Value) -> Result<Value, Error> {
        match self.0.request("POST", &format!("/v3/{method}"), &request.to_string())? {
            (200, body) => serde_json::from_slice(&body).map_err(|error| malformed("etcd", error)),
            (status, body) => {
                Err(Error::Unknown(format!("status {status}: {}", String::from_utf8_lossy(&body).trim())))
            }
        }
    }
}
