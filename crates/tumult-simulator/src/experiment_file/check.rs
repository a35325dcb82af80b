//! Checks the rules of an experiment file that the types of its keys do not express.

use std::time::Duration;

use tumult_scenario::fault::ConditionInternals as _;
use tumult_sim::fault::{self, FaultKind, PlannedFault};

use super::definition::{Client, Definition, Estimate, Hypothesis, Machine, Measure, Request, When, keyed};
use super::placeholders::{self, Capture, Number, Placeholders};
use super::problem::Problem;
use super::request::sample_captures;
use super::restart::Restart;
use super::servers::{Server, ServerKind};
use super::{consistency, failure_mode, invariants, jobs};

/// Maximum number of requests that a client starts in one run. All results are kept until its end.
const REQUESTS_MAX: u128 = 1_000_000;
/// Maximum number of requests of a client that wait at the same time. Each has a thread and a connection.
const WAITING_MAX: u128 = 300;
/// Maximum number of machines and clients. Each machine has real processes and descriptors.
const PROCESSES_MAX: usize = 256;

/// Returns the first problem of a definition.
pub(super) fn check(definition: &Definition) -> Result<(), Problem> {
    check_keys(definition)?;
    let reason =
        "the experiment checks nothing; add `consistency`, `invariants`, `hypotheses`, or `verify` to a client";
    require(!definition.hypotheses.is_empty() || definition.checks_data(), "", reason)
}

/// Does the same for a definition that needs no check of its own.
pub(super) fn check_keys(definition: &Definition) -> Result<(), Problem> {
    require(definition.title.contains(char::is_alphanumeric), "title", "the title needs at least one letter or digit")?;
    require(
        definition.machine_names().next().is_some(),
        "machines",
        "the experiment has no machines; add a machine or `servers`",
    )?;
    let count = definition.machine_names().count() + definition.clients().count();
    let reason = format!("there are {count} machines and clients: expected at most {PROCESSES_MAX}");
    require(count <= PROCESSES_MAX, "machines", reason)?;
    is_positive(definition.phases.baseline.0, "phases.baseline")?;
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
    definition.disks.check()?;
    keyed("links", &definition.links).try_for_each(|(key, it)| it.check(&key, definition))?;
    definition.random_faults.iter().try_for_each(|it| it.check(definition))?;
    consistency::check(definition)?;
    crash_states(definition)?;
    keyed("machines", &definition.machines).try_for_each(|(key, it)| machine(&key, it))?;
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
        return require(definition.crash_first_start.is_none(), "crash_first_start", reason);
    }
    let reason = "a crash-point search has one seed and no random faults; remove this key, or `crash_states`";
    require(definition.seeds.is_none(), "seeds", reason)?;
    require(definition.random_faults.is_none(), "random_faults", reason)
}

pub(super) fn search(definition: &Definition) -> Result<(), Problem> {
    let reason = "a request search has one seed, and chooses the faults itself; remove this key";
    let excluded = [
        ("seeds", definition.seeds.is_some()),
        ("random_faults", definition.random_faults.is_some()),
        ("crash_states", definition.crash_states.is_some()),
    ];
    let is_valid = definition.max_faults.is_none_or(|it| definition.search.is_some() && (1..=2).contains(&it));
    require(is_valid, "max_faults", "expected 1 or 2, and `search = \"requests\"`")?;
    excluded.into_iter().try_for_each(|(key, is_set)| require(!is_set || definition.search.is_none(), key, reason))
}

fn estimate(estimate: &Estimate) -> Result<(), Problem> {
    let is_time = estimate.expected_recovery_s.is_none_or(|s| s >= 0.0 && s.is_finite());
    require(is_time, "estimate.expected_recovery_s", "expected a non-negative number of seconds")?;
    is_ratio(estimate.expected_degradation, "estimate.expected_degradation")?;
    is_ratio(estimate.confidence, "estimate.confidence")
}

/// Checks that the names of all processes are host names, and differ.
fn names(definition: &Definition) -> Result<(), Problem> {
    let machines = keyed("machines", &definition.machines)
        .flat_map(|(key, machine)| machine.name.0.iter().map(move |name| (key.clone(), name)));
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
        require(!seen.contains(&name), key, format!("the name `{name}` is taken; choose another"))?;
        seen.push(name);
    }
    Ok(())
}

