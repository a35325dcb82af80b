//! The worker process as seen by the process that started it.

use std::fs::File;
use std::io::{self, BufReader, Write as _};
use std::os::fd::OwnedFd;
use std::os::unix::fs::FileExt as _;
use std::os::unix::net::UnixStream;
use std::os::unix::process::ExitStatusExt as _;
use std::process::{Child, Command, ExitStatus};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use super::wire::RunRequest;
use super::{SearchPosition, event_ring, link, wire};
use crate::search::environment::CHILD;
use crate::search::session::wall_clock;
use tumult_base::Time;
use tumult_interpose::fork::{self, Ending};
use tumult_kernel::trace::TraceHash;
use tumult_runtime::runtime::{Cause, Failure};
use tumult_scenario::linux;
use tumult_scenario::sim::RunOutcome;

/// Time limit for starting a large binary under load.
pub(in crate::search) const START_LIMIT: Duration = Duration::from_secs(60);
/// Time limit for a worker to exit after its socket is closed.
const EXIT_LIMIT: Duration = Duration::from_secs(2);
/// The failure with which a run asks to be repeated in a new process, because it has filled the cache of prepared disks.
pub(super) const REPEAT: &str = "failed to reuse a prepared disk: its inputs differ each time that the test declares it; \
                                 pass the same arguments and files to `prepare` in each run of a seed";
/// Maximum number of these repetitions of one run. Each follows the preparation of one disk.
const REPETITIONS_MAX: usize = 32;

/// Maximum number of lines of the test function's own output that a report shows.
const PRINTED_LINES_MAX: usize = 200;

/// The variable that tells insta which processes belong to one run of the tests. `cargo insta review` offers only the inline
/// snapshots of the last run.
const INSTA_RUN: &str = "NEXTEST_RUN_ID";
static INSTA_RUN_ID: LazyLock<String> =
    LazyLock::new(|| std::env::var(INSTA_RUN).unwrap_or_else(|_| format!("{:020}", wall_clock())));

/// A process that makes runs on request.
#[derive(Debug)]
pub(in crate::search) struct Worker {
    process: Child,
    link: UnixStream,
    answers: BufReader<link::Incoming>,
    /// The output of the process; an unlinked temporary file.
    output: File,
}

impl Worker {
    /// Starts a worker for the search at `place`. If it `forks`, it gets the same addresses as all other forking
    /// workers, where the system allows that.
    ///
    /// # Errors
    /// Returns why the worker could not be started, as the end of a sentence.
    pub(in crate::search) fn start(position: &SearchPosition, forks: bool) -> Result<Self, String> {
        let arguments = position.arguments()?;
        let assignment = position.assignment().ok_or("the search cannot be located in its program")?;
        let exe = std::env::current_exe().map_err(|e| format!("the path of the test binary is unknown: {e}"))?;
        let output = output().map_err(|e| format!("{}: {e}", std::env::temp_dir().display()))?;
        let (link, theirs) = UnixStream::pair().map_err(|e| e.to_string())?;
        let outputs = output.try_clone().and_then(|out| Ok((out, output.try_clone()?))).map_err(|e| e.to_string())?;
        let mut command = Command::new(&exe);
        // The test harness reads the terminfo description of the terminal; its size would shift all later heap
        // addresses.
        command.args(arguments).env(CHILD, parent_marker(std::process::id())).env("TERM", "dumb");
        command.env(INSTA_RUN, &*INSTA_RUN_ID);
        command.stdin(OwnedFd::from(theirs)).stdout(outputs.0).stderr(outputs.1);
        if forks {
            // Nobody would see the worker's own notes on missing features. Its runs report an error.
            let _ = linux::check();
            fork::fix_addresses(&mut command);
        }
        let process = command.spawn().map_err(|e| format!("{}: {e}", exe.display()))?;
        drop(command);
        let answers = BufReader::new(link::Incoming(link.try_clone().map_err(|e| e.to_string())?));
        let mut worker = Self { process, link, answers, output };
        let fixed = worker.begin(&assignment, forks).map_err(|e| worker.describe_failure(&e, "before the search"))?;
        if forks && !fixed {
            warn_of_addresses();
        }
        Ok(worker)
    }

    fn begin(&mut self, assignment: &super::Assignment, forks: bool) -> io::Result<bool> {
        self.link.set_read_timeout(Some(START_LIMIT))?;
        link::send(&mut self.link, assignment)?;
        // The length of the message is fixed, so that the heap of the worker does not depend on the number.
        let code = linux::code_descriptor(forks);
        link::send(&mut self.link, &code.map(|(descriptor, has_accessors)| (descriptor.to_le_bytes(), has_accessors)))?;
        link::receive(&mut self.answers)?.ok_or_else(|| io::ErrorKind::UnexpectedEof.into())
    }

