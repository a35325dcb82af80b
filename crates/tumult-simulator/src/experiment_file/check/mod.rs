//! Checks the rules of an experiment file that the types of its keys do not express.

mod clients;

use std::collections::BTreeMap;
use std::time::Duration;

use tumult_scenario::fault::ConditionInternals as _;
use tumult_sim::fault::{self, FaultKind, PlannedFault};

use super::definition::{Definition, Estimate, Hypothesis, Machine, Measure, Search, When, keyed};
use super::placeholders::{self, Number};
use super::problem::Problem;
use super::servers::Server;
use super::test::Test;
use super::{consistency, failure_mode, invariants};
pub(super) use clients::{client, request};

/// Maximum number of machines and clients. Each machine has real processes and descriptors.
const PROCESSES_MAX: usize = 256;
/// Maximum number of declared faults. The results of a run with more could exceed the limit of their readers.
const FAULTS_MAX: usize = 100_000;

/// Returns the first problem of a definition.
pub(super) fn check(definition: &Definition) -> Result<(), Problem> {
    check_keys(definition)?;
    let reason = "the experiment checks nothing; add `consistency`, `invariants`, `hypotheses` or a `test`, or give a client `verify` or `never_wrong`; only the search `auto` needs none";
    require(definition.has_checks() || definition.has_built_in_checks(), "", reason)
}

/// Does the same for a definition that needs no check of its own.
pub(super) fn check_keys(definition: &Definition) -> Result<(), Problem> {
    require(definition.title.contains(char::is_alphanumeric), "title", "the title needs at least one letter or digit")?;
    require(
        definition.machine_names().next().is_some(),
        "machines",
        "the experiment has no machines; add a machine, `servers` or `compose`",
    )?;
    let count = definition.machine_names().count() + definition.clients().count();
    let reason = format!("there are {count} machines and clients: expected at most {PROCESSES_MAX}");
    require(count <= PROCESSES_MAX, "machines", reason)?;
    let count = definition.faults.len();
    let reason = format!("there are {count} faults: expected at most {FAULTS_MAX}; divide them among several files");
    require(count <= FAULTS_MAX, "faults", reason)?;
    is_positive(definition.phases.baseline(), "phases.baseline")?;
    is_positive(definition.phases.during.0, "phases.during")?;
    definition.estimate.as_ref().map_or(Ok(()), estimate)?;
    keyed("servers", &definition.servers).try_for_each(|(key, it)| it.check(&key))?;
    let mut ports = std::collections::BTreeSet::new();
    for (key, it) in keyed("servers", &definition.servers) {
        require(
            it.port.is_none_or(|port| ports.insert(port)),
            format!("{key}.port"),
            "another server uses this port; choose a free one",
        )?;
    }
    names(definition)?;
    super::deploy::check(definition)?;
    definition.spare.0.iter().try_for_each(|name| is_among(name, definition.machine_names(), "machine", "spare"))?;
    definition.test.iter().try_for_each(Test::check)?;
    definition.disks.check()?;
    keyed("links", &definition.links).try_for_each(|(key, it)| it.check(&key, definition))?;
    definition.random_faults.iter().try_for_each(|it| it.check(definition))?;
    consistency::check(definition)?;
    crash_states(definition)?;
    definition.machines.iter().try_for_each(|it| machine(&it.key, it))?;
    definition.clients().try_for_each(|(key, it)| client(&key, it, definition))?;
    keyed("faults", &definition.faults).try_for_each(|(key, line)| fault(&key, line, definition))?;
    keyed("hypotheses", &definition.hypotheses).try_for_each(|(key, it)| hypothesis(&key, it, definition))?;
    failure_mode::check(definition)?;
    invariants::check(definition)
}

/// Parses a line of a plan, whose ID may be left out.
pub(super) fn parse_fault(line: &str) -> Result<PlannedFault, String> {
    let has_id = matches!(line.split_whitespace().nth(1), Some("at" | "on"));
    let complete = format!("{}{}", if has_id { "" } else { "f " }, line.trim());
    complete.parse().map_err(|error: tumult_sim::Error| {
        let message = error.to_string();
        let reason = message.split_once("`, at ").map_or(&*message, |(_, reason)| reason);
        format!("invalid fault, at {}", reason.replace(complete.trim(), line.trim()))
    })
}

pub(super) fn require(holds: bool, key: impl Into<String>, reason: impl Into<String>) -> Result<(), Problem> {
    if holds { Ok(()) } else { Err(Problem::at(key, reason)) }
}

pub(super) fn is_positive(duration: Duration, key: impl Into<String>) -> Result<(), Problem> {
    require(!duration.is_zero(), key, "expected a duration above 0, such as \"1s\"")
}

