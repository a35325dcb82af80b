//! A benchmark of schedulers: small programs and services with a race, each with a repaired twin. `README.md` has the method and the
//! figures.

mod screen;
pub mod service;

pub use screen::shows_racing_lines;

use std::time::Duration;

use tumult_sim::process::program;
use tumult_sim::search::{Check, Found, Isolation, Search};

/// The name of a program, and its main function, whose argument selects the repaired twin.
pub type Program = (&'static str, fn(bool));

/// The programs and handlers with the threads, tasks and locks of std and tokio.
#[path = "."]
pub mod with_std {
    use ::tokio;
    use std::{sync, thread};
    pub mod handlers;
    pub mod programs;
}

/// The same with those of shuttle.
#[cfg(feature = "shuttle")]
#[path = "."]
pub mod with_shuttle {
    use shuttle::{sync, thread};
    use shuttle_tokio as tokio;
    #[allow(clippy::duplicate_mod, reason = "both tools must run the same source")]
    pub mod handlers;
    #[expect(clippy::duplicate_mod, reason = "both tools must run the same source")]
    pub mod programs;
}

/// Runs search number `number` for a program, with the default schedule, until it fails or has made `limit` runs.
pub fn search((name, main): Program, is_repaired: bool, number: u64, limit: u64) -> Found {
    let search = Search::new(&format!("{name}, search {number}")).seeds(limit).jobs(1);
    // No program has a static variable, so all runs can share this process.
    search.check(Check::Off).explain(Duration::ZERO).isolation(Isolation::None).run(|sim| {
        sim.preempt_at_atomics(true);
        sim.client("program", program(move || main(is_repaired)));
        sim.run();
    })
}
