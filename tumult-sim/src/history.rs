//! Histories: the operations that clients perform, with their times and outcomes, and checks of their consistency.
//!
//! A [`History`] is declared with [`Sim::history`](crate::Sim::history) and used by any number of processes. At the end
//! of the run it is checked: [`Sim::linearizable`](crate::Sim::linearizable), [`Sim::isolation`](crate::Sim::isolation),
//! [`Sim::satisfies`](crate::Sim::satisfies).
//!
//! ```
//! use tumult_sim::Sim;
//! use tumult_sim::check::models::{Register, RegisterInput::*, RegisterOutput::*};
//!
//! let mut sim = Sim::new(1);
//! let history = sim.history("register");
//! sim.linearizable(&history, Register { initial: 0 });
//! sim.client("client", async move {
//!     history.invoke(Write(7)).ok(Written);
//!     history.invoke(Read).ok(Value(0));
//! });
//! let failure = sim.try_run().unwrap_err().to_string();
//! assert!(failure.contains("register must be linearizable: 2 operations contradict each other"), "{failure}");
//! assert!(failure.contains("client ├ write 7 ┤├ read → 0 ┤ ✗"), "{failure}");
//! ```

pub use tumult_scenario::history::{
    History, Invocation, ListAppend, OfWorkload, Operations, ReadWriteRegister, Recorded, Transactional,
};
