//! Shows the output of a run as it appears.

use crate::search::runner::Runner;
use tumult_scenario::sim::SimConfig;

/// Makes a run, and prints its lines to the same streams of this process.
#[cfg(unix)]
#[expect(clippy::disallowed_methods, reason = "the thread is no part of the run")]
pub(super) fn print_output(runner: &Runner<'_>, mut config: SimConfig) {
    use std::io::{self, BufRead as _, Write as _};
    use std::os::fd::AsRawFd as _;

    let (reader, writer) = io::pipe().expect("a process can open two descriptors");
    config.search.inquiry.echo = Some(format!("/proc/{}/fd/{}", std::process::id(), writer.as_raw_fd()));
    let print = move || {
        for line in io::BufReader::new(reader).split(b'\n').map_while(Result::ok) {
            let Some((stream, bytes)) = line.split_first() else { continue };
            let text = crate::text::visible(&String::from_utf8_lossy(bytes));
            // The verdict does not depend on the output, whose reader may have left.
            _ = if *stream == 1 { writeln!(io::stdout(), "{text}") } else { writeln!(io::stderr(), "{text}") };
        }
    };
    std::thread::scope(|scope| {
        scope.spawn(print);
        runner.run_one(&config, false, crate::search::padding::Padding::NONE);
        drop(writer);
    });
}

/// These systems run no executables.
#[cfg(not(unix))]
pub(super) fn print_output(_: &Runner<'_>, _: SimConfig) {}
