//! Forwards a recording while the run is in progress, in case the run never ends.

use std::fmt::Debug;

use super::Record;
use tumult_base::Site;

/// Receives everything that is recorded.
pub trait Echo: Debug + Send {
    /// A process was declared. Processes are numbered from 0 in the order of these calls.
    fn process(&mut self, name: &str);
    /// An event occurred.
    fn event(&mut self, record: Record<'_>);
    /// The last event spawned this task.
    fn spawned(&mut self, task: u32, name: &str, site: Option<Site>);
}
