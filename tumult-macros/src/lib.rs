//! The attribute macros of tumult-sim: `test`, `experiment`, `invariant` and `failure_mode`.
//!
//! This file only dispatches; users reach the macros as `tumult_sim::test` and so on. Each macro is a pure function of
//! token streams in its own directory, in three steps: `parse` (tokens to a tree that does not change afterwards),
//! `validate` (all rules, each error at the smallest wrong token) and `expand`. Expansions refer only to `::core::…`
//! and `::tumult_sim::__private::…`; `crate = path` replaces `::tumult_sim` if the library is renamed or re-exported.

mod args;
mod bounds;
mod decl;
mod docs;
mod entry;
mod errors;
mod failure_mode;
mod features;
mod function;
mod ids;
mod invariant;
mod ordinary;
mod search;
#[cfg(test)]
mod testing;

use proc_macro::{Span, TokenStream};

/// Turns a function that sets up and runs a simulation into a test that runs it with many seeds.
///
/// | key | meaning | default |
/// |---|---|---|
/// | `seeds = 500` | number of seeds to try, at least 1 | the library's default |
/// | `faults = ["slow-threads"]` | threads of all unmodified programs sometimes stall for up to 128 ms (`Fault::slow_threads`) | off |
/// | `schedule = "random"` | order in which ready tasks run: `"random"`, `"fifo"` or `"pct(D)"` with a depth D of at least 1 | `"random"` |
/// | `search = "seeds"` | how runs are generated: `"seeds"` keeps the rates of random faults; `"rates"` multiplies them by up to 16, which finds rare bugs sooner; `"guided"` also continues earlier runs that did something rare; `"portfolio"` does that less often, and varies schedules and latencies | `"rates"`, or the value of `TUMULT_SEARCH` |
/// | `max_faults = 2` | runs every plan with up to this many faults, each a lost message or a crash, instead of many seeds | off |
/// | `max_crashes = 1` | number of crashes in each of these plans | `max_faults` |
/// | `losses_until = "300ms"` | virtual time from which these plans lose no message | the end of the run |
/// | `search = "requests"` | injects faults at each distinct TCP request in one run, and drops each `cancellable` future at each suspension point, instead of many seeds; `max_faults = 2` adds a fault during each recovery | off |
/// | `search = "auto"` | divides its time among all searches, adds checks that need no declaration, and lists the distinct failure modes | |
/// | `search = "races"` | overlaps each distinct request with its copy and with other work on the same data, instead of many seeds, and fails for outcomes that no serial order gives | |
/// | `crash_states = 16` | cuts the power at every change of a disk in one run, and tries up to this many states of the disk there, instead of many seeds | off |
/// | `isolated` | each run has its own operating system process, which may crash and shares no statics | on for tests that run unmodified programs, or whose function asserts an insta snapshot |
/// | `checked` | each seed is run again in this process and in a new one, to check determinism; `TUMULT_CHECK` overrides it | a sample of the seeds, in CI |
/// | `crate = ::path` | path of the library | `::tumult_sim` |
///
/// The function takes `&mut Sim`, and may return a `Result<(), E>`. Other attributes (`#[should_panic]`, `#[ignore]`, `#[cfg]`) are
/// kept. A failure that `#[should_panic]` expects counts as a pass in the reports of `cargo tumult`.
///
/// # Plain tests
///
/// On a function without parameters, the attribute replaces `#[test]` or `#[tokio::test]`. The unchanged function runs
/// once for each seed, on a default machine (`process::OrdinaryMachine`). It may be async, may return a `Result`, and
/// with `#[should_panic]` must panic in every run.
///
/// | key | meaning | default |
/// |---|---|---|
/// | `seeds`, `schedule`, `search`, `isolated`, `checked`, `crate` | as above | |
/// | `faults = ["slow-threads"]` | any of `slow-threads`, `short-reads`, `disk-slow`, `disk-errors`, `spurious-wakeups` | none |
/// | `flavor`, `worker_threads`, `start_paused`, `unhandled_panic`, `name`, `crate = "path"` | for an `async fn`, as in `#[tokio::test]`; the package needs tokio with the `macros` and `rt` features | `flavor = "current_thread"` |
///
/// This needs the `programs` feature, on Linux with glibc. Elsewhere the test runs outside the simulation once, and
/// prints a note.
#[proc_macro_attribute]
pub fn test(attr: TokenStream, item: TokenStream) -> TokenStream {
    match ordinary::recognize(item.clone().into()) {
        Some(function) => ordinary::expand(attr.into(), function).into(),
        None => entry::expand(entry::Kind::Test, attr.into(), item.into()).into(),
    }
}

