//! The process of the server: accepts connections, passes their requests to `s3s`, and applies faults.

use std::io;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use futures_io::{AsyncRead, AsyncWrite};
use http_body_util::BodyExt as _;
use hyper::body::{Body, Frame, Incoming};
use hyper::header::{CONTENT_LENGTH, CONTENT_RANGE, DATE};
use hyper::http::request::Parts;
use hyper::rt::ReadBufCursor;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use s3s::service::S3Service;
use s3s::{S3Error, S3Result, s3_error};
use tumult_sim::net::{TcpListener, TcpStream, UdpSocket};
use tumult_sim::time::sleep;
use tumult_sim::{fault, process, task};

use crate::faults::{ActiveFaults, S3Fault};
use crate::store::{SharedStore, http_date, now};
use crate::{operations, request};

pub(crate) const PORT: u16 = 9000;

/// The state of one incarnation of the server.
struct Server {
    service: S3Service,
    faults: Rc<ActiveFaults>,
    /// The socket through which the server finds active faults.
    loopback: UdpSocket,
    delay: Duration,
}

/// The process function of the server.
pub(crate) async fn serve(store: SharedStore, faults: Rc<ActiveFaults>, delay: Duration) {
    let listener = retry(|| TcpListener::bind(PORT)).await;
    let loopback = retry(|| async {
        let socket = UdpSocket::bind(("127.0.0.1", PORT)).await?;
        socket.connect(("127.0.0.1", PORT)).await.map(|()| socket)
    });
    let server = Rc::new(Server { service: operations::service(store), faults, loopback: loopback.await, delay });
    loop {
        let (stream, _) = retry(|| listener.accept()).await;
        task::spawn(Rc::clone(&server).serve_connection(stream));
    }
}

/// Repeats `attempt` until it succeeds. Sockets cannot be opened while a fault limits the descriptors.
async fn retry<T, F: Future<Output = io::Result<T>>>(attempt: impl Fn() -> F) -> T {
    loop {
        match attempt().await {
            Ok(value) => return value,
            Err(_) => sleep(Duration::from_millis(100)).await,
        }
    }
}

impl Server {
    async fn serve_connection(self: Rc<Self>, stream: TcpStream) {
        // An error ends only this connection. Faults cause such errors, and the client sees them.
        let _ = stream.set_nodelay(true);
        let _ = http1::Builder::new()
            // A complete request takes effect even if the client has closed its connection.
            .half_close(true)
            // hyper would read the clock of the real machine.
            .auto_date_header(false)
            .serve_connection(Connection(stream), service_fn(|request| self.answer(request)))
            .await;
    }

    /// Returns the answer to a request, or an error that closes the connection.
    async fn answer(&self, request: Request<Incoming>) -> io::Result<Response<AnswerBody>> {
        let (head, body) = request.into_parts();
        let body = body.collect().await.map_err(io::Error::other)?.to_bytes();
        let (method, line) = (head.method.clone(), format!("{} {}", head.method, head.uri));
        fault::point(&format!("{}.{}", process::name(), method.as_str().to_ascii_lowercase())).await;

        let mut before = vec![S3Fault::SlowDown, S3Fault::InternalError, S3Fault::SlowRequest];
        before.extend(can_fail_after_status(&head).then_some(S3Fault::ErrorInBody));
        let result = match self.apply_fault(&line, before).await {
            Some(S3Fault::SlowDown) => Err(s3_error!(SlowDown, "Please reduce your request rate.")),
            Some(S3Fault::InternalError) => Err(internal_error()),
            Some(S3Fault::ErrorInBody) => Err(error_in_body()),
            _ => self.execute(head, body).await,
        };
        // The status does not reveal an error in the body.
        let is_executed = result.is_ok();
        let mut response = buffer(&method, result).await;
        process::note(format!("{line}: {}", response.status()));

        let mut after = vec![S3Fault::SlowAnswer];
        if is_executed && response.status().is_success() {
            after.extend((!response.body().is_empty()).then_some(S3Fault::CutBody));
            after.extend([S3Fault::LostAnswer, S3Fault::ErrorAfterWrite].into_iter().filter(|_| !method.is_safe()));
        }
        match self.apply_fault(&line, after).await {
            Some(S3Fault::CutBody) => return Ok(response.map(|data| AnswerBody::cut(&data))),
            Some(S3Fault::LostAnswer) => return Err(io::ErrorKind::ConnectionAborted.into()),
            Some(S3Fault::ErrorAfterWrite) => response = buffer(&method, Err(internal_error())).await,
            _ => {}
        }
        Ok(response.map(AnswerBody::whole))
    }

