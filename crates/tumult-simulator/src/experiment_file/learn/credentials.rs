//! [`Credentials`]: the secrets that a test has sent, and the variables that stand for them in its flows.

use std::collections::BTreeMap;

use tumult_runner::command::secrets::in_variable;

use super::call::{Call, Part, Slot};
use crate::experiment_file::placeholders::Capture;
use crate::experiment_file::variables::PREFIX;

#[derive(Debug)]
pub(super) struct Credentials {
    /// The name of the variable for each secret.
    names: BTreeMap<String, String>,
}

impl Credentials {
    /// Finds the secrets of some calls. One that is the value of a `known` variable gets its name.
    pub(super) fn of(calls: &[Call], known: &BTreeMap<String, String>) -> Self {
        let (mut names, mut counts) = (BTreeMap::<String, String>::new(), BTreeMap::<String, usize>::new());
        for slot in calls.iter().flat_map(Call::slots) {
            for secret in secrets_in(&slot) {
                let invent = || loop {
                    let word = slot.name.to_ascii_uppercase().replace(|c: char| !c.is_ascii_alphanumeric(), "_");
                    let count = counts.entry(word.clone()).and_modify(|count| *count += 1).or_insert(1);
                    let name = format!("TEST_{word}{}", if *count > 1 { format!("_{count}") } else { String::new() });
                    if !known.contains_key(&name) && std::env::var_os(&name).is_none() {
                        break name;
                    }
                };
                let given = known.iter().find(|(_, value)| **value == secret).map(|(name, _)| name.clone());
                names.entry(secret).or_insert_with(|| given.unwrap_or_else(invent));
            }
        }
        Self { names }
    }

    pub(super) fn is_secret(slot: &Slot) -> bool {
        !secrets_in(slot).is_empty()
    }

    /// Returns a value with variables in place of its secrets, if it has any. A long secret counts under any name.
    pub(super) fn hide(&self, slot: &Slot) -> Option<String> {
        const DISTINCTIVE_LEN: usize = 8;
        let whole = (slot.text.len() >= DISTINCTIVE_LEN).then(|| slot.text.clone());
        let mut known =
            whole.into_iter().chain(secrets_in(slot)).filter_map(|secret| self.names.get_key_value(&secret));
        known.next().map(|(secret, name)| slot.text.replace(secret, &format!("{{{PREFIX}{name}}}")))
    }

    /// Returns the name and the value of each variable.
    pub(super) fn variables(&self) -> impl Iterator<Item = (&String, &String)> {
        self.names.iter().map(|(secret, name)| (name, secret))
    }

    /// Returns the values of the placeholders that a text has.
    pub(super) fn used_in(&self, text: &str) -> Vec<Capture> {
        let all = self.variables().map(|(name, secret)| Capture::new(&format!("{PREFIX}{name}"), secret));
        all.filter(|value| text.contains(&format!("{{{}}}", value.name))).collect()
    }
}

fn secrets_in(slot: &Slot) -> Vec<String> {
    // The segment before a value of a path does not announce it, as in `/token/refresh`.
    let name = if slot.part == Part::Path { "" } else { &slot.name };
    let mut all = in_variable(name, &slot.text);
    all.retain(|secret| slot.text.contains(secret));
    all.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
    all
}
