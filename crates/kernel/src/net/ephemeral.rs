//! Allocation of ephemeral ports, for sockets that do not request a specific port.

/// The first and the last ephemeral port, as on Linux.
const FIRST: u16 = 32_768;
const LAST: u16 = 60_999;

/// The ephemeral ports of one machine. They are assigned in order and not at random, so an additional socket does not
/// change any random draws.
#[derive(Debug, Default)]
pub(super) struct Ephemeral(u16);

impl Ephemeral {
    /// Returns the next free port, or `None` if all are taken.
    pub(super) fn next(&mut self, is_taken: impl Fn(u16) -> bool) -> Option<u16> {
        let port = (FIRST + self.0..=LAST).chain(FIRST..FIRST + self.0).find(|port| !is_taken(*port))?;
        self.0 = (port - FIRST + 1) % (LAST - FIRST + 1);
        Some(port)
    }
}