    async fn execute(&self, head: Parts, body: Bytes) -> S3Result<Response<s3s::Body>> {
        self.service.call(request::prepare(head, body)?).await.map_err(|_| internal_error())
    }

    /// Returns the active fault among `candidates`, after its delay if it has one.
    async fn apply_fault(&self, request_line: &str, candidates: Vec<S3Fault>) -> Option<S3Fault> {
        let fault = self.faults.find(&self.loopback, candidates)?;
        process::note(format!("{request_line}: fault {fault}"));
        if matches!(fault, S3Fault::SlowRequest | S3Fault::SlowAnswer) {
            sleep(self.delay).await;
        }
        Some(fault)
    }
}

fn internal_error() -> S3Error {
    s3_error!(InternalError, "We encountered an internal error. Please try again.")
}

/// Returns whether the request is a completion or a copy, whose status S3 sends before it has done the work.
fn can_fail_after_status(head: &Parts) -> bool {
    let is_copy = head.method == Method::PUT && head.headers.contains_key("x-amz-copy-source");
    is_copy || request::is_completion(&head.method, &head.uri)
}

fn error_in_body() -> S3Error {
    let mut error = internal_error();
    error.set_status_code(StatusCode::OK);
    error
}

/// Converts the result of an operation to a response with a known length and a date.
async fn buffer(method: &Method, result: S3Result<Response<s3s::Body>>) -> Response<Bytes> {
    let response = result.or_else(S3Error::to_http_response).expect("an error can be written as XML");
    let (mut head, body) = response.into_parts();
    head.headers.insert(DATE, http_date(now()));
    if head.status == StatusCode::OK && head.headers.contains_key(CONTENT_RANGE) {
        head.status = StatusCode::PARTIAL_CONTENT;
    }
    if method == Method::HEAD || matches!(head.status, StatusCode::NO_CONTENT | StatusCode::NOT_MODIFIED) {
        return Response::from_parts(head, Bytes::new());
    }
    let data = body.collect().await.expect("the body is in memory").to_bytes();
    head.headers.insert(CONTENT_LENGTH, data.len().into());
    Response::from_parts(head, data)
}

/// The body of an answer, which may end with an error.
struct AnswerBody {
    data: Bytes,
    end: End,
}

enum End {
    Complete,
    /// hyper discards unsent data at an error, so the body is pending once before it fails.
    FlushThenFail,
    Fail,
}

impl AnswerBody {
    fn whole(data: Bytes) -> Self {
        Self { data, end: End::Complete }
    }

    fn cut(data: &Bytes) -> Self {
        Self { data: data.slice(..data.len() / 2), end: End::FlushThenFail }
    }
}

impl Body for AnswerBody {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        if !self.data.is_empty() {
            return Poll::Ready(Some(Ok(Frame::data(std::mem::take(&mut self.data)))));
        }
        match self.end {
            End::Complete => Poll::Ready(None),
            End::FlushThenFail => {
                self.end = End::Fail;
                cx.waker().wake_by_ref();
                Poll::Pending
            }
            End::Fail => Poll::Ready(Some(Err(io::ErrorKind::ConnectionAborted.into()))),
        }
    }

    fn is_end_stream(&self) -> bool {
        self.data.is_empty() && matches!(self.end, End::Complete)
    }
}

/// A simulated stream with the I/O traits of hyper.
struct Connection(TcpStream);

impl hyper::rt::Read for Connection {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, mut into: ReadBufCursor<'_>) -> Poll<io::Result<()>> {
        let mut buffer = [0; 8192];
        let room = into.remaining().min(buffer.len());
        let count = ready!(Pin::new(&mut self.0).poll_read(cx, &mut buffer[..room]))?;
        into.put_slice(&buffer[..count]);
        Poll::Ready(Ok(()))
    }
}

impl hyper::rt::Write for Connection {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, data: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(cx, data)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_close(cx)
    }
}