/// Turns a function that declares an experiment with phases into a test.
///
/// The keys are those of [`macro@test`], except for `faults` and those of an exhaustive search (`max_faults`, its limits and `crash_states`). The function takes `&mut Experiment`.
#[proc_macro_attribute]
pub fn experiment(attr: TokenStream, item: TokenStream) -> TokenStream {
    entry::expand(entry::Kind::Experiment, attr.into(), item.into()).into()
}

/// Turns a function from an observed state to a verdict into a named, registered invariant.
///
/// | key | meaning | default |
/// |---|---|---|
/// | `id = "INV_001"` | name of the generated constant, in capitals, such as `NO_OVERSELL` | required |
/// | `tags = ["data", "recovery"]` | any of `data`, `recovery`, `liveness` | none |
/// | `crate = ::path` | path of the library | `::tumult_sim` |
///
/// The function takes `&T` and returns a `Verdict`. The first paragraph of its doc comment is the invariant's title.
#[proc_macro_attribute]
pub fn invariant(attr: TokenStream, item: TokenStream) -> TokenStream {
    invariant::expand(attr.into(), item.into()).into()
}

/// Turns a function that declares an experiment into a registered failure mode, with generated tests for its
/// reproduction, its prevention and, with `recover`, its recovery.
///
/// | key | meaning | default |
/// |---|---|---|
/// | `id = "FM_001"` | name of the generated static: `FM_` and a number | required |
/// | `violates = [INV_001]` | invariants that the bug violates | this or `symptom` is required |
/// | `symptom = "deadlock"` | a substring of the report's WHAT line, or a list of alternatives; `#` can stand for all its numbers | |
/// | `open` | the bug has no fix, so there is no `prevent` test | `x.guarded()` switches the fix |
/// | `fixed = "0.7.12"` | the bug is gone, so there is no `repro` test; any label | |
/// | `bug_version = "NAME@VERSION"`, `bug_revision = "v1.2"`, `bug_patch = "FILE"` | the code in which `cargo tumult confirm` finds a fixed bug | none |
/// | `spec = "spec.md"` | path of the description file, relative to the source file; checked at compile time | the doc comment |
/// | `recover` | the failure mode has a recovery, which gets a test | off |
/// | the keys of [`macro@test`] | | 64 seeds, and `search = "seeds"` |
///
/// The function takes `&mut Experiment`, and may return a `Result<(), E>`. If it calls `run`, it runs like a test, and
/// otherwise in phases. The first paragraph of its doc comment is the title. The
/// description file begins with `# FM_001: name` and has the sections `## Trigger`, `## Symptoms`, `## Violates` (the
/// same IDs as the attribute), `## Detection`, `## Prevention`, `## Recovery` (with `recover`), `## Acceptance` and `##
/// Stands for`.
#[proc_macro_attribute]
pub fn failure_mode(attr: TokenStream, item: TokenStream) -> TokenStream {
    // `None` if the tokens do not come from a local file, as in an editor; the description file is then not checked.
    let source = Span::call_site().local_file();
    let folder = source.as_deref().and_then(std::path::Path::parent);
    failure_mode::expand(attr.into(), item.into(), folder).into()
}
