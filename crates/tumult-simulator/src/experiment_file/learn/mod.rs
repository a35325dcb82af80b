//! `tumult learn`: turns the HTTP traffic of an existing test into the flows of an experiment file.
//!
//! 1. `runs` records each `call` of the test. `links` finds the reply or the write from which each of its values comes.
//! 2. A `chain` is one guess at a `flow` for a writing route, with `patterns` for its captures and without its `credentials`.
//! 3. A `trial` tries the guesses against the simulated service, and `file` adds those that work together.
//!
//! *Must never* write a flow that it has not seen pass, or a secret into an experiment.

mod call;
mod chain;
mod credentials;
mod file;
mod flow;
mod links;
mod patterns;
mod runs;
mod trial;

use std::collections::BTreeSet;
use std::io::Write as _;
use std::path::Path;
use std::sync::Arc;

use tumult_base::{counted, fixed_words, shortened};
use tumult_runner::search::command_name;
use tumult_runner::text::{shell_words, visible};

use super::definition::Definition;
use super::secrets::{Secrets, hide_in_invalid};
use super::syntax::Syntax;
use super::test::Test;
use super::{load, variables};
use chain::Chain;
use credentials::Credentials;
use flow::Flow;
use runs::Traffic;
use trial::Sources;

/// The name of the client that tries the flows.
const LEARNER: &str = "tumult-learner";
/// Maximum number of the writing routes of a test. Each becomes a client.
const ROUTES_MAX: usize = 200;
/// Maximum number of characters in the name of a client, and in the reason for an omission.
const NAME_LEN_MAX: usize = 50;
const REASON_LEN_MAX: usize = 300;

/// A method and a path by which the test writes.
#[derive(Clone, Debug)]
struct Route {
    name: String,
    /// The name of its flow.
    client: String,
    /// The indexes of its successful calls.
    writes: Vec<usize>,
    /// Whether its flow begins with the first reads of the test.
    has_preamble: bool,
    /// Its chain or the reason for which it has none, once that is known.
    result: Option<Result<Chain, String>>,
    /// Whether it may damage other flows, so that it must run once more: a guess has done so, or there was no other flow yet.
    is_suspect: bool,
}

impl Route {
    const fn is_learned(&self) -> bool {
        matches!(self.result, Some(Ok(_)))
    }

    const fn is_open(&self) -> bool {
        self.result.is_none() || self.is_suspect
    }
}

/// Learns from a `command` with the `settings` of `--env`, or else from the `test` of the file.
///
/// # Errors
/// Returns the message for an invalid file, or for a test whose traffic is of no use.
pub(crate) fn run(path: &Path, settings: &[String], command: &[String]) -> Result<(), String> {
    if Syntax::of(&path.to_string_lossy())? != Syntax::Toml {
        return Err(format!("flows are written in TOML; pass a `.toml` file instead of {}", path.display()));
    }
    let next = format!("{} run {}", command_name(), shell_words([path.to_string_lossy()]));
    if !path.exists() {
        say(&format!("wrote {} with the services of {}", path.display(), file::draft(path)?));
        if command.is_empty() {
            load(path, |_| ())?;
            say(&format!("add flows with `{} learn -- COMMAND`, or search the starts with `{next}`", command_name()));
            return Ok(());
        }
    }
    let (_, _, whole) = load(path, |_| ()).inspect_err(|_| hide_in_invalid(path))?;
    file::with_flows(path, &[Flow::default()])?;
    let mut definition = system_with_test(path, settings, command)?;
    let mut secrets = Secrets::of(&mut definition);
    let definition = Box::leak(Box::new(definition));
    say("recording the requests of the test");
    let traffic = runs::record(definition, path);
    let known = definition.test.iter().flat_map(|test| test.env.clone()).chain(variables::stored(path)?);
    let credentials = Credentials::of(&traffic.recording.calls, &known.collect(), settings);
    secrets.values.extend(credentials.variables().map(|(_, secret)| secret.clone()));
    secrets.hide_in(path.parent().unwrap_or(path), &[&path.to_string_lossy()]);
    let routes = routes_of(&traffic, &credentials)?;
    if let Some(failure) = &traffic.failure {
        say(&format!("the test has failed, so routes may be missing: {failure}"));
    }
    add_flows(path, &Arc::new(Sources { definition, recording: traffic.recording, credentials }), routes, &whole)?;
    say(&format!("next: {next}{}", if whole.has_checks() { " --search auto" } else { "" }));
    Ok(())
}

