//! Sends a request by HTTP, by TCP, to a ready server or with a command. This code runs in a simulated process, as an unmodified program.

use std::fmt::Display;
use std::io::{self, ErrorKind, Read};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use regex_lite::Regex;
use tumult_executables::{Executable, Invocation};
use tumult_runtime::runtime;
use tumult_sim::Cause;

use super::definition::Request;
use super::placeholders::{Capture, Placeholders};
use super::problem::printable;
use super::quoting::Place;
use super::session::Session;
use super::{http, tcp};
use crate::programs::Needs;

/// Maximum length of an answer, in bytes.
const ANSWER_LEN_MAX: u64 = 64 << 20;
/// Maximum number of characters of an answer that an error quotes.
const QUOTED_LEN_MAX: usize = 200;

/// The reason why a request has failed.
#[derive(Debug)]
pub(super) struct Failed {
    pub(super) reason: Reason,
    pub(super) text: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reason {
    /// The answer lacks `expect`.
    Mismatch,
    /// The answer is wrong, and its request has `never_wrong`.
    Wrong,
    /// The answer has this status of HTTP.
    Status(u16),
    /// The server has answered with its login page.
    Login,
    /// The command has exited with 1 and printed nothing, as `grep` and `test` do.
    False,
    /// A server that works has answered the query with an error.
    Query,
    /// A captured value does not fit into its place in the request.
    Unsendable,
    Other,
}

impl<E: Display> From<E> for Failed {
    fn from(error: E) -> Self {
        Self { reason: Reason::Other, text: error.to_string() }
    }
}

/// The answer to a request, or the value in it.
#[derive(Debug, Default)]
pub(super) struct Answer {
    /// The named groups of `expect`, and then those that the request has been given.
    pub(super) captures: Vec<Capture>,
    pub(super) text: String,
    /// The time for which the client has waited in vain for more of it. That is no part of the latency.
    pub(super) silence: Duration,
    /// Whether it is empty, and nothing but the end of its connection has marked its end.
    pub(super) may_be_cut_off: bool,
}

/// Makes the attempts of the request with this number. Returns the value in the answer, or why the last attempt failed.
pub(super) fn send(
    session: &mut Session,
    request: &Request,
    number: u64,
    captures: &[Capture],
) -> Result<Answer, Failed> {
    session.tab.reset();
    let mut machines = machines(request, number);
    let mut attempts_left = request.attempts();
    loop {
        let deadline = Instant::now() + request.timeout.0;
        let machine = machines.next();
        let mut result = attempt(session, request, Placeholders { machine, number: Some(number), captures }, deadline);
        if let Err(Failed { reason: Reason::Unsendable, text }) = &result {
            // This is a mistake in the file, which must not count as an outage or as lost data.
            runtime::current().fail(Cause::Setup { message: text.clone() }, None);
        }
        attempts_left -= 1;
        if let Some(failed) = result.as_mut().err().filter(|it| request.never_wrong && is_wrong(request, it.reason)) {
            (failed.reason, attempts_left) = (Reason::Wrong, 0);
        }
        if result.is_ok() || attempts_left == 0 {
            let prefix = machine.map_or_default(|machine| format!("{machine}: "));
            return result.map_err(|it| Failed { text: prefix + &it.text, ..it });
        }
        thread::sleep(deadline.saturating_duration_since(Instant::now()));
    }
}

fn is_wrong(request: &Request, reason: Reason) -> bool {
    reason == Reason::Mismatch || matches!(reason, Reason::Status(status) if request.is_wrong_status(status))
}

/// Checks the texts of a request without sending it. Returns the key that names a host, and this host.
///
/// # Errors
/// Returns the key with the mistake, and the reason.
pub(super) fn examine(
    request: &Request,
    values: Placeholders<'_>,
) -> Result<Option<(&'static str, String)>, (&'static str, String)> {
    pattern(request, values).map_err(|failed| ("expect", failed.text))?;
    if request.http.is_some() {
        let host = http::examine(request, values).map_err(|(key, failed)| (key, failed.text))?;
        return Ok(Some(("http", host)));
    }
    let Some(address) = &request.tcp else { return Ok(None) };
    match values.fill(address).rsplit_once(':') {
        Some((host, port)) if port.parse::<u16>().is_ok() => Ok(Some(("tcp", host.to_owned()))),
        _ => Err(("tcp", format!("invalid address `{address}`: expected a machine and a port, such as `db:6379`"))),
    }
}

/// Returns the named groups of a valid request, each with a sample value.
pub(super) fn sample_captures(request: &Request, earlier: &[Capture]) -> Vec<Capture> {
    let pattern =
        pattern(request, Placeholders { machine: Some(""), number: Some(1), captures: earlier }).ok().flatten();
    pattern.iter().flat_map(Regex::capture_names).flatten().map(|name| Capture::new(name, "1")).collect()
}

fn pattern(request: &Request, values: Placeholders<'_>) -> Result<Option<Regex>, Failed> {
    let Some(expect) = &request.expect else { return Ok(None) };
    let invalid = |error| format!("invalid regular expression: {error}; put a backslash before a literal ([{{+*?");
    Ok(Some(Regex::new(&values.encode(expect, Place::Pattern)?).map_err(invalid)?))
}

/// Sends a request once. Returns the whole answer, and whether it has the expected text.
pub(super) fn fetch(
    session: &mut Session,
    request: &Request,
    number: u64,
    captures: &[Capture],
) -> Result<(String, bool), Failed> {
    let values = Placeholders { machine: machines(request, number).next(), number: Some(number), captures };
    let (pattern, deadline) = (pattern(request, values)?, Instant::now() + request.timeout.0);
    let Answer { text, .. } = exchange(session, request, values, pattern.as_ref(), deadline)?;
    let is_expected = pattern.is_none_or(|pattern| pattern.is_match(&text));
    Ok((text, is_expected))
}

/// Returns the machines for the attempts of the request with this number.
fn machines(request: &Request, number: u64) -> impl Iterator<Item = &str> {
    let all = &request.machines.0;
    all.iter().map(String::as_str).cycle().skip((number - 1) as usize % all.len().max(1))
}

/// Returns the whole answer. Over TCP, it ends when it matches the `pattern`.
fn exchange(
    session: &mut Session,
    request: &Request,
    values: Placeholders<'_>,
    pattern: Option<&Regex>,
    deadline: Instant,
) -> Result<Answer, Failed> {
    let whole = |text| Answer { text, ..Answer::default() };
    Ok(match (&request.http, &request.tcp, &request.command) {
        (Some(_), ..) => session.tab.send(request, values, pattern, deadline)?,
        (_, Some(address), _) => {
            let sent = values.data(request.send.as_deref().unwrap_or_default(), None)?;
            tcp::ask(&values.fill(address), &sent, pattern, deadline)?
        }
        (.., Some(command)) => whole(by_command(&values.command(&command.0)?, &request.needs, deadline)?),
        _ => whole(session.ask(request, values)?),
    })
}

fn attempt(
    session: &mut Session,
    request: &Request,
    values: Placeholders<'_>,
    deadline: Instant,
) -> Result<Answer, Failed> {
    let pattern = pattern(request, values)?;
    let Answer { text, silence, may_be_cut_off, .. } = exchange(session, request, values, pattern.as_ref(), deadline)?;
    let reason = if may_be_cut_off { Reason::Other } else { Reason::Mismatch };
    let mismatch = |it: &Regex| Failed { reason, text: format!("no `{it}` in {}", quoted(&text)) };
    let groups = pattern.as_ref().map(|it| it.captures(&text).ok_or_else(|| mismatch(it))).transpose()?;
    let value = groups.as_ref().and_then(|groups| groups.get(1)).map_or(text.trim(), |group| group.as_str());
    let names = pattern.iter().flat_map(Regex::capture_names).flatten();
    let own = names.filter_map(|name| Some(Capture::in_reply(name, &text, groups.as_ref()?.name(name)?.range())));
    Ok(Answer {
        text: value.to_owned(),
        silence,
        may_be_cut_off,
        captures: own.chain(values.captures.iter().cloned()).collect(),
    })
}

/// Returns the end of an answer for an error.
pub(super) fn quoted(answer: &str) -> String {
    let answer = answer.trim();
    let left_out = answer.chars().count().saturating_sub(QUOTED_LEN_MAX);
    let end: String = answer.chars().skip(left_out).collect();
    match left_out {
        _ if answer.is_empty() => "an empty answer".to_owned(),
        0 => format!("`{}`", printable(&end)),
        _ => format!("`…{}`", printable(&end)),
    }
}

pub(super) fn read_all(source: impl Read) -> io::Result<String> {
    let mut bytes = vec![];
    if source.take(ANSWER_LEN_MAX + 1).read_to_end(&mut bytes)? as u64 > ANSWER_LEN_MAX {
        return Err(io::Error::other(format!("the answer exceeds {} MiB; ask for less", ANSWER_LEN_MAX >> 20)));
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Runs a command, and returns its standard output.
fn by_command(words: &[String], needs: &Needs, deadline: Instant) -> Result<String, Failed> {
    let (program, arguments) = words.split_first().expect("a command has a program");
    if !needs.readable.is_empty() {
        let invocation =
            Invocation { program: program.into(), read_only: needs.readable.clone(), ..Invocation::default() };
        Executable::find(invocation)?.mount();
    }
    let mut command = Command::new(program);
    command.envs(needs.path.iter().map(|path| ("PATH", path)));
    command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().map_err(|error| format!("cannot start `{program}`: {error}"))?;
    match wait(&mut child, deadline) {
        Ok((status, output, _)) if status.success() => Ok(output),
        Ok((status, output, errors)) => {
            let said = output + &errors;
            let reason = if status.code() == Some(1) && said.is_empty() { Reason::False } else { Reason::Other };
            Err(Failed { reason, text: format!("{status} with {}", quoted(&said)) })
        }
        Err(error) => {
            // The child may have ended meanwhile.
            let _ = child.kill().and_then(|()| child.wait());
            Err(error.into())
        }
    }
}

/// Returns the status, the standard output and the standard error of a child that ends before `deadline`.
fn wait(child: &mut Child, deadline: Instant) -> io::Result<(ExitStatus, String, String)> {
    let streams = [in_background(child.stdout.take()), in_background(child.stderr.take())];
    let [output, errors] = streams.map(|stream| {
        let read = stream.recv_timeout(deadline.saturating_duration_since(Instant::now()));
        read.unwrap_or_else(|_| Err(ErrorKind::TimedOut.into()))
    });
    let (output, errors) = (output?, errors?);
    // The standard library cannot wait with a time limit. Most children end when they close their streams.
    let mut pause = Duration::from_micros(10);
    loop {
        match child.try_wait()? {
            Some(status) => return Ok((status, output, errors)),
            None if Instant::now() >= deadline => return Err(ErrorKind::TimedOut.into()),
            None => thread::sleep(pause.min(deadline.saturating_duration_since(Instant::now()))),
        }
        pause *= 2;
    }
}

fn in_background(stream: Option<impl Read + Send + 'static>) -> mpsc::Receiver<io::Result<String>> {
    let (sender, receiver) = mpsc::channel();
    let stream = stream.expect("the stream is a pipe");
    thread::spawn(move || sender.send(read_all(stream)));
    receiver
}
