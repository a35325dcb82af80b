//! [`Sim::stub`]: services outside the system under test.

use super::{Process, Sim};
use tumult_runtime::net::{Stub, StubInternals as _};

impl Sim {
    /// Declares a process that replaces a service outside the system under test. `at` is its name and port, such as
    /// `"payments:443"`; the port serves streams and datagrams. See [`Stub`].
    ///
    /// # Panics
    /// Panics if `at` has no port, or if another process has the same name.
    #[track_caller]
    pub fn stub(&mut self, at: &str, stub: Stub) -> Process {
        let parts = at.rsplit_once(':').and_then(|(name, port)| Some((name, port.parse::<u16>().ok()?)));
        let Some((name, port @ 1..)) = parts else {
            panic!("failed to declare the stub `{at}`: it has no port; write `name:port`, such as `payments:443`");
        };
        self.process(name, move || stub.clone().serve(port))
    }
}