/// Reads the machines of a file, without its clients, checks and faults, and with the test that is recorded.
fn system_with_test(path: &Path, variables: &[String], command: &[String]) -> Result<Definition, String> {
    let variable = |text: &String| {
        let passed =
            || std::env::var(text).map_err(|_| format!("the variable `{text}` is not set; write `--env {text}=VALUE`"));
        text.split_once('=')
            .map_or_else(|| Ok((text.clone(), passed()?)), |(name, value)| Ok((name.into(), value.into())))
    };
    let variables = variables.iter().map(variable).collect::<Result<Vec<(String, String)>, String>>()?;
    let (_, _, definition) = load(path, |definition| {
        let Definition { workload, probes, hypotheses, consistency, invariants, faults, .. } = definition;
        (*workload, *probes, *hypotheses, *consistency, *invariants, *faults) = Default::default();
        (definition.random_faults, definition.failure_mode, definition.crash_states) = (None, None, None);
        if !command.is_empty() {
            definition.test = Some(Test::of(command));
        }
        definition.test.iter_mut().for_each(|test| test.env.extend(variables.iter().cloned()));
    })?;
    let example = format!("{} learn -- pytest tests/api", command_name());
    let missing =
        || format!("there is nothing to learn from; name a command that sends HTTP requests, as in `{example}`");
    definition.test.is_some().then_some(definition).ok_or_else(missing)
}

/// Learns the routes that the file with this `whole` definition lacks, and adds their flows to it.
fn add_flows(path: &Path, sources: &Arc<Sources>, routes: Vec<Route>, whole: &Definition) -> Result<(), String> {
    let (total, requests) = (routes.len(), counted(sources.recording.calls.len(), "request"));
    say(&format!("trying flows for {} among {requests}", counted(total, "writing route")));
    // The known routes are tried too, since a new flow must not damage theirs.
    let is_new = |name: &String| whole.clients().all(|(_, client)| client.name != *name);
    let mut routes = best_chains(sources, path, routes)?;
    let mut flows = keep_compatible(sources, path, &mut routes, whole.workload.len() + 1)?;
    flows.retain(|flow| is_new(&flow.name));
    routes.retain(|route| is_new(&route.client));
    for route in &routes {
        say(&describe(route));
    }
    let covered = total - routes.len() + flows.len();
    if covered == 0 {
        return Err("no flow passes repeatedly; docs/reference/learning.md lists the usual causes".into());
    }
    if !flows.is_empty() {
        let text = file::with_flows(path, &flows)?;
        store_secrets(path, &sources.credentials, &text)?;
        file::replace(path, &text)?;
    }
    let (flows, total) = (counted(flows.len(), "flow"), counted(total, "writing route"));
    say(&format!("added {flows} to {}, which covers {covered} of {total}", path.display()));
    Ok(())
}

/// Tries the routes. If most of them fail, it tries them again after the first reads of the test.
fn best_chains(sources: &Arc<Sources>, path: &Path, routes: Vec<Route>) -> Result<Vec<Route>, String> {
    let count = |routes: &[Route]| routes.iter().filter(|route| route.is_learned()).count();
    let plain = runs::find_chains(sources, path, routes.clone())?;
    if 2 * count(&plain) >= routes.iter().filter(|route| route.is_open()).count()
        || sources.recording.preamble().next().is_none()
    {
        return Ok(plain);
    }
    let routes = routes.into_iter().map(|route| Route { has_preamble: true, ..route }).collect();
    let prepared = runs::find_chains(sources, path, routes)?;
    Ok(if count(&prepared) > count(&plain) { prepared } else { plain })
}

/// Stores the variables in the `text` of an experiment, unless its next run would find them anyway.
fn store_secrets(path: &Path, credentials: &Credentials, text: &str) -> Result<(), String> {
    let is_new = |(name, secret): &(&String, &String)| {
        text.contains(&format!("{{{}{name}}}", variables::PREFIX))
            && variables::value_of(name, path).as_ref() != Ok(secret)
    };
    let new: Vec<_> = credentials.variables().filter(is_new).collect();
    if !new.is_empty() {
        file::store(path, &new)?;
        let file = variables::file_beside(path);
        say(&format!("wrote {} to {}; keep that file out of git", counted(new.len(), "secret"), file.display()));
    }
    Ok(())
}