pub(super) fn is_ratio(value: Option<f64>, key: impl Into<String>) -> Result<(), Problem> {
    require(value.is_none_or(|x| (0.0..=1.0).contains(&x)), key, "expected a number from 0 to 1 (95 % is 0.95)")
}

pub(super) fn is_among<'a>(
    name: &str,
    known: impl Iterator<Item = &'a str>,
    what: &str,
    key: &str,
) -> Result<(), Problem> {
    let known: Vec<&str> = known.collect();
    let fix = if known.is_empty() { "declare it".to_owned() } else { format!("expected one of {}", known.join(", ")) };
    require(known.contains(&name), key, format!("there is no {what} `{name}`: {fix}"))
}

fn crash_states(definition: &Definition) -> Result<(), Problem> {
    if definition.crash_states.is_none() {
        let reason = "this key applies only to a crash-point search; add `crash_states`, or remove it";
        return require(
            definition.crash_first_start.is_none() || definition.search == Some(Search::Auto),
            "crash_first_start",
            reason,
        );
    }
    let reason = "a crash-point search has one seed and no random faults; remove this key, or `crash_states`";
    require(definition.seeds.is_none(), "seeds", reason)?;
    require(definition.random_faults.is_none(), "random_faults", reason)
}

pub(super) fn search(definition: &Definition) -> Result<(), Problem> {
    let reason = "this search has one seed, and chooses the faults itself; remove this key";
    let has_one_seed = matches!(definition.search, Some(Search::Requests | Search::Races));
    let excluded = [
        ("seeds", has_one_seed && definition.seeds.is_some()),
        ("random_faults", has_one_seed && definition.random_faults.is_some()),
    ];
    require(
        definition.crash_states.is_none() || definition.search.is_none(),
        "crash_states",
        "`search` and `crash_states` select different searches; remove one of them",
    )?;
    let is_valid =
        definition.max_faults.is_none_or(|it| definition.search == Some(Search::Requests) && (1..=2).contains(&it));
    require(is_valid, "max_faults", "expected 1 or 2, and `search = \"requests\"`")?;
    let spares = definition.random_faults.as_ref().is_some_and(|random| !random.spare.0.is_empty());
    let reason = format!("{reason}{}", if spares { ", and move `spare` to the top of the file" } else { "" });
    excluded.into_iter().try_for_each(|(key, is_set)| require(!is_set, key, &reason))
}

fn estimate(estimate: &Estimate) -> Result<(), Problem> {
    let is_time = estimate.expected_recovery_s.is_none_or(|s| s >= 0.0 && s.is_finite());
    require(is_time, "estimate.expected_recovery_s", "expected a non-negative number of seconds")?;
    is_ratio(estimate.expected_degradation, "estimate.expected_degradation")?;
    is_ratio(estimate.confidence, "estimate.confidence")
}

/// Checks that the names of all processes are host names, and differ.
fn names(definition: &Definition) -> Result<(), Problem> {
    let machines =
        definition.machines.iter().flat_map(|machine| machine.name.0.iter().map(|name| (machine.key.clone(), name)));
    let servers = keyed("servers", &definition.servers)
        .flat_map(|(key, server)| server.machine_names().iter().map(move |name| (key.clone(), name)));
    let mut seen = vec![];
    for (key, name) in servers.chain(machines).chain(definition.clients().map(|(key, client)| (key, &client.name))) {
        let key = format!("{key}.name");
        let is_valid = name.starts_with(|c: char| c.is_ascii_lowercase())
            && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || "-_.".contains(c))
            && !["everyone", "localhost"].contains(&&**name);
        let expected = "expected a lowercase host name, such as `db-1`, other than `everyone` and `localhost`";
        require(is_valid, &key, format!("invalid name `{name}`: {expected}"))?;
        require(
            !seen.contains(&name) && definition.tested() != Some(name),
            key,
            format!("the name `{name}` is taken; choose another"),
        )?;
        seen.push(name);
    }
    Ok(())
}

