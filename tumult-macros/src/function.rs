//! Validates the signature of the function below an attribute, with the rules that all four attributes share.

use proc_macro2::TokenStream;
use quote::{quote, quote_spanned};
use syn::{AttrStyle, FnArg, ItemFn, ReturnType, Signature, Type, TypeReference, spanned::Spanned};

use crate::errors::Errors;

/// The signature that an attribute requires of its function.
pub(crate) struct Shape {
    /// The attribute's name, such as `#[test]`.
    pub(crate) attribute: &'static str,
    /// An example of a valid signature.
    pub(crate) example: &'static str,
    /// An example of a valid parameter.
    pub(crate) param: &'static str,
    /// Whether the parameter is `&mut T` (otherwise `&T`).
    pub(crate) mutable: bool,
    /// An example of the return type; `None` if the function returns nothing or a `Result`.
    pub(crate) returns: Option<&'static str>,
}

/// Parses `item`, which must be a function with a body.
pub(crate) fn parse(item: TokenStream, shape: &Shape, errors: &mut Errors) -> Option<ItemFn> {
    syn::parse2(item)
        .map_err(|error| {
            let Shape { attribute, example, .. } = shape;
            let message = format!("{attribute} can only be applied to a function, such as `{example}`");
            errors.at_span(error.span(), message);
        })
        .ok()
}

/// Reports every part of the signature that does not match `shape`.
pub(crate) fn validate(function: &ItemFn, shape: &Shape, errors: &mut Errors) {
    let signature = &function.sig;
    plain(signature, shape, errors);
    if let Some(reference) = parameter(signature, shape, errors) {
        reference_shape(reference, shape, errors);
    }
    result(signature, shape, errors);
}

/// Reports a second attribute that would also make the function a test.
pub(crate) fn validate_only_test(function: &ItemFn, shape: &Shape, errors: &mut Errors) {
    for attr in &function.attrs {
        let last = attr.path().segments.last();
        if last.is_some_and(|last| last.ident == "test" || last.ident == "experiment" || last.ident == "failure_mode") {
            errors.at(attr.path(), format!("{} already declares a test: remove this attribute", shape.attribute));
        }
    }
}

/// Returns `T` if the function takes `&T` or `&mut T`.
pub(crate) fn subject(function: &ItemFn) -> Option<&Type> {
    match function.sig.inputs.first()? {
        FnArg::Typed(param) => match &*param.ty {
            Type::Reference(reference) => Some(&reference.elem),
            _ => None,
        },
        FnArg::Receiver(_) => None,
    }
}

/// Returns the function as the user wrote it, for an expansion that failed. The function is then unused, so dead code
/// is allowed.
pub(crate) fn kept(function: &ItemFn) -> TokenStream {
    quote! {
        #[allow(dead_code)]
        #function
    }
}

/// Returns the function without its visibility and outer attributes, which the generated outer function carries.
pub(crate) fn inner(function: &ItemFn) -> ItemFn {
    let mut inner = function.clone();
    inner.attrs.retain(|attr| matches!(attr.style, AttrStyle::Inner(_)));
    inner.vis = syn::Visibility::Inherited;
    inner
}

fn plain(signature: &Signature, shape: &Shape, errors: &mut Errors) {
    let attribute = shape.attribute;
    if let Some(token) = &signature.asyncness {
        errors.at(
            token,
            format!(
                "a function with {attribute} cannot be async: remove `async`, and use `.await` in process functions"
            ),
        );
    }
    validate_callable(signature, shape, errors);
}

/// Reports the parts of a signature that no test can have.
pub(crate) fn validate_callable(signature: &Signature, shape: &Shape, errors: &mut Errors) {
    let Shape { attribute, example, .. } = shape;
    if let Some(token) = &signature.constness {
        errors.at(token, format!("a function with {attribute} cannot be const: write `{example}`"));
    }
    if let syn::Safety::Unsafe(token) = &signature.safety {
        errors.at(token, format!("a function with {attribute} cannot be unsafe: write `{example}`"));
    }
    if let Some(token) = &signature.abi {
        errors.at(token, format!("a function with {attribute} cannot be `extern`: write `{example}`"));
    }
    if let Some(generic) = signature.generics.params.first() {
        errors.at(generic, format!("a function with {attribute} cannot be generic: write `{example}`"));
    } else if let Some(clause) = &signature.generics.where_clause {
        errors.at(clause.where_token, format!("a function with {attribute} cannot be generic: write `{example}`"));
    }
}

