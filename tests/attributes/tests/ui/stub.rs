//! A stub of the library with only the items that expansions use, so that the cases do not depend on the library.
#![allow(dead_code, unreachable_pub, unused_imports)]

use std::marker::PhantomData;

pub struct Sim;

pub struct Experiment<'a>(pub PhantomData<&'a ()>);

pub enum Verdict {
    Holds,
}

pub mod __private {
    pub use linkme;

    use super::{Experiment, Sim, Verdict};

    pub struct TestDecl {
        pub package: &'static str,
        pub module: &'static str,
        pub name: &'static str,
        pub file: &'static str,
        pub line: u32,
        pub manifest_dir: &'static str,
        pub seeds: Option<u64>,
        pub schedule: Option<&'static str>,
        pub search: Option<&'static str>,
        pub isolated: bool,
        pub checked: bool,
    }

    pub struct InvariantInfo {
        pub id: &'static str,
        pub title: &'static str,
        pub tags: &'static [&'static str],
        pub name: &'static str,
        pub module: &'static str,
        pub file: &'static str,
        pub line: u32,
    }

    pub struct Invariant<T: 'static> {
        pub info: &'static InvariantInfo,
        pub check: fn(&T) -> Verdict,
    }

    pub struct FailureMode {
        pub id: &'static str,
        pub title: &'static str,
        pub name: &'static str,
        pub violates: &'static [&'static InvariantInfo],
        pub seeds: u64,
        pub recover: bool,
        pub spec: &'static str,
        pub decl: TestDecl,
        pub scenario: fn(&mut Experiment<'_>),
    }

    #[linkme::distributed_slice]
    #[linkme(crate = linkme)]
    pub static INVARIANTS: [&'static InvariantInfo];

    #[linkme::distributed_slice]
    #[linkme(crate = linkme)]
    pub static FAILURE_MODES: [&'static FailureMode];

    pub fn run_test(decl: &'static TestDecl, body: fn(&mut Sim)) {
        assert_ne!(decl.seeds, Some(0));
        body(&mut Sim);
    }

    pub fn run_failing_test(decl: &'static TestDecl, body: fn(&mut Sim), expected: &'static str) {
        assert!(!expected.is_empty(), "no text was passed");
        run_test(decl, body);
    }

    pub fn run_experiment(decl: &'static TestDecl, body: fn(&mut Experiment<'_>)) {
        assert_ne!(decl.seeds, Some(0));
        body(&mut Experiment(std::marker::PhantomData));
    }

    pub fn check_result(result: Result<(), impl std::fmt::Debug>, _: &Sim) {
        result.unwrap();
    }

    pub struct ModeOptions {
        pub has_slow_threads: bool,
        pub is_open: bool,
        pub fixed: Option<&'static str>,
        pub symptoms: &'static [&'static str],
        pub bug_revision: Option<&'static str>,
        pub bug_patch: Option<&'static str>,
        pub bug_versions: &'static [&'static str],
    }

    #[derive(Clone, Copy)]
    pub enum TestKind {
        Repro,
        Prevent,
        Recover,
    }

    pub fn run_mode(mode: &'static FailureMode, _: ModeOptions, kind: TestKind) {
        assert!(mode.recover || !matches!(kind, TestKind::Recover));
        (mode.scenario)(&mut Experiment(std::marker::PhantomData));
    }

    pub use run_mode as run_mode_alias;
}