/// Returns the writing routes. Those with a password come last, since a service may give its first user special rights.
fn routes_of(traffic @ Traffic { recording, .. }: &Traffic, credentials: &Credentials) -> Result<Vec<Route>, String> {
    let mut names = BTreeSet::new();
    let route = |(name, mut writes): (String, Vec<usize>)| {
        let name = credentials.without_passed(&name);
        let words = fixed_words(&name).collect::<Vec<_>>().join("-").to_ascii_lowercase();
        let words: String = words.chars().take(NAME_LEN_MAX).collect();
        let client = free_name(&words, "-", |name| names.insert(name.clone()));
        let status = recording.calls[writes[0]].status;
        writes.retain(|write| recording.calls[*write].has_succeeded());
        let has_success = !writes.is_empty();
        writes.retain(|write| recording.calls[*write].body.is_some());
        let reason = if has_success {
            "its body is no text".into()
        } else {
            format!("it never succeeds in the test, which gets status {status}")
        };
        Route {
            name,
            client,
            result: writes.is_empty().then_some(Err(reason)),
            is_suspect: false,
            has_preamble: false,
            writes,
        }
    };
    let mut routes: Vec<Route> = recording.writing_routes().into_iter().map(route).collect();
    routes.sort_by_key(|route| route.writes.first().is_some_and(|write| recording.calls[*write].sends_password()));
    match routes.len() {
        0 => Err(why_no_writes(traffic)),
        1..=ROUTES_MAX => Ok(routes),
        count => Err(format!("the test has {count} writing routes: expected at most {ROUTES_MAX}; run a part of it")),
    }
}

fn why_no_writes(Traffic { recording, is_encrypted, failure }: &Traffic) -> String {
    match (failure, recording.calls.len()) {
        _ if *is_encrypted => "the test uses TLS, which hides its requests; let it use plain HTTP".into(),
        (Some(failure), 0) => {
            format!("no request has reached a machine; only its `ready.port` is on `localhost`: {failure}")
        }
        (Some(failure), _) => format!("the run has failed before any write: {failure}"),
        (None, 0) => {
            "the test has sent no HTTP request to a machine of the file, and a client that calls the application \
                      within its own process is not seen; point it at `localhost` and the machine's `ready.port`"
                .into()
        }
        (None, count) => {
            format!("the test has sent {}, but no write; choose tests that change data", counted(count, "request"))
        }
    }
}

/// Drops flows until the others pass together, and returns those.
fn keep_compatible(
    sources: &Arc<Sources>,
    path: &Path,
    routes: &mut [Route],
    first_tag: usize,
) -> Result<Vec<Flow>, String> {
    loop {
        let flows = runs::flows_of(sources, routes, first_tag);
        let failures = if flows.is_empty() { vec![] } else { runs::run_together(sources, path, &flows)? };
        let failed: Vec<(&Flow, String)> =
            flows.iter().zip(failures).filter_map(|(flow, why)| Some((flow, why?))).collect();
        if failed.is_empty() {
            return Ok(flows);
        }
        for (flow, why) in failed {
            let route = routes.iter_mut().find(|route| route.client == flow.name).expect("each flow has a route");
            route.result = Some(Err(format!("it passes alone, but beside the other flows {why}")));
        }
    }
}

fn describe(Route { name, result, .. }: &Route) -> String {
    match result.as_ref().expect("all routes were tried") {
        Ok(Chain { read: Some(_), .. }) => format!("  learned   {name}"),
        Ok(_) => format!("  learned   {name}, but no read shows its effect"),
        Err(why) => format!("  left out  {name}: {}", shortened(&visible(why).replace('\n', " "), REASON_LEN_MAX)),
    }
}

/// Returns a word, or else that word with the first number that makes it free.
fn free_name(word: &str, separator: &str, is_free: impl FnMut(&String) -> bool) -> String {
    let numbered = (2..u32::MAX).map(|number| format!("{word}{separator}{number}"));
    std::iter::once(word.into()).chain(numbered).find(is_free).expect("there are fewer names than numbers")
}

fn say(line: &str) {
    // There is no other place to report a write error.
    _ = writeln!(std::io::stderr(), "{}", visible(line));
}
