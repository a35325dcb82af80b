//! Starts the processes of tumult-simulator.

use std::io::{self, BufRead as _, BufReader, PipeReader, Write as _};
use std::path::PathBuf;
use std::process::{Child, Command, ExitStatus, Stdio};

use tumult_runner::command::{AWAITS_REQUEST, Ended, REQUEST, Request};
use tumult_runner::search::progress_prefix;

use crate::companion::Simulator;
use crate::error::Error;

/// The executable of the simulator, and the variables that configure its searches.
#[derive(Debug)]
pub(super) struct Launcher<'a> {
    simulator: Simulator,
    variables: &'a [(&'a str, PathBuf)],
}

/// A process of the simulator. After a test with servers, it keeps them for the next one.
#[derive(Debug)]
pub(super) struct Running {
    first: Request,
    child: Child,
    /// Both of its streams.
    output: BufReader<PipeReader>,
}

impl<'a> Launcher<'a> {
    pub(super) fn find(variables: &'a [(&'a str, PathBuf)]) -> Result<Self, Error> {
        Ok(Self { simulator: Simulator::find()?, variables })
    }

    /// Runs a request, shows its output, and returns whether it counts as passed.
    pub(super) fn run(&self, request: &Request, stdout: Stdio) -> Result<bool, Error> {
        let status = self.command(request)?.stdout(stdout).status().map_err(|e| Simulator::not_started(&e))?;
        has_passed(request, code_of(request, status)?, "see the message above")
    }

    /// Runs a request, if possible in the process that was `kept` after the last one. Returns whether it counts as passed,
    /// and its output; `None` if it needs an instrumented build. The lines of its progress go to `show` instead, as they appear.
    pub(super) fn run_quietly(
        &self,
        request: &Request,
        kept: &mut Option<Running>,
        show: &dyn Fn(&str),
    ) -> Result<Option<(bool, String)>, Error> {
        let running = match kept.take().filter(|running| running.first.can_share_servers(request)) {
            Some(running) => running.continue_with(&json(request)?),
            None => Running::start(self.command(request)?, request),
        };
        let failed = |error| Simulator::not_started(&error);
        let mut running = running.map_err(failed)?;
        let (text, announced) = running.read(&progress_prefix(&request.name), show).map_err(failed)?;
        let code = announced.map_or_else(|| code_of(request, running.child.wait().map_err(failed)?), Ok)?;
        *kept = announced.map(|_| running);
        if Ended::of(code) == Some(Ended::NeedsInstrumentation) {
            return Ok(None);
        }
        Ok(Some((has_passed(request, code, text.trim().trim_start_matches("error: "))?, text)))
    }

    pub(super) fn command(&self, request: &Request) -> Result<Command, Error> {
        let mut command = self.simulator.command()?;
        // All users can read the arguments of a process, and the request contains the values of `--env`.
        command.arg("ordinary").env(REQUEST, json(request)?).envs(self.variables.iter().cloned());
        command.stdin(Stdio::null());
        Ok(command)
    }
}

impl Running {
    fn start(mut command: Command, request: &Request) -> io::Result<Self> {
        let (output, input) = io::pipe()?;
        let child = command.stdin(Stdio::piped()).stdout(input.try_clone()?).stderr(input).spawn()?;
        Ok(Self { first: request.clone(), child, output: BufReader::new(output) })
    }

    fn continue_with(mut self, request: &str) -> io::Result<Self> {
        writeln!(self.child.stdin.as_mut().expect("the stream is a pipe"), "{request}").map(|()| self)
    }

    /// Returns the output of one test, and its exit code if the process goes on. Lines with the `prefix` go to `show`.
    fn read(&mut self, prefix: &str, show: &dyn Fn(&str)) -> io::Result<(String, Option<i32>)> {
        let mut text = String::new();
        for line in (&mut self.output).split(b'\n') {
            let line = String::from_utf8_lossy(&line?).into_owned();
            if let Some((rest, code)) = line.split_once(AWAITS_REQUEST) {
                return Ok((text + rest, code.parse().ok()));
            } else if line.starts_with(prefix) {
                show(&line);
            } else {
                text.extend([&line, "\n"]);
            }
        }
        Ok((text, None))
    }
}

/// Closes its input, which ends it.
impl Drop for Running {
    fn drop(&mut self) {
        _ = self.child.wait();
    }
}

fn json(request: &Request) -> Result<String, Error> {
    serde_json::to_string(request).map_err(|e| Error::new(format!("run {}: {e}", request.name)))
}

fn code_of(request: &Request, status: ExitStatus) -> Result<i32, Error> {
    status.code().ok_or_else(|| Error::new(format!("simulate {}: the simulator ended with {status}", request.name)))
}

fn has_passed(request: &Request, code: i32, message: &str) -> Result<bool, Error> {
    match Ended::of(code) {
        Some(Ended::Passed) => Ok(true),
        Some(Ended::Failed) => Ok(false),
        _ => Err(Error::new(format!("simulate {}: {message}", request.name))),
    }
}
