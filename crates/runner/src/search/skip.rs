//! Ends a test that this platform cannot run.
//!
//! The standard harness cannot skip a test that has begun. So the test passes with a warning, and its result has no seeds.

use super::announce::enforce;
use super::found::Found;
use super::result_files::Extras;
use super::session::Session;
use tumult_base::judge::{Judgement, Problem, Severity};

impl Session {
    /// Records and prints that the test is skipped.
    ///
    /// # Panics
    /// Panics if the harness needs that for its verdict: in strict mode, or else for `#[should_panic]`.
    pub(super) fn skip(&self, reason: &str) {
        let problem = Problem { severity: Severity::Warning, name: None, text: format!("skipped: {reason}") };
        let judgement = Judgement { passes: !self.env.is_strict, problems: vec![problem], covered: "nothing".into() };
        let nothing = Found::nothing();
        let extras = Extras {
            skipped: Some(reason),
            judgement: Some(&judgement),
            declaration: Some(self.declaration(&nothing)),
            ..Extras::default()
        };
        if let Err(error) = self.write_results(&self.summary(&nothing, None, judgement.passes), &extras, None) {
            eprintln!("note: {error}");
        }
        self.warn(&judgement);
        match self.expected_panic {
            None => enforce(&self.subject.path, &judgement),
            Some(expected) if judgement.passes => {
                std::panic::resume_unwind(Box::new(format!("this test is skipped, and expects: {expected}")))
            }
            Some(_) => {}
        }
    }
}