fn machine(key: &str, machine: &Machine) -> Result<(), Problem> {
    if machine.image.is_some() {
        let reason = "an image has no prepared disk; let its entry point do that work, or use `one_off`";
        require(machine.prepare.is_empty(), format!("{key}.prepare"), reason)?;
    } else {
        require(!machine.command.0.is_empty(), key, "the key `command` is missing; add it, or an `image`")?;
        let reason = "only an image has an entry point; add `image`, or put these words into `command`";
        require(machine.entrypoint.is_none(), format!("{key}.entrypoint"), reason)?;
        require(machine.init.is_none(), format!("{key}.init"), "only an image has an init; add `image`, or remove it")?;
        let reason = "the old release has no image; add `image`, or name a command in `upgrade`";
        require(machine.upgrade_image.is_none(), format!("{key}.upgrade_image"), reason)?;
    }
    machine.directory.iter().try_for_each(|path| is_simulated_path(format!("{key}.directory"), path))?;
    files(key, &machine.files)?;
    let restarts = machine.restarts();
    require(
        !(restarts && machine.one_off),
        format!("{key}.restart"),
        "the command is `one_off`; remove one of these keys",
    )?;
    let within = machine.restart_limit.map(|limit| limit.within);
    for (name, span) in [("restart_delay", machine.restart_delay), ("restart_limit.within", within)] {
        let Some(span) = span else { continue };
        require(restarts, format!("{key}.{name}"), "the command is never restarted; add `restart`")?;
        is_positive(span.0, format!("{key}.{name}"))?;
    }
    if let Some(ready) = &machine.ready {
        let has_condition =
            machine.one_off || ready.port.is_some() || ready.output.is_some() || ready.command.is_some();
        require(has_condition, format!("{key}.ready"), "there is no condition; add `port`, `output` or `command`")?;
        require(ready.port != Some(0), format!("{key}.ready.port"), "expected a port from 1 to 65535")?;
        let is_line = ready.output.as_ref().is_none_or(|text| !text.is_empty() && !text.contains('\n'));
        require(is_line, format!("{key}.ready.output"), "expected non-empty text without line breaks")?;
        ready.within.map_or(Ok(()), |within| is_positive(within.0, format!("{key}.ready.within")))?;
    }
    let probe = machine.ready.iter().flat_map(|ready| &ready.command).map(|words| ("ready.command", words));
    let commands = machine.prepare.iter().map(|words| ("prepare", words)).chain([("command", &machine.command)]);
    let upgrade = machine.upgrade.iter().map(|words| ("upgrade", words));
    let texts =
        commands.chain(probe).chain(upgrade).flat_map(|(name, words)| words.0.iter().map(move |word| (name, word)));
    // Braces in a Compose file belong to its programs.
    if machine.service.is_none() {
        are_spelt_right(key, texts.chain(machine.env.values().map(|value| ("env", value))), Number::Unneeded)?;
    }
    variables(key, &machine.env)
}

fn is_simulated_path(key: String, path: &str) -> Result<(), Problem> {
    require(path.starts_with('/'), key, format!("`{path}` is on the simulated disk: begin it with `/`"))
}

pub(super) fn files(key: &str, files: &BTreeMap<String, String>) -> Result<(), Problem> {
    files.keys().try_for_each(|path| is_simulated_path(format!("{key}.files.{path}"), path))
}

pub(super) fn variables(key: &str, env: &BTreeMap<String, String>) -> Result<(), Problem> {
    env.keys().try_for_each(|name| {
        let reason = format!("invalid name `{name}`: expected a word without `=`");
        require(!name.is_empty() && !name.contains('='), format!("{key}.env"), reason)
    })
}

