//! The facts about the steps of a flow that follow from their declarations.

use tumult_scenario::audit::Step;

use crate::experiment_file::definition::{Client, Request};
use crate::experiment_file::placeholders::{Capture, Placeholders};
use crate::experiment_file::request::sample_captures;

/// Number of characters that the description of a long step keeps at each end.
const SHOWN: usize = 32;

pub(in crate::experiment_file) fn of(client: &Client) -> Vec<Step> {
    let captures = own_captures(client);
    let values = Placeholders { machine: None, number: Some(1), captures: &captures };
    let step = |request: &Request| Step {
        words: describe(request),
        is_read: request.is_read(),
        status: request.status,
        redirects: false,
        logs_in: false,
        is_specific: request
            .texts()
            .any(|(key, text)| !["expect", "headers"].contains(&key) && values.fill(text) != *text),
    };
    Step::numbered(client.request.0.iter().map(step).collect())
}

/// Returns the named groups of a flow without those of its setup, each with a sample value.
pub(super) fn own_captures(client: &Client) -> Vec<Capture> {
    let of_setup = client.setup.iter().fold(vec![], |known, step| [sample_captures(step, &known), known].concat());
    client.request.sample_captures(&of_setup)
}

fn describe(request: &Request) -> String {
    let mut text: Vec<char> = full_description(request).chars().collect();
    if text.len() > 2 * SHOWN + 1 {
        text.splice(SHOWN..text.len() - SHOWN, ['…']);
    }
    text.into_iter().collect()
}

fn full_description(request: &Request) -> String {
    if let Some(url) = &request.http {
        let path = url.splitn(4, '/').nth(3).and_then(|rest| rest.split('?').next());
        return format!("{} /{}", request.method().to_ascii_uppercase(), path.unwrap_or_default());
    }
    let texts = request.texts().filter(|(key, _)| *key != "expect").flat_map(|(_, text)| text.split_whitespace());
    let mut words: Vec<&str> = texts.collect();
    // The path of a program differs between machines.
    if let Some(program) = words.first_mut() {
        *program = program.rsplit('/').next().unwrap_or_default();
    }
    words.join(" ")
}
