//! Expands a valid [`FailureMode`] to its function, its static, its registration and its tests.

use proc_macro2::TokenStream;
use quote::{ToTokens as _, format_ident, quote, quote_spanned};
use syn::{Ident, LitInt, Path, ext::IdentExt, parse_quote, spanned::Spanned};

use super::parse::FailureMode;
use crate::{decl, docs, function, ids, search::SearchKeys};

/// Generates all items of `mode`.
pub(super) fn expand(mode: &FailureMode) -> TokenStream {
    let FailureMode { id, spec, keys, library, function, .. } = mode;
    let Some(id) = id else { return function::kept(function) };
    let constant = Ident::new(&id.value(), id.span());
    // `include_str!` also makes the compiler rebuild when the file changes.
    let text = spec
        .as_ref()
        .map_or_else(|| docs::text(&function.attrs).to_token_stream(), |spec| quote!(::core::include_str!(#spec)));
    let items = items(mode, keys, &text);
    let cfgs: Vec<_> = docs::cfgs(&function.attrs).collect();
    let module = format_ident!("{}", id.value().to_lowercase(), span = id.span());
    let (name, options) = (&function.sig.ident, options(mode));
    let own = tests(mode, &quote!(run_mode), &quote!(&super::#constant, OPTIONS));
    let aliases = tests(mode, &quote!(run_mode_alias), &quote!(&super::super::#constant, super::OPTIONS));
    quote! {
        #items

        #(#cfgs)*
        const _: () = {
            #[#library::__private::linkme::distributed_slice(#library::__private::FAILURE_MODES)]
            #[linkme(crate = #library::__private::linkme)]
            static ENTRY: &#library::__private::FailureMode = &#constant;
        };

        #(#cfgs)*
        #[cfg(test)]
        mod #module {
            const OPTIONS: #library::__private::ModeOptions = #options;
            #own
            #[allow(non_snake_case, clippy::module_inception)]
            mod #name {
                #aliases
            }
        }
    }
}

/// Generates the tests, which call `runner` with the `arguments` and their kind.
fn tests(mode: &FailureMode, runner: &TokenStream, arguments: &TokenStream) -> TokenStream {
    let (library, ignore) = (&mode.library, mode.function.attrs.iter().find(|attr| attr.path().is_ident("ignore")));
    let test = |kind: &str| {
        let (name, kind) = (format_ident!("{}", kind.to_lowercase()), format_ident!("{kind}"));
        quote! {
            #[::core::prelude::v1::test]
            #ignore
            fn #name() {
                #library::__private::#runner(#arguments, #library::__private::TestKind::#kind);
            }
        }
    };
    mode.life.tests(mode.recover).map(test).collect()
}

fn options(FailureMode { symptoms, life, keys, library, .. }: &FailureMode) -> TokenStream {
    let [fixed, revision, patch] = [&life.fixed, &life.revision, &life.patch].map(|it| decl::option(it.as_ref()));
    let (is_open, versions, has_slow_threads) = (life.is_open, &life.versions, !keys.faults.is_empty());
    quote! {
        #library::__private::ModeOptions {
            has_slow_threads: #has_slow_threads,
            is_open: #is_open,
            fixed: #fixed,
            symptoms: &[#(#symptoms),*],
            bug_revision: #revision,
            bug_patch: #patch,
            bug_versions: &[#(#versions),*],
        }
    }
}

/// Generates only the function and the static, for a failure mode with a mistake elsewhere. Arguments that may contain
/// the mistake are replaced by defaults, so that the compiler does not report them again.
pub(super) fn expand_unregistered(mode: &FailureMode) -> TokenStream {
    let items = items(mode, &SearchKeys::default(), &quote!(""));
    quote! {
        #[allow(dead_code)]
        #items
    }
}

fn items(mode: &FailureMode, keys: &SearchKeys, spec: &TokenStream) -> TokenStream {
    let FailureMode { id, violates, recover, library, function, .. } = mode;
    let Some(id) = id else { return function::kept(function) };
    let constant = Ident::new(&id.value(), id.span());
    let title = docs::title(&function.attrs).unwrap_or_default();
    let shared = docs::shared(&function.attrs);
    let name = &function.sig.ident;
    let text = name.unraw().to_string();
    let violates = violates.iter().flatten().filter(|path| ids::INVARIANT.matches(&ids::last(path))).map(info);
    let seeds = keys.seeds.clone().unwrap_or_else(default_seeds);
    let (decl, scenario) = (keys.decl(library, function, Some(&seeds)), function::as_pointer(function, library));
    let item = quote_spanned! {decl::defined_at(id)=>
        pub static #constant: #library::__private::FailureMode = #library::__private::FailureMode {
            id: #id,
            title: #title,
            name: #text,
            violates: &[#(#violates),*],
            seeds: #seeds,
            recover: #recover,
            spec: #spec,
            decl: #decl,
            scenario: #scenario,
        };
    };
    quote! {
        #[allow(elided_lifetimes_in_paths)]
        #function

        #(#shared)*
        #item
    }
}

/// Returns the default of `seeds`, 64: enough for a common trigger to take effect, and few enough to run in every
/// build.
fn default_seeds() -> LitInt {
    parse_quote!(64)
}

/// Returns `path.info` with the span of the path, so that the compiler points there if the path is not an invariant.
fn info(path: &Path) -> TokenStream {
    let span = path.segments.last().map_or_else(|| path.span(), |last| last.ident.span());
    quote_spanned!(span=> #path.info)
}
