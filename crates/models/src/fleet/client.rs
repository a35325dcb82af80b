//! A client of the control plane's HTTP API.

use std::fmt;
use std::io;
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use tumult_invariants::PlanId;
use tumult_sim::Process;
use tumult_sim::net::TcpStream;
use tumult_sim::time::timeout;

use super::api::{Created, Instructions, PORT, Page, Poll, Problem, Promoted, Recovery, StuckPlans};
use super::definition::Definition;
use super::http;
use super::plan::Plan;
use super::polling::{Report, Wanted};
use super::recovery::Strategy;

/// A client of the control plane. It opens a connection for each request and never repeats one by itself.
#[derive(Clone, Copy, Debug)]
pub struct Client {
    server: Process,
    within: Duration,
}

/// The reason for which a request failed.
#[derive(Debug)]
pub enum CallError {
    /// No complete answer arrived. The request may have taken effect.
    Transport(io::Error),
    /// The control plane refused the request, with this status code and reason.
    Status(u16, String),
    /// The answer is not what the API promises.
    Answer(String),
}

impl Client {
    /// Creates a client. A request without an answer fails after the time `within`.
    pub fn new(server: Process, within: Duration) -> Self {
        Self { server, within }
    }

    /// Checks the health of the control plane.
    ///
    /// # Errors
    /// Fails if the control plane is not healthy.
    pub async fn health(&self) -> Result<(), CallError> {
        self.call(&mut None, "GET", "/v1/health", &[]).await.map(drop)
    }

    /// Creates a plan.
    ///
    /// # Errors
    /// See [`CallError`]. After a transport error, the request can be repeated: the name identifies the plan.
    pub async fn create(&self, definition: &Definition) -> Result<Created, CallError> {
        self.post("/v1/rollouts", definition).await
    }

    /// Reads a plan.
    ///
    /// # Errors
    /// See [`CallError`].
    pub async fn plan(&self, id: PlanId) -> Result<Plan, CallError> {
        self.get(&format!("/v1/rollouts/{}", id.0)).await
    }

    /// Reads a page of plans. An empty cursor stands for the first page.
    ///
    /// # Errors
    /// See [`CallError`].
    pub async fn page(&self, limit: usize, cursor: &str) -> Result<Page, CallError> {
        self.get(&format!("/v1/rollouts?limit={limit}&cursor={cursor}")).await
    }

    /// Lists the plans without progress for the time `threshold`.
    ///
    /// # Errors
    /// See [`CallError`].
    pub async fn stuck(&self, threshold: Duration) -> Result<StuckPlans, CallError> {
        self.get(&format!("/v1/rollouts/stuck?threshold_seconds={}", threshold.as_secs())).await
    }

    /// Recovers a stuck plan.
    ///
    /// # Errors
    /// See [`CallError`].
    pub async fn recover(&self, id: PlanId, strategy: Strategy, reason: &str) -> Result<Created, CallError> {
        let recovery = Recovery { strategy, reason: reason.to_owned() };
        self.post(&format!("/v1/rollouts/{}/rollback", id.0), &recovery).await
    }

    /// Approves, pauses, resumes or cancels a plan: `action` is the last part of the path.
    ///
    /// # Errors
    /// See [`CallError`].
    pub async fn operate(&self, id: PlanId, action: &str) -> Result<Created, CallError> {
        self.post(&format!("/v1/rollouts/{}/{action}", id.0), &()).await
    }

    /// Promotes the stages of at most `limit` plans whose gates have passed.
    ///
    /// # Errors
    /// See [`CallError`].
    pub async fn promote(&self, limit: usize) -> Result<Promoted, CallError> {
        self.post(&format!("/v1/promotions?limit={limit}"), &()).await
    }

    /// Writes the settled plans and the audit log to their files, as before a backup.
    ///
    /// # Errors
    /// See [`CallError`].
    pub async fn checkpoint(&self) -> Result<(), CallError> {
        self.call(&mut None, "POST", "/v1/checkpoint", &[]).await.map(drop)
    }

