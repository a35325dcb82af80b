//! [`Stub`]: a simulated external service, declared in one line.
//!
//! A stub runs in an ordinary process, so faults and link settings apply to it.

use std::cell::RefCell;
use std::fmt;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use super::{TcpListener, TcpStream, UdpSocket};
use crate::current_process::{random_below, random_bool, random_bytes};
use crate::task::spawn;
use crate::time::sleep;
use tumult_base::{OrPanic as _, Probability};

/// Maximum length of the unread data of a connection, in bytes; a client that sends more is disconnected.
const REQUEST_MAX: usize = 1 << 20;

/// The reaction of a [`Stub`] to one request.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Answer {
    /// Sends these bytes.
    Bytes(Vec<u8>),
    /// Waits for the duration, then replies.
    After(Duration, Box<Self>),
    /// Sends this number of random bytes.
    Garbage(usize),
    /// Sends nothing.
    Silence,
    /// Closes the connection gracefully; for a datagram, sends nothing.
    Close,
    /// Resets the connection; for a datagram, sends nothing.
    Reset,
}

impl Answer {
    /// Delays this reply by `wait`.
    pub fn after(self, wait: Duration) -> Self {
        Self::After(wait, Box::new(self))
    }
}

impl From<&[u8]> for Answer {
    fn from(bytes: &[u8]) -> Self {
        Self::Bytes(bytes.to_vec())
    }
}

impl<const N: usize> From<&[u8; N]> for Answer {
    fn from(bytes: &[u8; N]) -> Self {
        Self::Bytes(bytes.to_vec())
    }
}

impl From<&str> for Answer {
    fn from(text: &str) -> Self {
        Self::Bytes(text.into())
    }
}

impl From<Vec<u8>> for Answer {
    fn from(bytes: Vec<u8>) -> Self {
        Self::Bytes(bytes)
    }
}

/// The format that delimits requests and answers in a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Framing {
    /// By the end of the line.
    Lines,
    /// By a length before the data, in four bytes, big-endian.
    Lengths,
}

type Decide = Rc<RefCell<dyn FnMut(&[u8]) -> Answer>>;

/// A service with configured replies: a fixed one, a script, a closure, or random faults.
///
/// Each datagram is one request. In a stream, each line is a request and each reply is sent as a line;
/// [`length_delimited`](Self::length_delimited) changes that. A script continues when the stub's process restarts.
///
/// ```
/// use std::time::Duration;
/// use tumult_sim::{Sim, net::{Answer, Stub, TcpStream}};
///
/// let mut sim = Sim::new(1);
/// sim.stub("payments:443", Stub::fixed(b"ok"));
/// sim.stub("stock:80", Stub::scripted([Answer::from("3"), Answer::from("2").after(Duration::from_secs(1)), Answer::Reset]));
/// sim.stub("mail:25", Stub::faulty(0.2, Stub::answering(|request| Answer::from([b"250 ", request].concat()))));
/// let shop = sim.client("shop", || async {
///     # tumult_sim::time::sleep(Duration::from_millis(1)).await;
///     let mut payments = TcpStream::connect("payments:443").await?;
///     payments.write_all(b"pay 7\n").await?;
///     let mut said = [0; 3];
///     payments.read_exact(&mut said).await?;
///     assert_eq!(&said, b"ok\n");
///     Ok::<_, std::io::Error>(())
/// });
/// sim.run();
/// ```
#[derive(Clone)]
pub struct Stub {
    decide: Decide,
    framing: Framing,
}

impl Stub {
    /// Creates a stub that replies to each request with the result of `answer`.
    pub fn answering<A: Into<Answer>>(mut answer: impl FnMut(&[u8]) -> A + 'static) -> Self {
        let decide = move |request: &[u8]| answer(request).into();
        Self { decide: Rc::new(RefCell::new(decide)), framing: Framing::Lines }
    }

    /// Creates a stub that always gives the same reply.
    pub fn fixed(answer: impl Into<Answer>) -> Self {
        let answer = answer.into();
        Self::answering(move |_| answer.clone())
    }

    /// Creates a stub that gives the replies one after the other, across all clients, and then repeats the last one.
    ///
    /// # Panics
    /// Panics if `answers` is empty.
    #[track_caller]
    pub fn scripted<A: Into<Answer>>(answers: impl IntoIterator<Item = A>) -> Self {
        let answers: Vec<Answer> = answers.into_iter().map(Into::into).collect();
        assert!(!answers.is_empty(), "failed to create a stub: the script is empty; pass at least one reply");
        let mut next = 0;
        Self::answering(move |_| {
            let answer = answers[next].clone();
            next = (next + 1).min(answers.len() - 1);
            answer
        })
    }

