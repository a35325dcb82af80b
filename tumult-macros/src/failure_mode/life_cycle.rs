//! The keys that give the state of a failure mode, and the source of a fixed bug.

use proc_macro2::Span;
use syn::LitStr;

use crate::{
    args::{Args, Key},
    errors::Errors,
};

const OPEN: Key = Key { name: "open", example: "open" };
const FIXED: Key = Key { name: "fixed", example: "fixed = \"0.7.12\"" };
const VERSION: Key = Key { name: "bug_version", example: "bug_version = \"tokio-postgres@0.7.10\"" };
const REVISION: Key = Key { name: "bug_revision", example: "bug_revision = \"v0.7.10\"" };
const PATCH: Key = Key { name: "bug_patch", example: "bug_patch = \"fm_001.patch\"" };
pub(super) const KEYS: [Key; 5] = [OPEN, FIXED, VERSION, REVISION, PATCH];

/// The values as the user wrote them.
pub(super) struct LifeCycle {
    pub(super) is_open: bool,
    pub(super) fixed: Option<LitStr>,
    pub(super) versions: Vec<LitStr>,
    pub(super) revision: Option<LitStr>,
    pub(super) patch: Option<LitStr>,
}

impl LifeCycle {
    pub(super) fn parse(args: &Args, errors: &mut Errors) -> Self {
        let [fixed, revision, patch] = [FIXED, REVISION, PATCH].map(|key| args.string(&key, errors));
        Self { is_open: args.flag(&OPEN, errors), fixed, versions: args.one_or_more(&VERSION, errors), revision, patch }
    }

    pub(super) fn validate(&self, recovers: bool, errors: &mut Errors) {
        let source = self.versions.first().or(self.revision.as_ref()).or(self.patch.as_ref());
        match (&self.fixed, source) {
            (Some(label), _) if self.is_open => {
                errors.at(label, "a failure mode is either `open` or `fixed`: remove one");
            }
            (Some(_), _) if recovers => {
                errors.at_span(Span::call_site(), "`recover` needs the bug, which is `fixed`: remove `recover`");
            }
            (None, Some(source)) => {
                errors.at(source, format!("only a fixed bug can be reintroduced: add `{}`", FIXED.example));
            }
            _ => {}
        }
        for version in self.versions.iter().filter(|it| !it.value().contains('@')) {
            errors.at(version, format!("`bug_version` takes a package and its version, as in `{}`", VERSION.example));
        }
    }

    /// Returns the kinds of the tests that exist in this state.
    pub(super) fn tests(&self, recovers: bool) -> impl Iterator<Item = &'static str> {
        let all = [("Repro", self.fixed.is_none()), ("Prevent", !self.is_open), ("Recover", recovers)];
        all.into_iter().filter_map(|(kind, exists)| exists.then_some(kind))
    }
}