/// Checks the placeholders of texts, each of which has the name of its key below `key`.
fn are_spelt_right(
    key: &str,
    mut texts: impl Iterator<Item = (&'static str, impl AsRef<str>)>,
    number: Number,
) -> Result<(), Problem> {
    texts.try_for_each(|(name, text)| {
        let Some(word) = placeholders::misspelt(text.as_ref(), number) else { return Ok(()) };
        let reason = format!("unknown placeholder `{{{word}}}`: expected `{{n}}`, `{{n:08}}` or `{{machine}}`");
        Err(Problem::at(format!("{key}.{name}"), reason))
    })
}

pub(super) fn fault(key: &str, line: &str, definition: &Definition) -> Result<(), Problem> {
    let fault = parse_fault(line).map_err(|reason| Problem::at(key, reason))?;
    let (at, request) = match &fault.when {
        fault::When::At(at) => (at.since_start(), None),
        fault::When::On(condition) => {
            let why = "a fault in an experiment file needs a time or a request; write `at`, `on request` or `on reply`";
            let pattern = condition.pattern().ok_or_else(|| Problem::at(key, why))?;
            for name in condition.process().into_iter().chain(&pattern.to) {
                is_among(name, definition.process_names(), "machine or client", key)?;
            }
            (Duration::ZERO, Some(pattern))
        }
    };
    let kind = fault.what.kind();
    let needs_request =
        [FaultKind::Disconnect, FaultKind::Reject, FaultKind::Withhold, FaultKind::Race].contains(&kind);
    require(
        request.is_some() || !needs_request,
        key,
        format!("`{kind}` acts on a request; write `on request` and the text to match"),
    )?;
    let rules: Vec<String> = definition.servers.iter().flat_map(Server::rules).collect();
    if let (fault::What::Rule(name), [_, ..]) = (&fault.what, &rules[..]) {
        is_among(name, rules.iter().map(String::as_str), "S3 fault", key)?;
    } else if let Some(why) = why_unusable(kind) {
        return Err(Problem::at(key, format!("an experiment file cannot use `{kind}`: {why}; choose another fault")));
    }
    let time = definition.time_for_faults();
    let reason = if definition.has_phases() {
        format!("DURING ends after {time:?}, before this fault; move it, or lengthen `phases.during`")
    } else {
        format!("the workloads end after {time:?}, before this fault; move it, or lengthen their `duration`")
    };
    let ends_with_test = definition.outer_test.is_some() || definition.test.is_some() && !definition.has_phases();
    require(at < time || ends_with_test, key, reason)?;
    for name in fault.what.processes() {
        is_among(name, definition.process_names(), "machine or client", key)?;
        let has_release =
            definition.machines.iter().any(|machine| machine.new_command().is_some() && machine.name.0.contains(name));
        let reason = format!("`{name}` has no new release; give its machine an `upgrade` key");
        let needs_release = match &fault.what {
            fault::What::Deploy(_, rollout) => *rollout != fault::Rollout::Unchanged,
            _ => [FaultKind::Upgrade, FaultKind::Rollback].contains(&kind),
        };
        require(has_release || !needs_release || definition.deploy.is_tested, key, reason)?;
    }
    Ok(())
}

pub(super) fn why_unusable(kind: FaultKind) -> Option<&'static str> {
    Some(match kind {
        FaultKind::NameFailure | FaultKind::StaleName | FaultKind::NameChange => "only a Rust test can declare a name",
        FaultKind::Cancel => "only a Rust test has cancellable futures",
        FaultKind::Rule => "only a Rust test can declare a rule",
        FaultKind::CpuTheft | FaultKind::MemoryPressure => "executables do not use the simulated processor or memory",
        _ => return None,
    })
}

pub(super) fn limits(key: &str, min: Option<f64>, max: Option<f64>) -> Result<(), Problem> {
    for (name, limit) in [("min", min), ("max", max)] {
        require(limit.is_none_or(f64::is_finite), format!("{key}.{name}"), "expected a finite number")?;
    }
    require(min.zip(max).is_none_or(|(min, max)| min <= max), format!("{key}.max"), "it is below `min`; swap them")
}

fn hypothesis(key: &str, hypothesis: &Hypothesis, definition: &Definition) -> Result<(), Problem> {
    let key_of = |name: &str| format!("{key}.{name}");
    let Hypothesis { title, of, measure, min, max, equals, over, when } = hypothesis;
    require(!title.trim().is_empty(), key_of("title"), "the title is empty; write the claim")?;
    let clients = definition.clients().map(|(_, client)| &*client.name);
    is_among(of, clients, "probe or workload", &key_of("of"))?;
    require(!when.is_empty(), key_of("when"), "the list is empty; choose from `before`, `during` and `after`")?;
    let is_rare = definition.clients().any(|(_, it)| it.name == *of && it.every.0 > definition.phases.during.0);
    let reason = "DURING could have no request of this client; shorten its `every`, or lengthen `phases.during`";
    require(!is_rare || !when.contains(&When::During), key_of("of"), reason)?;

    if *measure == Measure::Availability {
        is_ratio(*min, key_of("min")).and(is_ratio(*max, key_of("max")))?;
    }
    limits(key, *min, *max)?;
    let accepts_all = *measure == Measure::Availability && min.unwrap_or(0.0) <= 0.0 && max.unwrap_or(1.0) >= 1.0;
    let has_limit = min.is_some() || max.is_some();
    require(has_limit != equals.is_some(), key, "expected `min`, `max` or both, or else `equals`")?;
    require(!(has_limit && accepts_all), key_of("min"), "the hypothesis accepts every availability; raise `min`")?;
    let reason = "only a value can be compared with text; write `min` and `max`, or set `measure` to \"value\"";
    require(equals.is_none() || *measure == Measure::Value, key_of("equals"), reason)?;

    let Some(over) = over else { return Ok(()) };
    is_positive(over.0, key_of("over"))?;
    let reason = "only the latest value is checked; remove this key";
    require(*measure != Measure::Value, key_of("over"), reason)?;
    let (baseline, during) = (definition.phases.baseline(), definition.phases.during.0);
    let available = if when.iter().all(|when| *when == When::After) { 2 * baseline + during } else { baseline };
    let reason = format!("the first check would overlap the warm-up; choose at most {available:?}");
    require(over.0 <= available, key_of("over"), reason)
}
