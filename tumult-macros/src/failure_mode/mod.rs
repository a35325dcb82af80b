//! `#[failure_mode]`: turns a function that declares an experiment into a registered static with its tests, and checks
//! the failure mode's description file against the attribute.

mod expand;
mod life_cycle;
mod parse;
mod spec;
mod validate;

#[cfg(test)]
mod tests;

use std::path::Path;

use proc_macro2::TokenStream;

use crate::{
    errors::Errors,
    function::{self, Shape},
};

const SHAPE: Shape = Shape {
    attribute: "#[failure_mode]",
    example: "fn name(x: &mut Experiment) { … }",
    param: "x: &mut Experiment",
    mutable: true,
    returns: None,
};

/// Expands `attr` on `item`, whose source file is in `folder`. If `folder` is `None`, the description file is not
/// checked.
///
/// If there are mistakes, the item is kept and each mistake becomes a `compile_error!`; the static is still generated
/// if its name is known, so that code that uses it compiles.
pub(crate) fn expand(attr: TokenStream, item: TokenStream, folder: Option<&Path>) -> TokenStream {
    let mut errors = Errors::default();
    let mut output = match parse::parse(attr, item.clone(), folder, &mut errors) {
        None => item,
        Some(mode) => {
            let sound = validate::validate(&mode, &mut errors);
            match (errors.is_empty(), sound) {
                (true, _) => expand::expand(&mode),
                (false, true) => expand::expand_unregistered(&mode),
                (false, false) => function::kept(&mode.function),
            }
        }
    };
    output.extend(errors.to_tokens());
    output
}
