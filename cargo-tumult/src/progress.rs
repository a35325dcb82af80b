//! Progress display: a progress bar in a terminal, otherwise the output of `cargo test`.

use std::io::IsTerminal as _;
use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};

use crate::lines::Event;
use crate::output::pass_on;

const BUILDING: &str = "{spinner} {wide_msg} {elapsed}";
const TESTING: &str = "{spinner} [{bar:30}] {pos}/{len} {wide_msg} {elapsed}";

/// Displays events on standard error, so that standard output contains only the table.
#[derive(Debug)]
pub(crate) struct Progress {
    /// The progress bar; `None` if standard error is not a terminal.
    bar: Option<ProgressBar>,
    /// The test binary that is running.
    target: String,
    crates: u64,
}

impl Progress {
    /// Creates the display, with a progress bar if standard error is a terminal.
    pub(crate) fn start() -> Self {
        let bar = std::io::stderr().is_terminal().then(|| {
            let bar = ProgressBar::no_length().with_style(style(BUILDING)).with_message("building");
            bar.enable_steady_tick(Duration::from_millis(100));
            bar
        });
        Self { bar, target: String::new(), crates: 0 }
    }

    /// Returns whether cargo's output should be coloured.
    pub(crate) fn has_colours(&self) -> bool {
        self.bar.is_some() && console::colors_enabled_stderr()
    }

    /// Displays an event, or the line itself.
    pub(crate) fn show(&mut self, event: Event, line: &str) {
        if event == Event::Message {
            return;
        }
        let Some(bar) = &self.bar else { return pass_on(line) };
        match event {
            Event::Step(step) => {
                if let Some(name) = step.strip_prefix("Compiling ") {
                    self.crates += 1;
                    let name = name.split(" (").next().unwrap_or(name);
                    bar.set_message(format!("building {name} ({} so far)", self.crates));
                } else {
                    bar.set_message(step);
                }
            }
            Event::Target(target) => {
                bar.set_message(target.clone());
                self.target = target;
            }
            Event::Begin(tests) => {
                if bar.length().is_none() {
                    bar.set_style(style(TESTING));
                }
                bar.set_length(bar.length().unwrap_or(0) + tests);
            }
            Event::Done(test) => {
                bar.inc(1);
                bar.set_message(format!("{}: {test}", self.target));
            }
            Event::Show => bar.suspend(|| pass_on(line)),
            Event::Quiet | Event::Message => {}
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}

/// Returns a bar for this number of tests.
pub(crate) fn of_tests(tests: u64) -> ProgressBar {
    let bar = ProgressBar::new(tests).with_style(style(&format!("{TESTING}, about {{eta}} left")));
    bar.enable_steady_tick(Duration::from_millis(100));
    bar
}

fn style(template: &str) -> ProgressStyle {
    ProgressStyle::with_template(template).expect("the templates are constants").progress_chars("=> ")
}
