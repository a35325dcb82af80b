//! Expands a valid [`Entry`] to a test of the standard harness.

use proc_macro2::TokenStream;
use quote::{ToTokens as _, format_ident, quote};
use syn::{AttrStyle, Attribute, Meta, MetaNameValue, Token, punctuated::Punctuated};

use super::{Kind, parse::Entry};
use crate::function;

/// Generates the test function of `entry`.
///
/// The outer function carries the user's attributes, so that lints, `cfg` and `should_panic` apply to all of the code.
/// The static `DECL` is in a block of its own: next to the user's function it would shadow an item of that name in the
/// user's module. `x: &mut Experiment` elides a lifetime, so the lint against elided lifetimes in paths is allowed
/// here.
pub(super) fn expand(kind: Kind, entry: &Entry) -> TokenStream {
    let Entry { keys, library, function } = entry;
    let expected = expected_panic(&function.attrs);
    let runner = match (kind, &expected) {
        (Kind::Test, None) => format_ident!("run_test"),
        (Kind::Test, Some(_)) => format_ident!("run_failing_test"),
        (Kind::Experiment, None) => format_ident!("run_experiment"),
        (Kind::Experiment, Some(_)) => format_ident!("run_failing_experiment"),
    };
    let expected = expected.map(|text| quote!(, #text));
    let attrs = function.attrs.iter().filter(|attr| matches!(attr.style, AttrStyle::Outer));
    let vis = &function.vis;
    let name = &function.sig.ident;
    let inner = function::inner(function);
    let decl = keys.decl(library, function, keys.seeds.as_ref());
    let body = function::as_pointer(function, library);
    let body = if keys.faults.is_empty() { quote!(#body) } else { quote!(|sim| sim.with_slow_threads(#body)) };
    quote! {
        #[::core::prelude::v1::test]
        #(#attrs)*
        #vis fn #name() {
            #[allow(elided_lifetimes_in_paths)]
            #inner
            {
                static DECL: #library::__private::TestDecl = #decl;
                #library::__private::#runner(&DECL, #body #expected);
            }
        }
    }
}

/// Returns the text that the function's `#[should_panic]` expects, so that the test records the verdict of the harness.
/// Without a text, any panic is expected. The compiler reports a malformed attribute.
pub(crate) fn expected_panic(attrs: &[Attribute]) -> Option<TokenStream> {
    let attr = attrs.iter().find(|attr| attr.path().is_ident("should_panic"))?;
    let text = match &attr.meta {
        Meta::Path(_) => None,
        Meta::NameValue(pair) => Some(pair.value.to_token_stream()),
        Meta::List(list) => {
            let pairs = list.parse_args_with(Punctuated::<MetaNameValue, Token![,]>::parse_terminated);
            pairs.ok().and_then(|pairs| Some(pairs.first()?.value.to_token_stream()))
        }
    };
    Some(text.unwrap_or_else(|| quote!("")))
}

#[cfg(test)]
mod tests {
    use syn::parse_quote;

    use super::*;

    #[test]
    fn each_form_of_should_panic_gives_its_text() {
        let text = |attr: Attribute| expected_panic(&[attr]).map(|text| text.to_string());
        assert_eq!(text(parse_quote!(#[ignore = "lost"])), None);
        assert_eq!(text(parse_quote!(#[should_panic])).unwrap(), r#""""#);
        assert_eq!(text(parse_quote!(#[should_panic = "lost"])).unwrap(), r#""lost""#);
        assert_eq!(text(parse_quote!(#[should_panic(expected = "lost")])).unwrap(), r#""lost""#);
        assert_eq!(text(parse_quote!(#[should_panic(expected = "lost",)])).unwrap(), r#""lost""#);
    }
}
