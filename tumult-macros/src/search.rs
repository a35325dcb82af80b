//! The keys that configure the search of a test, an experiment or a failure mode.

use proc_macro2::{TokenStream, TokenTree};
use quote::{ToTokens as _, quote};
use syn::{ItemFn, LitInt, LitStr, Path};

use crate::{
    args::{Args, CHECKED, CRATE, Key, SEEDS},
    bounds::Bounds,
    decl,
    errors::Errors,
};

pub(crate) const FAULTS: Key = Key { name: "faults", example: "faults = [\"slow-threads\"]" };
pub(crate) const ISOLATED: Key = Key { name: "isolated", example: "isolated" };
pub(crate) const SEARCH: Key = Key { name: "search", example: "search = \"portfolio\"" };
const MAX_FAULTS: Key = Key { name: "max_faults", example: "max_faults = 2" };
const MAX_CRASHES: Key = Key { name: "max_crashes", example: "max_crashes = 1" };
const LOSSES_UNTIL: Key = Key { name: "losses_until", example: "losses_until = \"300ms\"" };
const CRASH_STATES: Key = Key { name: "crash_states", example: "crash_states = 16" };
pub(crate) const SCHEDULE: Key = Key { name: "schedule", example: "schedule = \"random\"" };

/// The keys of a test.
pub(crate) const KEYS: [Key; 11] =
    [SEEDS, FAULTS, SCHEDULE, SEARCH, MAX_FAULTS, MAX_CRASHES, LOSSES_UNTIL, CRASH_STATES, ISOLATED, CHECKED, CRATE];

/// The values as the user wrote them.
#[derive(Default)]
pub(crate) struct SearchKeys {
    pub(crate) seeds: Option<LitInt>,
    pub(crate) faults: Vec<LitStr>,
    schedule: Option<LitStr>,
    search: Option<LitStr>,
    bounds: Bounds,
    isolated: bool,
    checked: bool,
}

impl SearchKeys {
    pub(crate) fn parse(args: &Args, errors: &mut Errors) -> Self {
        let seeds = args.integer(&SEEDS, errors);
        let faults = args.strings(&FAULTS, errors).unwrap_or_default();
        let schedule = args.string(&SCHEDULE, errors);
        let search = args.string(&SEARCH, errors);
        let bounds = Bounds {
            max_faults: args.integer(&MAX_FAULTS, errors),
            max_crashes: args.integer(&MAX_CRASHES, errors),
            losses_until: args.string(&LOSSES_UNTIL, errors),
            crash_states: args.integer(&CRASH_STATES, errors),
        };
        let isolated = args.flag(&ISOLATED, errors);
        let checked = args.flag(&CHECKED, errors);
        Self { seeds, faults, schedule, search, bounds, isolated, checked }
    }

    pub(crate) fn validate(&self, errors: &mut Errors) {
        decl::validate_seeds(self.seeds.as_ref(), errors);
        decl::validate_schedule(self.schedule.as_ref(), errors);
        decl::validate_search(self.search.as_ref(), errors);
        self.bounds.validate(self.seeds.as_ref(), self.search.as_ref(), errors);
        for fault in &self.faults {
            let name = fault.value();
            if name != "slow-threads" {
                let fix = "only `slow-threads` is; plan other faults with `sim.fault` or `sim.draw_faults`";
                errors.at(fault, format!("`{name}` is not supported in a simulation test: {fix}"));
            } else if self.bounds.is_exhaustive() {
                errors.at(fault, "an exhaustive search does not stall threads: remove `faults`");
            }
        }
    }

    /// Returns the `TestDecl` of `function`, with this number of `seeds`.
    pub(crate) fn decl(&self, library: &Path, function: &ItemFn, seeds: Option<&LitInt>) -> TokenStream {
        let search = match (self.search.clone(), self.bounds.as_search()) {
            (Some(kind), Some(bounds)) => Some(LitStr::new(&[kind.value(), bounds.value()].join(", "), kind.span())),
            (kind, bounds) => kind.or(bounds),
        };
        let order = (self.schedule.as_ref(), search.as_ref());
        let decl = decl::expand(library, &function.sig.ident, seeds, order, (self.isolated, self.checked));
        // insta counts the snapshots of a test in statics, so each run needs its own.
        if !self.isolated && asserts_snapshot(function.block.to_token_stream()) {
            return quote!(#library::__private::TestDecl { isolated: #library::__private::FORKS, ..#decl });
        }
        decl
    }
}

/// Returns whether code calls a macro such as `assert_debug_snapshot!`.
fn asserts_snapshot(code: TokenStream) -> bool {
    let tokens: Vec<TokenTree> = code.into_iter().collect();
    tokens.iter().enumerate().any(|(n, token)| match (token, tokens.get(n + 1)) {
        (TokenTree::Group(group), _) => asserts_snapshot(group.stream()),
        (TokenTree::Ident(name), Some(TokenTree::Punct(mark))) => {
            mark.as_char() == '!' && name.to_string().starts_with("assert_") && name.to_string().ends_with("_snapshot")
        }
        _ => false,
    })
}
