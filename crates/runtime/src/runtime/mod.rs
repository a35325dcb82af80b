//! Access to the current run, through a thread-local.
//!
//! User code (polls, destructors of payloads and tasks, rules, invariants, process functions, `Debug` implementations,
//! subscribers) runs only while the kernel is not borrowed.

mod answers;
mod awaited;
#[cfg(answers_libc)]
pub mod busy_thread;
mod edges;
mod entered;
mod event_text;
pub mod executables;
mod failure;
mod frame;
mod function_names;
mod futures;
pub mod harness;
pub mod hook;
pub mod incidents;
mod intern;
pub mod isolation;
mod locate;
mod log;
mod numbers;
mod output;
mod own_thread;
mod panics;
pub mod plain_checks;
pub mod plain_test;
pub mod requests;
mod rules;
mod run;
pub mod snapshots;
mod spans;
mod stack_frames;
pub mod steps;
mod stop;
pub mod suspensions;
mod taint;
pub mod tracebacks;
mod waits;
mod waker;

pub use answers::{ANSWERS, read_clock};
pub use edges::{Edge, Edges};
pub use entered::{Guard, adopt, current, try_current, with};
pub use failure::{Cause, Failure, FailureInternals, Stuck, unsupported};
pub use frame::{Origin, StackFrame};
pub use function_names::normal_form;
pub(crate) use futures::catch;
pub use intern::{Interner, intern_str};
pub use locate::{CodeLine, Locator, is_own_client, within_packages};
pub use log::LentListener;
pub use panics::{Caught, message as panic_message, repeat as repeat_panic, take as take_panic};
pub(crate) use rules::apply_rules;
pub use run::{
    BoxFuture, ExecutorHooks, Factory, NumberedRule, Rule, Run, Successes, UnmodifiedPrograms, Unpreempted, UrgentStep,
};
pub use stack_frames::stack_frames;
pub use stop::Moment;
pub use waits::{HELD_BY, MAIN_THREAD, STUCK_TASK, TaskRow, ThreadRow, describe_waits};
pub use waker::{stored, waiter};

/// Prepares std and `tracing` in another image of the program, where their statics are as at program start: panics and
/// events are those of the run.
pub fn begin_image(listener: LentListener) {
    hook::install();
    listener.install_in_image();
}