    /// Downloads a version.
    ///
    /// # Errors
    /// See [`CallError`].
    pub async fn download(&self, version: u32) -> Result<(), CallError> {
        self.call(&mut None, "GET", &format!("/v1/versions/{version}"), &[]).await.map(drop)
    }

    /// Reads the metrics, in the text format of Prometheus.
    ///
    /// # Errors
    /// See [`CallError`].
    pub async fn metrics(&self) -> Result<String, CallError> {
        String::from_utf8(self.call(&mut None, "GET", "/metrics", &[]).await?)
            .map_err(|e| CallError::Answer(e.to_string()))
    }

    async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, CallError> {
        parse(&self.call(&mut None, "GET", path, &[]).await?)
    }

    async fn post<T: DeserializeOwned>(&self, path: &str, body: &impl Serialize) -> Result<T, CallError> {
        let body = serde_json::to_vec(body).expect("the bodies of the API are JSON");
        parse(&self.call(&mut None, "POST", path, &body).await?)
    }

    /// Sends a request and returns the body of the answer. Uses the connection `kept` if there is one, and leaves it
    /// there for the next request.
    async fn call(
        &self,
        kept: &mut Option<TcpStream>,
        method: &str,
        path: &str,
        body: &[u8],
    ) -> Result<Vec<u8>, CallError> {
        let exchange = async {
            let mut stream = match kept.take() {
                Some(stream) => stream,
                // The large future is in a box, because most requests of devices do not need it.
                None => Box::pin(TcpStream::connect((self.server, PORT))).await?,
            };
            let request = http::message(format_args!("{method} {path} HTTP/1.1"), "application/json", body);
            stream.write_all(&request).await?;
            let answer = http::read(&mut stream).await?.ok_or_else(|| io::Error::from(io::ErrorKind::UnexpectedEof))?;
            *kept = Some(stream);
            Ok(answer)
        };
        let answer = timeout(self.within, exchange).await.map_err(|_| io::Error::from(io::ErrorKind::TimedOut));
        let answer = answer.flatten().map_err(CallError::Transport)?;
        let status = answer.first.split(' ').nth(1).and_then(|code| code.parse().ok());
        match status {
            Some(200..=299) => Ok(answer.body),
            Some(code) => Err(CallError::Status(code, parse::<Problem>(&answer.body)?.error)),
            None => Err(CallError::Answer(answer.first)),
        }
    }
}

/// A client that keeps its connection open between its requests, as the agent on a device does.
#[derive(Debug)]
pub(super) struct Agent {
    client: Client,
    kept: Option<TcpStream>,
}

impl Agent {
    pub(super) fn new(client: Client) -> Self {
        Self { client, kept: None }
    }

    /// Sends the reports of a device and returns its instructions.
    pub(super) async fn poll(&mut self, device: u32, reports: &[Report]) -> Result<Vec<Wanted>, CallError> {
        let body = serde_json::to_vec(&Poll { reports: reports.to_vec() }).expect("the bodies of the API are JSON");
        let path = format!("/v1/devices/{device}/poll");
        let was_open = self.kept.is_some();
        let mut answer = self.client.call(&mut self.kept, "POST", &path, &body).await;
        if was_open && matches!(answer, Err(CallError::Transport(_))) {
            // The connection has ended since the last request.
            answer = self.client.call(&mut self.kept, "POST", &path, &body).await;
        }
        parse(&answer?).map(|answer: Instructions| answer.wanted)
    }
}

fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, CallError> {
    serde_json::from_slice(body).map_err(|e| CallError::Answer(e.to_string()))
}

impl CallError {
    /// Returns whether the request can succeed if it is repeated soon: no answer arrived, or the control plane was not
    /// available.
    pub fn is_temporary(&self) -> bool {
        matches!(self, Self::Transport(_) | Self::Status(503 | 507, _))
    }
}

impl fmt::Display for CallError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Transport(error) => write!(f, "no answer from the control plane: {error}"),
            Self::Status(code, reason) => write!(f, "the control plane answered {code}: {reason}"),
            Self::Answer(flaw) => write!(f, "invalid answer from the control plane: {flaw}"),
        }
    }
}

impl std::error::Error for CallError {}
