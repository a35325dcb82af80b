//! [`PlainKeys`]: turns the options of a plain test, which has no parameter, into the code of a scenario.

use proc_macro2::{TokenStream, TokenTree};
use tumult_scenario::process::OrdinaryFault;

/// The keys that the attribute passes on to tokio.
const OF_TOKIO: [&str; 5] = ["flavor", "worker_threads", "start_paused", "unhandled_panic", "name"];

/// The arguments of a plain test's attribute, by the part of the failure mode that takes them.
#[derive(Debug, Default)]
pub(super) struct PlainKeys<'a> {
    /// Those that the attribute of the failure mode has too.
    pub(super) search: Vec<&'a str>,
    runtime: Vec<&'a str>,
    /// The path of tokio, if the package has renamed it.
    tokio: Option<String>,
    faults: Vec<OrdinaryFault>,
}

impl<'a> PlainKeys<'a> {
    pub(super) fn parse(text: &'a str) -> Option<Self> {
        let tokens: Vec<TokenTree> = text.parse::<TokenStream>().ok()?.into_iter().collect();
        let string = |token: &TokenTree| Some(token.to_string().split('"').nth(1)?.to_owned());
        let mut keys = Self::default();
        for argument in tokens.split(|token| token.to_string() == ",") {
            let Some((key, value)) = argument.first().zip(argument.last()) else { continue };
            let written = &text[key.span().byte_range().start..value.span().byte_range().end];
            match (&*key.to_string(), value) {
                ("faults", TokenTree::Group(names)) => {
                    let names = names.stream().into_iter().filter_map(|name| string(&name));
                    keys.faults = names.map(|name| name.parse().ok()).collect::<Option<_>>()?;
                }
                ("crate", TokenTree::Literal(_)) => {
                    keys.tokio = string(value);
                    keys.runtime.push(written);
                }
                (key, _) if OF_TOKIO.contains(&key) => keys.runtime.push(written),
                _ => keys.search.push(written),
            }
        }
        Some(keys)
    }

    /// Returns the attribute that gives an async function the runtime of the test.
    pub(super) fn runtime_attribute(&self) -> String {
        let has_flavor = self.runtime.iter().any(|it| it.starts_with("flavor"));
        let default: &[&str] = if has_flavor { &[] } else { &["flavor = \"current_thread\""] };
        format!(
            "#[{}::main({})]",
            self.tokio.as_deref().unwrap_or("tokio"),
            [default, &self.runtime].concat().join(", ")
        )
    }

    /// Returns the statements that run the function `main` as a plain test runs, so that its tokens still apply.
    pub(super) fn statements(&self, library: &str, main: &str) -> [String; 4] {
        let faults: Vec<String> =
            self.faults.iter().map(|it| format!("{library}::process::OrdinaryFault::{it:?}")).collect();
        let faults = if faults.is_empty() { String::new() } else { format!(".faults([{}])", faults.join(", ")) };
        [
            format!("let test = x.client(\"test\", {library}::process::program({main}));"),
            format!("let machine = {library}::process::OrdinaryMachine::of_cargo_test(){faults};"),
            "x.ordinary_machine(test, &machine);".to_owned(),
            "x.run();".to_owned(),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A crate of macros can export no constants, so this test reads its source.
    #[test]
    fn keys_of_tokio_and_the_default_flavor_are_those_of_the_attribute() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../tumult-macros/src/ordinary.rs");
        let source = std::fs::read_to_string(path).unwrap();
        let list = format!("const OF_TOKIO: [Key; {}] = [{}];", OF_TOKIO.len(), OF_TOKIO.join(", ").to_uppercase());
        let attribute = PlainKeys::default().runtime_attribute();
        let flavor = format!(".then(|| quote!({},))", attribute.split(['(', ')']).nth(1).unwrap());
        for copy in [list, flavor] {
            assert!(source.contains(&copy), "{path} lacks `{copy}`; change both files alike");
        }
    }
}