fn parameter<'a>(signature: &'a Signature, shape: &Shape, errors: &mut Errors) -> Option<&'a Type> {
    let Shape { attribute, example, param, .. } = shape;
    if let Some(extra) = signature.inputs.iter().nth(1) {
        errors.at(extra, format!("a function with {attribute} takes one parameter, `{param}`: remove this one"));
    }
    match signature.inputs.first() {
        None => {
            let parens = signature.paren_token.span.join();
            errors.at_span(parens, format!("a function with {attribute} takes one parameter: write `{example}`"));
            None
        }
        Some(FnArg::Receiver(receiver)) => {
            let message = format!("a function with {attribute} cannot be a method: move it out and write `{example}`");
            errors.at(receiver.self_token, message);
            None
        }
        Some(FnArg::Typed(typed)) => Some(&typed.ty),
    }
}

fn reference_shape(ty: &Type, shape: &Shape, errors: &mut Errors) {
    let Shape { attribute, param, mutable, .. } = shape;
    let reference = match ty {
        Type::Reference(reference) => reference,
        other => {
            errors.at(other, format!("a function with {attribute} takes a reference: write `{param}`"));
            return;
        }
    };
    let TypeReference { lifetime, mutability, elem, .. } = reference;
    match mutability {
        None if *mutable => {
            errors.at(reference, format!("a function with {attribute} takes `&mut`: write `{param}`"));
        }
        Some(token) if !*mutable => {
            let message = "takes a shared reference";
            errors.at(token, format!("a function with {attribute} {message}: write `{param}`, without `mut`"));
        }
        _ => {}
    }
    if let Some(lifetime) = lifetime {
        errors.at(lifetime, format!("a function with {attribute} takes a reference of any lifetime: write `{param}`"));
    }
    if *mutable && ["Sim", "Experiment"].iter().any(|name| is_named(elem, name) && !param.ends_with(name)) {
        errors.at(elem, format!("a function with {attribute} takes `{param}`: change the type; an `Experiment` has all methods of a `Sim`, and needs #[experiment] or #[failure_mode]"));
    }
    if let Type::ImplTrait(generic) = &**elem {
        errors.at(generic, format!("a function with {attribute} cannot be generic: name the type, as in `{param}`"));
    }
}

pub(crate) fn returns_bool(function: &ItemFn) -> bool {
    returned(&function.sig).is_some_and(|ty| is_named(ty, "bool"))
}

fn is_named(ty: &Type, name: &str) -> bool {
    matches!(ty, Type::Path(path) if path.path.segments.last().is_some_and(|last| last.ident == name))
}

