//! Defines and lists the cases, using the `tokio` and `sync` of the including module.

use std::{pin::Pin, time::Duration};

use super::{sync, tokio};
use sync::Arc;

pub mod development;
pub mod held_out;

/// Selects the implementation of a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Version {
    /// Contains the race.
    Buggy,
    /// Is correct under every interleaving.
    Fixed,
}

/// Maps a request line to a reply line. Neither line includes a newline.
pub type Handler = Arc<dyn Fn(String) -> Pin<Box<dyn Future<Output = String> + Send>> + Send + Sync>;

/// Describes the workload of one client.
#[derive(Clone, Copy, Debug)]
pub struct Client {
    /// Sets the time from the start of the service to the first request.
    pub delay: Duration,
    /// Lists the requests. The client waits for each reply before sending the next request.
    pub requests: &'static [&'static str],
}

impl Client {
    /// Creates a client without a delay.
    pub const fn immediate(requests: &'static [&'static str]) -> Self {
        Self { delay: Duration::ZERO, requests }
    }
}

/// Holds all replies of one run.
#[derive(Clone, Debug, Default)]
pub struct Replies {
    /// Holds the replies by client, then by request, in the order of [`Case::clients`].
    pub clients: Vec<Vec<String>>,
    /// Holds the replies to [`Case::final_requests`].
    pub finals: Vec<String>,
}

impl Replies {
    /// Counts the replies to clients that equal `expected`.
    fn count(&self, expected: &str) -> usize {
        self.clients.iter().flatten().filter(|reply| *reply == expected).count()
    }
}

/// Describes a service, its workload and its invariant.
#[derive(Clone, Copy, Debug)]
pub struct Case {
    /// Names the case, its file and the markers on its racing lines.
    pub name: &'static str,
    /// Starts the service. It must be called inside the runtime.
    pub start: fn(Version) -> Handler,
    /// Lists the concurrent clients.
    pub clients: &'static [Client],
    /// Lists the requests to send in sequence after all clients have ended.
    pub final_requests: &'static [&'static str],
    /// Panics if the replies violate the invariant.
    pub check: fn(&Replies),
}

/// Returns the development cases, followed by the held-out cases.
pub fn cases() -> impl Iterator<Item = &'static Case> {
    development::CASES.iter().chain(held_out::CASES)
}

fn handler<S, F>(service: Arc<S>, handle: fn(Arc<S>, String) -> F) -> Handler
where
    S: Send + Sync + 'static,
    F: Future<Output = String> + Send + 'static,
{
    Arc::new(move |request| Box::pin(handle(Arc::clone(&service), request)))
}

fn words(request: &str) -> Vec<&str> {
    request.split_whitespace().collect()
}
