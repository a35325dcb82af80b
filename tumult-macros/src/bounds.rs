//! The bounds of an exhaustive search: `max_faults`, `max_crashes` and `losses_until`, or `crash_states`.

use quote::ToTokens;
use syn::{LitInt, LitStr};

use crate::errors::Errors;

/// The bounds as the user wrote them.
#[derive(Default)]
pub(crate) struct Bounds {
    pub(crate) max_faults: Option<LitInt>,
    pub(crate) max_crashes: Option<LitInt>,
    pub(crate) losses_until: Option<LitStr>,
    pub(crate) crash_states: Option<LitInt>,
}

impl Bounds {
    /// Reports invalid values, bounds without `max_faults`, and keys that have no effect in an exhaustive search.
    pub(crate) fn validate(&self, seeds: Option<&LitInt>, search: Option<&LitStr>, errors: &mut Errors) {
        for (key, value) in [("max_faults", &self.max_faults), ("max_crashes", &self.max_crashes)] {
            if let Some(value) = value.as_ref().filter(|value| value.base10_parse::<u32>().is_err()) {
                errors.at(value, format!("`{key}` takes a small integer, as in `{key} = 1`"));
            }
        }
        if let Some(until) = self.losses_until.as_ref().filter(|until| !is_duration(&until.value())) {
            let value = until.value();
            errors.at(
                until,
                format!("invalid duration `{value}`: write a number and `ms`, `s`, `m` or `h`, as in \"300ms\""),
            );
        }
        if self.max_faults.is_none() {
            let first = self.max_crashes.as_ref().map(ToTokens::to_token_stream);
            if let Some(bound) = first.or_else(|| self.losses_until.as_ref().map(ToTokens::to_token_stream)) {
                errors.at(bound, "this limits an exhaustive search: add `max_faults = 2`");
            }
        }
        if let Some(states) = &self.crash_states {
            if !states.base10_parse::<u32>().is_ok_and(|states| states > 0) {
                errors.at(states, "`crash_states` takes a small integer of at least 1, as in `crash_states = 16`");
            }
            if self.max_faults.is_some() {
                errors.at(states, "`max_faults` and `crash_states` select different searches: remove one of them");
            }
        }
        if search.is_some_and(|it| it.value() == "requests") && self.crash_states.is_none() {
            return self.validate_for_requests(seeds, errors);
        }
        if let Some(seeds) = seeds.filter(|_| search.is_some_and(|it| it.value() == "races")) {
            return errors.at(seeds, "a race search uses a single seed: remove `seeds`");
        }
        let (key, runs) = match self {
            Self { max_faults: Some(_), .. } => ("max_faults", "every fault plan"),
            Self { crash_states: Some(_), .. } => ("crash_states", "every crash point"),
            _ => return,
        };
        if let Some(seeds) = seeds {
            errors.at(seeds, format!("`{key}` runs {runs} with one seed: remove `seeds`"));
        }
        if let Some(search) = search {
            errors.at(search, format!("`{key}` selects an exhaustive search: remove `search`"));
        }
    }

    fn validate_for_requests(&self, seeds: Option<&LitInt>, errors: &mut Errors) {
        if let Some(seeds) = seeds {
            errors.at(seeds, "a request search uses a single seed: remove `seeds`");
        }
        let has_other_limits = self.max_crashes.is_some() || self.losses_until.is_some();
        if let Some(faults) =
            self.max_faults.as_ref().filter(|it| has_other_limits || !["1", "2"].contains(&it.base10_digits()))
        {
            errors.at(faults, "a request search accepts only one limit: `max_faults`, set to 1 or 2");
        }
    }

    /// Returns whether the bounds select an exhaustive search.
    pub(crate) const fn is_exhaustive(&self) -> bool {
        self.max_faults.is_some() || self.crash_states.is_some()
    }

