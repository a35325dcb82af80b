//! Renders a run for people and other tools, as pure functions of its recording and its outcome.

mod capture;
mod event;
mod how;
mod packet;
mod page;
mod perfetto;
mod race;
pub mod sections;
mod shiviz;
pub mod story;
mod suspects;
#[cfg(test)]
mod tests;
mod text;
pub(crate) mod threads;
mod traffic;
mod words;

pub(crate) use event::{EventView, RunView};
#[cfg(feature = "command")]
pub(crate) use how::FileChange;
pub(crate) use how::How;
pub(crate) use page::{PageData, RunData, page};
pub(crate) use suspects::{Suspect, Suspects};
pub(crate) use text::{Details, FailureText};
pub(crate) use traffic::Traffic;
pub(crate) use words::hex;