    /// Makes the worker run `request`, each time within the current `patience`. A run that crashed is repeated and
    /// recorded, so that the time of the crash and the last events are known.
    ///
    /// # Errors
    /// Returns how the worker failed, as the end of a sentence. The worker cannot be used afterwards.
    pub(in crate::search) fn ask(
        &mut self,
        request: &RunRequest,
        patience: &dyn Fn() -> Duration,
    ) -> Result<RunOutcome, String> {
        let mut once = |request| {
            self.exchange(request, patience())
                .map_err(|e| self.describe_failure(&e, &format!("at seed {}", request.seed_of_run())))
        };
        let mut outcome = once(request)?;
        for _ in 0..REPETITIONS_MAX {
            match outcome.failure.as_ref().map(|failure| &failure.cause) {
                Some(Cause::Setup { message }) if message == REPEAT => outcome = once(request)?,
                _ => break,
            }
        }
        let Some(failure) = crash(&outcome).filter(|_| !request.record) else { return Ok(outcome) };
        let again = once(&request.recorded())?;
        // A run that ends differently the second time is nondeterministic, which the determinism check reports.
        let same = crash(&again).is_some_and(|f| f.signature() == failure.signature());
        Ok(if same { RunOutcome { recording: None, ..again } } else { outcome })
    }

    fn exchange(&mut self, request: &RunRequest, patience: Duration) -> io::Result<RunOutcome> {
        self.link.set_read_timeout(Some(patience))?;
        let mut bytes = vec![];
        link::send(&mut bytes, &request.head())?;
        link::send(&mut bytes, request)?;
        self.link.write_all(&bytes)?;
        let (mut answer, mut piece) = (vec![], vec![]);
        loop {
            self.receive(&mut piece)?;
            if piece.is_empty() {
                break;
            }
            answer.extend_from_slice(&piece);
        }
        let ending: (u8, i32) = link::receive(&mut self.answers)?.ok_or(io::ErrorKind::UnexpectedEof)?;
        self.receive(&mut piece)?;
        let said = String::from_utf8_lossy(&piece).into_owned();
        self.receive(&mut piece)?;
        match decode(ending) {
            Ending::Exited(0) if !answer.is_empty() => {
                let mut outcome = wire::read(&answer)?.ok_or(io::ErrorKind::UnexpectedEof)?;
                if request.record && matches!(outcome.failure, Some(Failure { cause: Cause::Panic { .. }, .. })) {
                    outcome.executables.output.extend(printed_lines(&said));
                }
                Ok(outcome)
            }
            Ending::ForkFailed(error) => Err(io::Error::from_raw_os_error(error)),
            other => Ok(cut_short(request, other, said, &piece)),
        }
    }

    fn receive(&mut self, piece: &mut Vec<u8>) -> io::Result<()> {
        if link::read(&mut self.answers, piece)? { Ok(()) } else { Err(io::ErrorKind::UnexpectedEof.into()) }
    }

    /// Describes what happened to a worker that does not answer.
    fn describe_failure(&mut self, error: &io::Error, when: &str) -> String {
        let how = match error.kind() {
            io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut => "did not answer in time".to_owned(),
            io::ErrorKind::UnexpectedEof | io::ErrorKind::BrokenPipe | io::ErrorKind::ConnectionReset => {
                self.wait().map_or_else(|| "closed the connection".to_owned(), exit_text)
            }
            _ => format!("failed: {error}"),
        };
        format!("the worker {how} {when}; its last output: {}", tail(&self.last_output()))
    }

    fn last_output(&self) -> String {
        let len = self.output.metadata().map_or(0, |m| m.len());
        let from = len.saturating_sub(16 << 10);
        let mut bytes = vec![0; (len - from) as usize];
        let read = self.output.read_exact_at(&mut bytes, from);
        if read.is_ok() { String::from_utf8_lossy(&bytes).into_owned() } else { String::new() }
    }

    /// Returns the exit status, if the process exits within `EXIT_LIMIT`.
    fn wait(&mut self) -> Option<ExitStatus> {
        let begun = Instant::now();
        while begun.elapsed() < EXIT_LIMIT {
            match self.process.try_wait() {
                Ok(Some(status)) => return Some(status),
                Ok(None) => std::thread::sleep(Duration::from_millis(1)),
                Err(_) => return None,
            }
        }
        None
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        // The worker exits when its socket is closed.
        let _ = self.link.shutdown(std::net::Shutdown::Both);
        if self.wait().is_none() {
            // The process is our own child. It may have exited in the meantime, so errors are ignored.
            let _ = self.process.kill();
            let _ = self.process.wait();
        }
    }
}

/// Returns the value of [`CHILD`] that marks a direct child of this process as a worker, but not that child's own
/// children. The length is constant, because the size of the environment shifts the stack.
pub(super) fn parent_marker(id: u32) -> String {
    format!("{id:010}")
}

/// Creates a temporary file that is deleted when its last descriptor is closed.
fn output() -> io::Result<File> {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    let name = format!("tumult-worker-{}-{}", std::process::id(), NEXT.fetch_add(1, Ordering::Relaxed));
    let path = std::env::temp_dir().join(name);
    // Two descriptors write to the file. Append mode prevents one from overwriting the output of the other.
    let file = File::options().read(true).append(true).create_new(true).open(&path)?;
    std::fs::remove_file(&path)?;
    Ok(file)
}