fn machine(key: &str, machine: &Machine) -> Result<(), Problem> {
    let directory = machine.directory.iter().map(|path| (format!("{key}.directory"), path));
    for (key, path) in directory.chain(machine.files.keys().map(|path| (format!("{key}.files.{path}"), path))) {
        require(path.starts_with('/'), key, format!("`{path}` is on the simulated disk: begin it with `/`"))?;
    }
    let restarts = machine.restart != Restart::No;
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
    are_spelt_right(key, texts.chain(machine.env.values().map(|value| ("env", value))), Number::Unneeded)?;
    machine.env.keys().try_for_each(|name| {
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

fn client(key: &str, client: &Client, definition: &Definition) -> Result<(), Problem> {
    let (phases, every) = (&definition.phases, client.every.0);
    let key_of = |name: &str| format!("{key}.{name}");
    is_positive(every, key_of("every"))?;
    let reason = "the interval is longer than `phases.baseline`, which would have no request; shorten it";
    require(every <= phases.baseline.0, key_of("every"), reason)?;
    let outage = definition.random_faults.as_ref().and_then(|it| it.long_outage).map_or(Duration::ZERO, |it| it.0);
    let length = phases.warmup.0 + 2 * (phases.baseline.0 + outage) + phases.during.0;
    let reason = format!("a run would have more than {REQUESTS_MAX} requests; choose a longer interval");
    require(length.as_nanos() / every.as_nanos() <= REQUESTS_MAX, key_of("every"), reason)?;
    let longest = client.request.longest();
    let reason = format!(
        "more than {WAITING_MAX} requests could be pending at once; choose a longer interval or a shorter timeout"
    );
    require(longest.as_nanos() / every.as_nanos() <= WAITING_MAX, key_of("every"), reason)?;
    let reason = "the attempts can take longer than `phases.baseline`, so a hang could go unnoticed; shorten \
                  `timeout`, make fewer `attempts`, or lengthen the phase";
    require(longest <= phases.baseline.0, key_of("request.timeout"), reason)?;

    jobs::check(key, client)?;
    requests_of(key, client, definition)
}

/// Checks the requests of a client, each of which can use the named groups of those before it.
fn requests_of(key: &str, client: &Client, definition: &Definition) -> Result<(), Problem> {
    let mut captures = vec![];
    for (key, it) in keyed(&format!("{key}.setup"), &client.setup) {
        request(&key, it, (Number::Unneeded, &captures), definition)?;
        captures.extend(sample_captures(it, &captures));
    }
    let own = sample_captures(&client.request, &captures);
    let reader =
        client.verify.iter().map(|it| ("verify", it)).chain(client.effects.iter().map(|it| ("effects", it))).next();
    let number = match reader {
        Some((_, reader)) if reader.uses(&own) => Number::Unneeded,
        Some(_) => Number::MissingForVerify,
        None => Number::Missing,
    };
    request(&format!("{key}.request"), &client.request, (number, &captures), definition)?;
    let Some((name, reader)) = reader else { return Ok(()) };
    let key = format!("{key}.{name}");
    let reason = "without `expect`, a request over TCP reads no reply, and so verifies nothing; add `expect`";
    require(reader.tcp.is_none() || reader.expect.is_some(), &key, reason)?;
    let may_get_two_ids = client.request.attempts() > 1 && reader.uses(&own);
    let reason = "a retry can create the job again under a different ID, which would go unnoticed; count by `{n}`";
    require(!may_get_two_ids || client.claims != Some(jobs::Delivery::ExactlyOnce), &key, reason)?;
    let is_boolean = reader.has_redis_command(&["exists", "hexists", "sismember"]);
    let reason = "this command cannot show a second effect; count the effects, as with INCR and GET";
    require(!is_boolean || client.claims != Some(jobs::Delivery::ExactlyOnce), &key, reason)?;
    if client.verify.is_some() {
        require(
            !reader.is_query() || reader.expect.is_some(),
            &key,
            "a query succeeds even if it finds nothing; add `expect`",
        )?;
        let pattern = reader.expect.as_ref().and_then(|expect| regex_lite::Regex::new(expect).ok());
        let accepts_all = pattern.is_some_and(|pattern| pattern.is_match("") && pattern.is_match("?"));
        require(
            !accepts_all,
            format!("{key}.expect"),
            "every reply matches, so this verifies nothing; match the expected data",
        )?;
    }
    request(&key, reader, (number, &[own, captures].concat()), definition)
}

/// Finds the server of a request by `sql` or `redis`.
fn login(key: &str, request: &Request, definition: &Definition) -> Result<(), Problem> {
    let (kinds, what): (&[_], _) = match request {
        Request { sql: Some(_), .. } => (&[ServerKind::Postgres, ServerKind::Mariadb], "SQL server"),
        Request { redis: Some(_), .. } => (&[ServerKind::Redis], "Redis"),
        _ => {
            return require(
                request.server.is_none(),
                format!("{key}.server"),
                "this key applies only to `sql` and `redis`; remove it",
            );
        }
    };
    let mut fitting: Vec<_> = definition.servers.iter().filter(|it| kinds.contains(&it.kind)).collect();
    if let Some(name) = &request.server {
        is_among(name, fitting.iter().map(|it| &*it.name), what, &format!("{key}.server"))?;
        fitting.retain(|it| it.name == *name);
    }
    require(!fitting.is_empty(), key, format!("`servers` has no {what}; add one, or use `command`"))?;
    require(fitting.len() == 1, key, "several servers match; name one with `server`")?;
    request.login.get_or_init(|| fitting[0].login());
    Ok(())
}

/// Checks a request that can use these `captures`. `without_number` applies if none of its texts has `{n}`.
pub(super) fn request(
    key: &str,
    request: &Request,
    (without_number, captures): (Number, &[Capture]),
    definition: &Definition,
) -> Result<(), Problem> {
    let key_of = |name: &str| format!("{key}.{name}");
    let kinds = [
        request.http.is_some(),
        request.tcp.is_some(),
        request.sql.is_some(),
        request.redis.is_some(),
        request.command.is_some(),
    ];
    require(
        kinds.iter().filter(|is| **is).count() == 1,
        key,
        "expected exactly one of `http`, `tcp`, `sql`, `redis` and `command`",
    )?;
    login(key, request, definition)?;
    let has_tls = request.http.as_ref().is_some_and(|url| url.starts_with("https:"));
    require(request.ca.is_none() || has_tls, key_of("ca"), "this key applies only to a URL with `https`; remove it")?;
    for (name, is_set) in [
        ("method", request.method.is_some()),
        ("headers", !request.headers.is_empty()),
        ("status", request.status.is_some()),
    ] {
        require(!is_set || request.http.is_some(), key_of(name), "this key applies only to `http`; remove it")?;
    }
    let reason = "this key applies only to `http` and `tcp`; remove it";
    require(request.send.is_none() || request.http.is_some() || request.tcp.is_some(), key_of("send"), reason)?;
    let is_status = request.status.is_none_or(|status| (100..600).contains(&status));
    require(is_status, key_of("status"), "expected an HTTP status code, such as 204")?;
    is_positive(request.timeout.0, key_of("timeout"))?;

    let has_number = request.texts().any(|(_, text)| Number::is_in(text));
    let captured = Placeholders { captures, ..Placeholders::default() };
    are_spelt_right(
        key,
        request.texts().map(|(name, text)| (name, captured.fill(text))),
        if has_number { Number::Unneeded } else { without_number },
    )?;
    if let Some((name, _)) = request.texts().find(|(name, text)| *name != "command" && text.contains("${n}")) {
        require(has_number, key_of(name), "`${n}` is left for the shell to expand; write `{n}`")?;
    }
    let has_machine = request.texts().any(|(_, text)| text.contains(Placeholders::MACHINE));
    let machines = &request.machines.0;
    let reason = "`machines` gives the values of `{machine}`; write both, or neither";
    require(has_machine != machines.is_empty(), key_of("machines"), reason)?;
    for machine in machines {
        is_among(machine, definition.machine_names(), "machine", &key_of("machines"))?;
    }

    let values = Placeholders { machine: machines.first().map(String::as_str), number: Some(1), captures };
    let flaw = |(name, reason)| Problem::at(key_of(name), reason);
    if let Some((name, host)) = super::request::examine(request, values).map_err(flaw)? {
        is_among(&host, definition.machine_names(), "machine", &key_of(name))?;
    }
    Ok(())
}

fn fault(key: &str, line: &str, definition: &Definition) -> Result<(), Problem> {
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
    let needs_request = [FaultKind::Disconnect, FaultKind::Reject, FaultKind::Withhold].contains(&kind);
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
    require(at < time, key, reason)?;
    for name in fault.what.processes() {
        is_among(name, definition.process_names(), "machine or client", key)?;
        let has_release = definition.machines.iter().any(|it| it.upgrade.is_some() && it.name.0.contains(name));
        let reason = format!("`{name}` has no new release; give its machine an `upgrade` key");
        require(has_release || ![FaultKind::Upgrade, FaultKind::Rollback].contains(&kind), key, reason)?;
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
    let (baseline, during) = (definition.phases.baseline.0, definition.phases.during.0);
    let available = if when.iter().all(|when| *when == When::After) { 2 * baseline + during } else { baseline };
    let reason = format!("the first check would overlap the warm-up; choose at most {available:?}");
    require(over.0 <= available, key_of("over"), reason)
}
