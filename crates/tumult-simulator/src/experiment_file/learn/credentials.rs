//! [`Credentials`]: the secrets that a test has sent, and the variables that stand for them in its flows.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::Path;

use tumult_runner::command::secrets::in_variable;

use super::call::{COOKIE, Call, Part, Slot};
use super::flow::Step;
use crate::experiment_file::placeholders::Capture;
use crate::experiment_file::variables::PREFIX;

/// A shorter value of a variable would also occur by chance.
const LEN_MIN: usize = 6;

#[derive(Debug)]
pub(super) struct Credentials {
    /// The name of the variable for each secret.
    names: BTreeMap<String, String>,
    /// The secrets that the user has passed, which count wherever they occur.
    passed: Vec<String>,
}

impl Credentials {
    /// Finds the secrets of some calls. One that is the value of a `known` variable gets its name, and the values of the
    /// `passed` ones are all secrets.
    pub(super) fn of(calls: &[Call], known: &BTreeMap<String, String>, passed: &[String]) -> Self {
        let is_secret = |(name, value): &(&String, &String)| {
            let is_passed = passed.contains(name) && !Path::new(value).exists();
            value.len() >= LEN_MIN && (is_passed || in_variable(name, value).contains(value))
        };
        let given = known.iter().filter(is_secret).map(|(name, value)| (value.clone(), name.clone()));
        let (mut names, mut counts): (BTreeMap<_, _>, BTreeMap<String, usize>) = (given.collect(), BTreeMap::new());
        let mut passed: Vec<String> = names.keys().cloned().collect();
        passed.sort_by_key(|secret| Reverse(secret.len()));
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
        Self { names, passed }
    }

    pub(super) fn is_secret(slot: &Slot) -> bool {
        !secrets_in(slot).is_empty()
    }

    /// Returns a value with variables in place of its secrets, if it has any. A long secret counts under any name.
    pub(super) fn hide(&self, slot: &Slot) -> Option<String> {
        const DISTINCTIVE_LEN: usize = 8;
        let whole = (slot.text.len() >= DISTINCTIVE_LEN).then(|| slot.text.clone());
        let mut secrets: Vec<String> = whole.into_iter().chain(secrets_in(slot)).chain(self.passed.clone()).collect();
        secrets.retain(|secret| slot.text.contains(secret) && self.names.contains_key(secret));
        secrets.sort_by_key(|secret| Reverse(secret.len()));
        (!secrets.is_empty()).then(|| self.without(&slot.text, &secrets))
    }

    /// Replaces the passed secrets that a step has outside its values, as within an upload.
    pub(super) fn hide_in(&self, step: &mut Step) {
        for text in step.headers.iter_mut().map(|(_, value)| value).chain([&mut step.url, &mut step.send]) {
            *text = self.without_passed(text);
        }
    }

    pub(super) fn without_passed(&self, text: &str) -> String {
        self.without(text, &self.passed)
    }

    /// Replaces these secrets, of which the longest come first.
    fn without(&self, text: &str, secrets: &[String]) -> String {
        let Some((secret, shorter)) = secrets.split_first() else { return text.into() };
        let parts: Vec<String> = text.split(secret).map(|part| self.without(part, shorter)).collect();
        parts.join(&format!("{{{PREFIX}{}}}", self.names[secret]))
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
    let mut all = if name == COOKIE { vec![slot.text.clone()] } else { in_variable(name, &slot.text) };
    all.retain(|secret| slot.text.contains(secret));
    all.sort_by_key(|secret| Reverse(secret.len()));
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_secret_of_a_text_is_replaced() {
        let call = Call { body: Some("password=kq7vw2zx api_key=mp4hd9rt".into()), ..Call::default() };
        let credentials = Credentials::of(std::slice::from_ref(&call), &BTreeMap::new(), &[]);
        let step = call.rewrite(&mut |slot| credentials.hide(&slot));
        assert_eq!(step.send, "password={env.TEST_TEXT} api_key={env.TEST_TEXT_2}");
    }
}