fn warn_of_addresses() {
    static WARNED: AtomicBool = AtomicBool::new(false);
    if !WARNED.swap(true, Ordering::Relaxed) {
        eprintln!(
            "note: this system does not allow fixed addresses for processes (it rejected the personality \
             ADDR_NO_RANDOMIZE, as some containers do): a program whose behaviour depends on an address is not \
             reproducible, and the determinism check reports it; threads switch at atomic operations only after \
             `sim.preempt_at_atomics(true)`"
        );
    }
}

/// Returns the outcome of a run whose process ended early.
fn cut_short(request: &RunRequest, ending: Ending, said: String, memory: &[u8]) -> RunOutcome {
    let known = event_ring::read(memory);
    let (cause, at) = match ending {
        // The real-time limit ended the run, so the event at which it stopped differs each time.
        Ending::Hung(seconds) => (Cause::Hung { patience: Duration::from_secs(seconds), said }, Time::ZERO),
        Ending::Killed(signal) => (Cause::Crashed { how: killed_text(signal), said }, known.at),
        Ending::Exited(code) => {
            (Cause::Crashed { how: format!("exited with code {code} before the end of the run"), said }, known.at)
        }
        Ending::ForkFailed(_) | Ending::Abandoned => (Cause::Crashed { how: "was not started".into(), said }, known.at),
    };
    let hung = matches!(cause, Cause::Hung { .. });
    RunOutcome {
        trace: if hung { TraceHash::default() } else { known.trace },
        killed_by: if let Ending::Killed(signal) = ending { Some(signal) } else { None },
        ended_at: known.at,
        process_names: known.names,
        recording: request.record.then_some(known.recording),
        ..RunOutcome::failed(request.seed_of_run(), cause, at)
    }
}

/// Returns the last lines that a run has printed outside the simulation, such as the diff of a snapshot.
fn printed_lines(output: &str) -> Vec<String> {
    let lines: Vec<&str> = output.trim_end().lines().collect();
    let omitted = lines.len().saturating_sub(PRINTED_LINES_MAX);
    let note = (omitted > 0).then(|| format!("({omitted} earlier lines are not shown)"));
    note.into_iter().chain(lines[omitted..].iter().map(|line| (*line).to_owned())).collect()
}

/// Returns the failure if the run crashed.
fn crash(outcome: &RunOutcome) -> Option<&Failure> {
    outcome.failure.as_ref().filter(|failure| matches!(failure.cause, Cause::Crashed { .. }))
}

/// Encodes an ending as two numbers.
pub(super) fn encode(ending: Ending) -> (u8, i32) {
    match ending {
        Ending::Exited(code) => (0, code),
        Ending::Killed(signal) => (1, signal),
        Ending::Hung(seconds) => (2, seconds as i32),
        Ending::ForkFailed(error) => (3, error),
        Ending::Abandoned => (4, 0),
    }
}

fn decode((how, code): (u8, i32)) -> Ending {
    match how {
        0 => Ending::Exited(code),
        1 => Ending::Killed(code),
        2 => Ending::Hung(code as u64),
        3 => Ending::ForkFailed(code),
        _ => Ending::Abandoned,
    }
}

fn killed_text(signal: i32) -> String {
    format!("was killed by signal {signal}{}", signal_name(signal))
}

fn signal_name(signal: i32) -> &'static str {
    match signal {
        4 => " (illegal instruction)",
        5 => " (trap)",
        6 => " (abort)",
        7 => " (bus error)",
        8 => " (arithmetic error)",
        9 => " (killed, possibly out of memory)",
        11 => " (segmentation fault)",
        15 => " (terminated)",
        _ => "",
    }
}

fn exit_text(status: ExitStatus) -> String {
    if let Some(signal) = status.signal() {
        return format!("crashed with signal {signal}{}", signal_name(signal));
    }
    match status.code() {
        Some(0) => "exited without running the test, as programs without the standard harness do,".into(),
        code => format!("exited with code {}", code.unwrap_or(-1)),
    }
}

/// Returns the last lines of a process's output.
fn tail(text: &str) -> String {
    let lines: Vec<&str> = text.lines().filter(|l| !l.trim().is_empty()).collect();
    let last = &lines[lines.len().saturating_sub(6)..];
    if last.is_empty() { "nothing".into() } else { format!("\n    {}", last.join("\n    ")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn endings_round_trip_through_their_encoding() {
        for ending in [
            Ending::Exited(3),
            Ending::Killed(11),
            Ending::Hung(120),
            Ending::ForkFailed(12),
            Ending::Abandoned,
            Ending::Exited(0),
        ] {
            assert_eq!(decode(encode(ending)), ending);
        }
    }

    #[test]
    fn crash_description_names_the_signal() {
        assert_eq!(killed_text(11), "was killed by signal 11 (segmentation fault)");
        assert_eq!(killed_text(63), "was killed by signal 63");
    }
}