    /// Wraps `stub` so that each request fails with probability `p`: the reply is late, garbage or missing, or the
    /// connection is closed or reset. The choice uses the random numbers of the stub's process.
    ///
    /// # Panics
    /// Panics if the probability is not within 0..=1.
    #[track_caller]
    pub fn faulty(p: impl TryInto<Probability, Error: fmt::Display>, stub: Self) -> Self {
        let (p, Self { decide: inner, framing }) = (p.try_into().or_panic(), stub);
        let decide = move |request: &[u8]| {
            let sound = |request| (inner.borrow_mut())(request);
            if !p.possible() || !random_bool(p.get()) {
                return sound(request);
            }
            match random_below(5) {
                0 => sound(request).after(Duration::from_millis(random_below(10_000))),
                1 => Answer::Garbage(1 + random_below(64) as usize),
                2 => Answer::Silence,
                3 => Answer::Close,
                _ => Answer::Reset,
            }
        };
        Self { decide: Rc::new(RefCell::new(decide)), framing }
    }

    /// Delimits requests and replies in streams with a four-byte, big-endian length prefix.
    pub fn length_delimited(self) -> Self {
        Self { framing: Framing::Lengths, ..self }
    }

    fn decide(&self, request: &[u8]) -> Answer {
        (self.decide.borrow_mut())(request)
    }

    /// Answers the requests of one connection in order, until it ends.
    async fn serve_connection(self, mut stream: TcpStream) {
        let (mut unread, mut buffer) = (vec![], [0; 4096]);
        loop {
            while let Some(request) = self.framing.take(&mut unread) {
                if !self.decide(&request).stream(&mut stream, self.framing).await {
                    return;
                }
            }
            match stream.read(&mut buffer).await {
                Ok(n @ 1..) if unread.len() + n <= REQUEST_MAX => unread.extend_from_slice(&buffer[..n]),
                _ => return,
            }
        }
    }
}

/// The parts of [`Stub`] that only tumult's own crates use.
#[doc(hidden)]
pub trait StubInternals: Sized {
    /// Runs the stub's process.
    fn serve(self, port: u16) -> impl Future<Output = io::Result<()>>;
}

impl StubInternals for Stub {
    async fn serve(self, port: u16) -> io::Result<()> {
        let socket = Rc::new(UdpSocket::bind(port).await?);
        let listener = TcpListener::bind(port).await?;
        let datagrams = self.clone();
        spawn(async move {
            while let Ok((request, from)) = socket.recv_datagram().await {
                let (answer, socket) = (datagrams.decide(&request), Rc::clone(&socket));
                spawn(async move {
                    if let Some(bytes) = answer.datagram().await {
                        let _ = socket.try_send_to(&bytes, from);
                    }
                });
            }
        });
        loop {
            // An error affects one connection only, or the process is at its descriptor limit for the moment.
            match listener.accept().await {
                Ok((stream, _)) => drop(spawn(self.clone().serve_connection(stream))),
                Err(_) => sleep(Duration::from_millis(10)).await,
            }
        }
    }
}

impl fmt::Debug for Stub {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Stub").field("framing", &self.framing).finish_non_exhaustive()
    }
}

impl Answer {
    /// Waits for the delays of the answer and returns the answer without them.
    async fn after_delays(mut self) -> Self {
        while let Self::After(wait, answer) = self {
            sleep(wait).await;
            self = *answer;
        }
        self
    }

    /// Returns the bytes to send in reply to a datagram, if any.
    async fn datagram(self) -> Option<Vec<u8>> {
        match self.after_delays().await {
            Self::Bytes(bytes) => Some(bytes),
            Self::Garbage(len) => Some(garbage(len)),
            _ => None,
        }
    }

    /// Applies the answer to a stream. Returns false when the stream has ended.
    async fn stream(self, stream: &mut TcpStream, framing: Framing) -> bool {
        match self.after_delays().await {
            Self::Bytes(bytes) => stream.write_all(&framing.wrap(&bytes)).await.is_ok(),
            // Garbage is not framed, as a valid length would make it well-formed.
            Self::Garbage(len) => stream.write_all(&garbage(len)).await.is_ok(),
            Self::Reset => {
                // The reset happens when the stream is dropped.
                let _ = stream.set_linger(Some(Duration::ZERO));
                false
            }
            Self::Close => false,
            Self::Silence | Self::After(..) => true,
        }
    }
}

fn garbage(len: usize) -> Vec<u8> {
    let mut bytes = vec![0; len];
    random_bytes(&mut bytes);
    bytes
}

impl Framing {
    /// Removes the first complete request from the unread data.
    fn take(self, unread: &mut Vec<u8>) -> Option<Vec<u8>> {
        let (skip, len, end) = match self {
            Self::Lines => {
                let at = unread.iter().position(|b| *b == b'\n')?;
                (0, at - usize::from(at > 0 && unread[at - 1] == b'\r'), at + 1)
            }
            Self::Lengths => {
                let len = u32::from_be_bytes(unread.get(..4)?.try_into().ok()?) as usize;
                (4, len, 4 + len)
            }
        };
        let request = unread.get(..end)?[skip..skip + len].to_vec();
        unread.drain(..end);
        Some(request)
    }

    fn wrap(self, answer: &[u8]) -> Vec<u8> {
        match self {
            Self::Lines => [answer, b"\n"].concat(),
            Self::Lengths => [&(answer.len() as u32).to_be_bytes(), answer].concat(),
        }
    }
}
