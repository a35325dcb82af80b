//! `#[test]` and `#[experiment]`: attributes that turn a function into a test. They differ only in the parameter's
//! type.

mod expand;
mod parse;
mod validate;

use proc_macro2::TokenStream;

pub(crate) use self::expand::expected_panic;
use crate::{
    errors::Errors,
    function::{self, Shape},
};

/// The attribute that is expanded.
#[derive(Clone, Copy)]
pub(crate) enum Kind {
    /// `#[test]`, whose function takes a `Sim`.
    Test,
    /// `#[experiment]`, whose function takes an `Experiment`.
    Experiment,
}

impl Kind {
    fn shape(self) -> &'static Shape {
        match self {
            Self::Test => &Shape {
                attribute: "#[test]",
                example: "fn name(sim: &mut Sim) { … }",
                param: "sim: &mut Sim",
                mutable: true,
                returns: None,
            },
            Self::Experiment => &Shape {
                attribute: "#[experiment]",
                example: "fn name(x: &mut Experiment) { … }",
                param: "x: &mut Experiment",
                mutable: true,
                returns: None,
            },
        }
    }
}

/// Expands `attr` on `item`. If there are mistakes, the item is kept and each mistake becomes a `compile_error!`.
pub(crate) fn expand(kind: Kind, attr: TokenStream, item: TokenStream) -> TokenStream {
    let mut errors = Errors::default();
    let mut output = match parse::parse(kind, attr, item.clone(), &mut errors) {
        None => item,
        Some(entry) => {
            validate::validate(kind, &entry, &mut errors);
            if errors.is_empty() { expand::expand(kind, &entry) } else { function::kept(&entry.function) }
        }
    };
    output.extend(errors.to_tokens());
    output
}

#[cfg(test)]
mod tests {
    use quote::quote;

    use super::*;
    use crate::testing::pretty;

    #[test]
    fn a_test_expands() {
        insta::assert_snapshot!(pretty(expand(
            Kind::Test,
            quote!(seeds = 500, schedule = "pct(3)", search = "portfolio"),
            quote! {
                /// Survives.
                #[should_panic]
                #[cfg(unix)]
                pub fn survives(sim: &mut Sim) {
                    #![allow(unused)]
                    sim.run();
                }
            },
        )));
    }

    #[test]
    fn a_test_without_arguments_expands() {
        insta::assert_snapshot!(pretty(expand(
            Kind::Test,
            quote!(),
            quote!(
                fn r#loop(_: &mut Sim) {}
            )
        )));
    }

    #[test]
    fn an_experiment_expands() {
        insta::assert_snapshot!(pretty(expand(
            Kind::Experiment,
            quote!(seeds = 1, crate = crate::sim),
            quote!(
                fn broker_loss(x: &mut Experiment) {
                    x.baseline(60);
                }
            ),
        )));
    }

    #[test]
    fn a_mistake_keeps_the_item() {
        insta::assert_snapshot!(pretty(expand(
            Kind::Test,
            quote!(seeds = 0, sched = "fifo"),
            quote!(
                fn survives(sim: &mut Sim) {
                    sim.run();
                }
            ),
        )));
    }

    #[test]
    fn only_slow_threads_are_an_option_of_a_test_with_a_simulation() {
        let expanded = |attr| expand(Kind::Test, attr, quote! { fn f(sim: &mut Sim) {} }).to_string();
        assert!(expanded(quote!(faults = ["slow-threads"])).contains("with_slow_threads"));
        assert!(!expanded(quote!(faults = [])).contains("with_slow_threads"));
        assert!(expanded(quote!(faults = ["disk-slow"])).contains("`disk-slow` is not supported in a"));
        assert!(expanded(quote!(faults = ["slow-threads"], max_faults = 1)).contains("does not stall threads"));
    }

    #[test]
    fn attribute_on_a_struct_keeps_the_struct() {
        insta::assert_snapshot!(pretty(expand(
            Kind::Experiment,
            quote!(seeds = "x"),
            quote!(
                struct NoFunction;
            )
        )));
    }
}
