//! Checks a client and its requests.

use std::time::Duration;

use ureq::http::{HeaderName, HeaderValue};

use super::{are_spelt_right, files, is_among, is_positive, require};
use crate::experiment_file::definition::{Client, Definition, Request, keyed};
use crate::experiment_file::http::cookie_names;
use crate::experiment_file::jobs;
use crate::experiment_file::placeholders::{Capture, Number, Placeholders};
use crate::experiment_file::problem::Problem;
use crate::experiment_file::request::{examine, sample_captures};
use crate::experiment_file::servers::ServerKind;

/// Maximum number of requests that a client starts in one run. All results are kept until its end.
const REQUESTS_MAX: u128 = 1_000_000;
/// Maximum number of requests of a client that wait at the same time. Each has a thread and a connection.
const WAITING_MAX: u128 = 300;

pub(in crate::experiment_file) fn client(key: &str, client: &Client, definition: &Definition) -> Result<(), Problem> {
    let (phases, every) = (&definition.phases, client.every.0);
    let key_of = |name: &str| format!("{key}.{name}");
    is_positive(every, key_of("every"))?;
    let reason = "the interval is longer than `phases.baseline`, which would have no request; shorten it";
    require(every <= phases.baseline(), key_of("every"), reason)?;
    let outage = definition.random_faults.as_ref().and_then(|it| it.long_outage).map_or(Duration::ZERO, |it| it.0);
    let length = phases.warmup() + 2 * (phases.baseline() + outage) + phases.during.0;
    let reason = format!("a run would have more than {REQUESTS_MAX} requests; choose a longer interval");
    require(length.as_nanos() / every.as_nanos() <= REQUESTS_MAX, key_of("every"), reason)?;
    let longest = client.request.0.iter().map(Request::longest).fold(Duration::ZERO, Duration::saturating_add);
    let reason = format!(
        "more than {WAITING_MAX} requests could be pending at once; choose a longer interval or a shorter timeout"
    );
    require(longest.as_nanos() / every.as_nanos() <= WAITING_MAX, key_of("every"), reason)?;
    let reason = "the attempts can take longer than `phases.baseline`, so a hang could go unnoticed; shorten \
                  `timeout`, make fewer `attempts`, or lengthen the phase";
    for (key, step) in client.request.keys(key).into_iter().zip(&client.request.0) {
        require(step.longest() <= phases.baseline(), format!("{key}.timeout"), reason)?;
    }
    files(key, &client.files)?;
    let is_used = client.headers.is_empty() || client.requests().any(|request| request.http.is_some());
    require(is_used, key_of("headers"), "the client has no request by `http`; remove this key")?;

    jobs::check(key, client)?;
    shared_headers(key, client)?;
    requests_of(key, client, definition)
}

/// Checks the headers of a client at their own key, before its requests repeat their mistakes.
fn shared_headers(key: &str, client: &Client) -> Result<(), Problem> {
    for (name, value) in &client.headers {
        let is_valid = name.parse::<HeaderName>().is_ok() && HeaderValue::from_bytes(value.as_bytes()).is_ok();
        let reason = format!("invalid header `{name}`: remove colons, spaces and line breaks from it");
        require(is_valid, format!("{key}.headers"), reason)?;
    }
    Ok(())
}

/// Checks the requests of a client, each of which can use the named groups of those before it.
fn requests_of(key: &str, client: &Client, definition: &Definition) -> Result<(), Problem> {
    let mut captures = vec![];
    for (key, it) in keyed(&format!("{key}.setup"), &client.setup) {
        request(&key, it, (Number::Unneeded, &captures), definition)?;
        captures.extend(sample_captures(it, &captures));
    }
    let own = client.request.sample_captures(&captures);
    let reader =
        client.verify.iter().map(|it| ("verify", it)).chain(client.effects.iter().map(|it| ("effects", it))).next();
    let number = match reader {
        Some((_, reader)) if reader.uses(&own) => Number::Unneeded,
        Some(_) => Number::MissingForVerify,
        None => Number::Missing,
    };
    for (key, it) in client.request.keys(key).into_iter().zip(&client.request.0) {
        step(&key, it, (number, &captures), definition)?;
        captures.extend(sample_captures(it, &captures));
    }
    let Some((name, reader)) = reader else { return Ok(()) };
    let key = format!("{key}.{name}");
    let reason = "without `expect`, a request over TCP reads no reply, and so verifies nothing; add `expect`";
    require(reader.tcp.is_none() || reader.expect.is_some(), &key, reason)?;
    let may_get_two_ids = client.request.0.iter().any(|step| step.attempts() > 1) && reader.uses(&own);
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
    request(&key, reader, (number, &captures), definition)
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
    let mut fitting: Vec<_> = definition.logins().filter(|(_, login)| kinds.contains(&login.kind)).collect();
    if let Some(name) = &request.server {
        is_among(name, fitting.iter().map(|(name, _)| *name), what, &format!("{key}.server"))?;
        fitting.retain(|(other, _)| other == name);
    }
    require(
        !fitting.is_empty(),
        key,
        format!("`servers` has no {what}; add one, give a machine a `server`, or use `command`"),
    )?;
    require(fitting.len() == 1, key, "several servers match; name one with `server`")?;
    request.login.get_or_init(|| fitting.remove(0).1);
    Ok(())
}

/// Checks a request that is no [`step`] of a flow.
pub(in crate::experiment_file) fn request(
    key: &str,
    request: &Request,
    values: (Number, &[Capture]),
    definition: &Definition,
) -> Result<(), Problem> {
    let reason = "this key applies only to the `request` of a client; remove it";
    require(!request.never_wrong, format!("{key}.never_wrong"), reason)?;
    step(key, request, values, definition)
}

/// Checks a request that can use these `captures`. `without_number` applies if none of its texts has `{n}`.
fn step(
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
    let can_be_wrong = request.expect.is_some() || [200, 404].into_iter().any(|status| request.is_wrong_status(status));
    require(!request.never_wrong || can_be_wrong, key_of("never_wrong"), "no reply would be wrong; add `expect`")?;
    let has_tls = request.http.as_ref().is_some_and(|url| url.starts_with("https:"));
    require(request.ca.is_none() || has_tls, key_of("ca"), "this key applies only to a URL with `https`; remove it")?;
    for (name, is_set) in [
        ("method", request.method.is_some()),
        ("headers", !request.headers.is_empty()),
        ("status", request.status.is_some()),
        ("form", request.form.is_some()),
    ] {
        require(!is_set || request.http.is_some(), key_of(name), "this key applies only to `http`; remove it")?;
    }
    let reason = "this key applies only to `http` and `tcp`; remove it";
    require(request.send.is_none() || request.http.is_some() || request.tcp.is_some(), key_of("send"), reason)?;
    let reason = "`form` and `send` are both the body; remove one of them";
    require(request.form.is_none() || request.send.is_none(), key_of("form"), reason)?;
    let has_body = request.form.is_none() || !["GET", "HEAD"].contains(&&*request.method().to_ascii_uppercase());
    require(has_body, key_of("form"), "this method has no body; put the fields into the query of the URL")?;
    for (name, _) in request.texts().filter(|(_, text)| cookie_names(text).next().is_some()) {
        let reason = "only the URL, the headers and the body of `http` can contain a cookie; remove the placeholder";
        require(request.http.is_some() && name != "expect", key_of(name), reason)?;
    }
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
    if let Some((name, host)) = examine(request, values).map_err(flaw)? {
        is_among(&host, definition.host_names(), "machine", &key_of(name))?;
    }
    Ok(())
}