/// Returns an expression that calls the function, and coerces to a pointer to a function without a result.
pub(crate) fn as_pointer(function: &ItemFn, library: &syn::Path) -> TokenStream {
    // These spans make the compiler point at a wrong type.
    let mut name = function.sig.ident.clone();
    name.set_span(subject_span(function));
    let Some(ty) = returned(&function.sig) else { return quote!(#name) };
    let (name, sim) = (&function.sig.ident, syn::Ident::new("sim", proc_macro2::Span::mixed_site()));
    let result = syn::Ident::new("result", ty.span());
    quote_spanned!(ty.span()=> |#sim| { let #result = #name(#sim); #library::__private::check_result(#result, #sim) })
}

/// Returns the return type, unless it is `()`.
pub(crate) fn returned(signature: &Signature) -> Option<&Type> {
    match &signature.output {
        ReturnType::Type(_, ty) if !matches!(&**ty, Type::Tuple(unit) if unit.elems.is_empty()) => Some(ty),
        _ => None,
    }
}

fn result(signature: &Signature, shape: &Shape, errors: &mut Errors) {
    let Shape { attribute, example, returns, .. } = shape;
    match (returned(signature), returns) {
        (Some(ty), Some(returns)) if is_named(ty, "bool") => {
            let fix = "and `if condition { Verdict::Holds } else { violated!(\"the reason\") }`";
            errors.at(ty, format!("a function with {attribute} must say why it fails: write `-> {returns}`, {fix}"));
        }
        (None, Some(returns)) => match &signature.output {
            ReturnType::Type(_, unit) => {
                errors.at(unit, format!("a function with {attribute} must return `{returns}`: write `{example}`"));
            }
            ReturnType::Default => {
                let parens = signature.paren_token.span.join();
                let message =
                    format!("a function with {attribute} must return `{returns}`: add `-> {returns}` after this");
                errors.at_span(parens, message);
            }
        },
        _ => {}
    }
}

/// Returns the span for messages about the type of the function's parameter.
fn subject_span(function: &ItemFn) -> proc_macro2::Span {
    match subject(function) {
        Some(Type::Path(path)) => path.path.segments.last().map_or_else(|| path.span(), |last| last.ident.span()),
        Some(other) => other.span(),
        None => function.sig.ident.span(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MUTABLE: Shape =
        Shape { attribute: "#[it]", example: "fn f(x: &mut X)", param: "x: &mut X", mutable: true, returns: None };
    const SHARED: Shape =
        Shape { attribute: "#[it]", example: "fn f(x: &X) -> V", param: "x: &X", mutable: false, returns: Some("V") };

    fn mistakes(item: &str, shape: &Shape) -> Vec<String> {
        let mut errors = Errors::default();
        if let Some(function) = parse(item.parse().expect("tokens"), shape, &mut errors) {
            validate(&function, shape, &mut errors);
            validate_only_test(&function, shape, &mut errors);
        }
        errors.messages()
    }

    #[test]
    fn valid_functions_pass() {
        for item in ["fn f(x: &mut X) {}", "pub fn f(_: &mut a::X<'_>) -> () {}"] {
            assert_eq!(mistakes(item, &MUTABLE), [""; 0]);
        }
        for item in ["fn f(x: &X) -> V {}", "#[allow(x)] pub(crate) fn f(x: &[u8; 4]) -> a::V {}"] {
            assert_eq!(mistakes(item, &SHARED), [""; 0]);
        }
    }

    #[test]
    fn each_mistake_gives_one_message() {
        let of_tests = [
            ("struct X;", "can only be applied to a function"),
            ("fn f(x: &mut X);", "can only be applied to a function"),
            ("async fn f(x: &mut X) {}", "cannot be async"),
            ("const fn f(x: &mut X) {}", "cannot be const"),
            ("unsafe fn f(x: &mut X) {}", "cannot be unsafe"),
            ("extern \"C\" fn f(x: &mut X) {}", "cannot be `extern`"),
            ("fn f<T>(x: &mut X) {}", "cannot be generic"),
            ("fn f(x: &mut X) where X: Copy {}", "cannot be generic"),
            ("fn f() {}", "takes one parameter: write"),
            ("fn f(&self) {}", "cannot be a method"),
            ("fn f(x: &mut X, y: u8) {}", "remove this one"),
            ("fn f(x: X) {}", "takes a reference"),
            ("fn f(x: &X) {}", "takes `&mut`"),
            ("fn f(x: &'static mut X) {}", "of any lifetime"),
            ("fn f(x: &mut impl X) {}", "name the type"),
            ("fn f(x: &mut a::Sim) {}", "takes `x: &mut X`: change the type"),
            ("#[test] fn f(x: &mut X) {}", "already declares a test"),
            ("#[tokio::test] fn f(x: &mut X) {}", "already declares a test"),
        ];
        let of_invariants = [
            ("fn f(x: &mut X) -> V {}", "takes a shared reference"),
            ("fn f(x: &X) {}", "add `-> V`"),
            ("fn f(x: &X) -> bool {}", "violated!("),
            ("fn f(x: &X) -> () {}", "must return `V`"),
        ];
        let of_tests = of_tests.map(|case| (case, &MUTABLE));
        let of_invariants = of_invariants.map(|case| (case, &SHARED));
        for ((item, expected), shape) in of_tests.into_iter().chain(of_invariants) {
            let mistakes = mistakes(item, shape);
            assert!(mistakes.len() == 1 && mistakes[0].contains(expected), "{item}: {mistakes:?}");
        }
    }
}