    /// Returns the bounds as the kind of search that the declaration names, or `None` if there are none.
    pub(crate) fn as_search(&self) -> Option<LitStr> {
        if let Some(states) = &self.crash_states {
            return Some(LitStr::new(&format!("crash_states = {}", states.base10_digits()), states.span()));
        }
        let faults = self.max_faults.as_ref()?;
        let mut text = format!("max_faults = {}", faults.base10_digits());
        if let Some(crashes) = &self.max_crashes {
            text.extend([", max_crashes = ", crashes.base10_digits()]);
        }
        if let Some(until) = &self.losses_until {
            text.extend([", losses_until = ", &until.value()]);
        }
        Some(LitStr::new(&text, faults.span()))
    }
}

/// Returns whether the text has a number and a unit. The library knows the units, and checks them before any run.
fn is_duration(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_digit()) && text.ends_with(char::is_alphabetic)
}

#[cfg(test)]
mod tests {
    use syn::parse_quote;

    use super::*;

    fn mistakes(bounds: &Bounds, seeds: Option<&LitInt>, search: Option<&LitStr>) -> Vec<String> {
        let mut errors = Errors::default();
        bounds.validate(seeds, search, &mut errors);
        errors.messages()
    }

    #[test]
    fn valid_bounds_are_accepted() {
        let bounds = Bounds {
            max_faults: Some(parse_quote!(2)),
            max_crashes: Some(parse_quote!(0)),
            losses_until: Some(parse_quote!("0ms")),
            crash_states: None,
        };
        assert_eq!(mistakes(&bounds, None, None), [""; 0]);
        let search = bounds.as_search().unwrap().value();
        assert_eq!(search, "max_faults = 2, max_crashes = 0, losses_until = 0ms");
        assert_eq!(mistakes(&Bounds::default(), Some(&parse_quote!(5)), Some(&parse_quote!("seeds"))), [""; 0]);
    }

    #[test]
    fn crash_states_are_positive_and_exclude_other_searches() {
        let of = |states| Bounds { crash_states: Some(states), ..Bounds::default() };
        assert_eq!(mistakes(&of(parse_quote!(16)), None, None), [""; 0]);
        assert_eq!(of(parse_quote!(1_000)).as_search().unwrap().value(), "crash_states = 1000");
        assert!(mistakes(&of(parse_quote!(0)), None, None)[0].contains("at least 1"));
        assert!(mistakes(&of(parse_quote!(16)), Some(&parse_quote!(5)), None)[0].ends_with("remove `seeds`"));
        let both = Bounds { max_faults: Some(parse_quote!(1)), ..of(parse_quote!(16)) };
        assert!(mistakes(&both, None, None)[0].contains("select different searches"));
    }

    #[test]
    fn invalid_bounds_are_reported() {
        let bounds = Bounds {
            max_faults: Some(parse_quote!(5000000000)),
            max_crashes: None,
            losses_until: Some(parse_quote!("300")),
            crash_states: None,
        };
        assert_eq!(
            mistakes(&bounds, None, None),
            [
                "`max_faults` takes a small integer, as in `max_faults = 1`",
                "invalid duration `300`: write a number and `ms`, `s`, `m` or `h`, as in \"300ms\""
            ]
        );
        let alone = Bounds { max_crashes: Some(parse_quote!(1)), ..Bounds::default() };
        assert_eq!(mistakes(&alone, None, None), ["this limits an exhaustive search: add `max_faults = 2`"]);
    }

    #[test]
    fn seeds_and_search_are_refused_with_max_faults() {
        let bounds = Bounds { max_faults: Some(parse_quote!(1)), ..Bounds::default() };
        assert_eq!(
            mistakes(&bounds, Some(&parse_quote!(5)), Some(&parse_quote!("portfolio"))),
            [
                "`max_faults` runs every fault plan with one seed: remove `seeds`",
                "`max_faults` selects an exhaustive search: remove `search`"
            ]
        );
    }
}
