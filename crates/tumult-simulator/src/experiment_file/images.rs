//! Completes the machines that have images: their references, their databases, and the conditions of their readiness.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tumult_images::{HealthCheck, Image, absolute_reference};
use tumult_scenario::process::open_image;

use super::check::require;
use super::databases;
use super::definition::{Definition, Machine, Ready};
use super::problem::Problem;
use super::servers::ServerKind;
use super::values::{Span, Words};

/// Docker's defaults for a health check.
const INTERVAL: Duration = Duration::from_secs(30);
const TIMEOUT: Duration = Duration::from_secs(30);
const RETRIES: u32 = 3;
/// The range of the time that a machine with a health check has to become ready.
const WITHIN_MIN: Duration = Duration::from_secs(60);
const WITHIN_MAX: Duration = Duration::from_secs(3600);

/// Opens the images, whose relative paths begin in `folder`.
pub(super) fn complete(definition: &mut Definition, folder: &Path) -> Result<(), Problem> {
    for machine in &mut definition.machines {
        for reference in [&mut machine.image, &mut machine.upgrade_image].into_iter().flatten() {
            *reference = absolute_reference(reference, folder);
        }
        let image = open(machine, "image", machine.image.as_deref(), &machine.command)?;
        open(
            machine,
            "upgrade_image",
            machine.upgrade_image.as_deref(),
            machine.new_command().unwrap_or(&machine.command),
        )?;
        image.iter().try_for_each(|image| check_health(machine, image))?;
        machine.login = databases::login_of(machine, image.as_deref())?;
        let is_used = machine.reuse_first_start.is_none() || databases::initialises_itself(machine);
        let reason = "only a PostgreSQL or MariaDB that is recognised in an image has this setting; remove it";
        require(is_used, format!("{}.reuse_first_start", machine.key), reason)?;
        if machine.ready.is_none() && !machine.one_off {
            set_readiness(machine, image.as_deref());
        }
    }
    Ok(())
}

/// Opens the image with the key `name`, if there is one. Finds the mistakes that would otherwise end each run of its `command`.
fn open(
    machine: &Machine,
    name: &str,
    reference: Option<&str>,
    command: &Words,
) -> Result<Option<Arc<Image>>, Problem> {
    let Some(reference) = reference else { return Ok(None) };
    let at = |name: &str, why| Problem::at(format!("{}.{name}", machine.key), why);
    let image = open_image(reference).map_err(|why| at(name, why))?;
    image.account(machine.user.as_ref().unwrap_or(&image.config.user)).map_err(|why| at("user", why))?;
    image.config.stop_signal_number().map_err(|why| at(name, why))?;
    let words = image.config.command(machine.entrypoint.as_ref().map(|words| &*words.0), &command.0);
    require(!words.is_empty(), &machine.key, "the image has no command; add `command`")?;
    Ok(Some(image))
}

/// Finds a service whose health another one awaits in vain.
fn check_health(machine: &Machine, image: &Image) -> Result<(), Problem> {
    let waiting = machine.service.as_ref().and_then(|service| service.health_awaited_by.as_ref());
    let Some(waiting) = waiting.filter(|_| machine.ready.is_none()) else { return Ok(()) };
    let reason = format!(
        "`{waiting}` waits for it with `service_healthy`, but it has no health check, so Compose would not start \
         `{waiting}`; add a `healthcheck`, or use `service_started`"
    );
    require(health_probe(machine, image).is_some(), &machine.key, reason)
}

/// Makes other machines wait for the health check of a machine, or else for one of its published ports. A database must also
/// listen: its entry point starts a server without a port first, which passes most health checks.
///
/// Compose itself waits only for `service_healthy`. A worker often has the ports or the check of a web server's image.
fn set_readiness(machine: &mut Machine, image: Option<&Image>) {
    let health = image.and_then(|image| health_probe(machine, image));
    let has_health = health.is_some();
    machine.ready = health.or_else(|| default_probe(machine, image?));
    machine.awaited_ports = match (&machine.login, &machine.service) {
        (Some(login), _) => vec![login.port],
        (None, Some(service)) if machine.ready.is_none() => service.ports.iter().map(|port| port.target).collect(),
        (None, _) => vec![],
    };
    let is_unawaited = machine.service.as_ref().is_some_and(|service| service.health_awaited_by.is_none());
    machine.may_stay_unready =
        is_unawaited && (has_health || machine.login.is_none() && !machine.awaited_ports.is_empty());
}

fn health_probe(machine: &Machine, image: &Image) -> Option<Ready> {
    let declared = machine.service.as_ref().map_or_default(|service| service.health.clone());
    probe(declared.or(&image.config.healthcheck))
}

/// `PostgreSQL` listens before it accepts sessions.
fn default_probe(machine: &Machine, image: &Image) -> Option<Ready> {
    let login = machine.login.as_ref().filter(|login| login.kind == ServerKind::Postgres)?;
    let options = [("host", "127.0.0.1"), ("port", &login.port.to_string()), ("username", &login.user)];
    let options = options.map(|(name, value)| format!("--{name}={value}"));
    let words = [image.find_program("pg_isready")?].into_iter().chain(options).collect();
    Some(Ready { command: Some(Words(words)), ..Ready::default() })
}

fn probe(HealthCheck { test, interval, timeout, start_period, retries }: HealthCheck) -> Option<Ready> {
    let words = match test.split_first()? {
        (kind, words @ [_, ..]) if kind == "CMD" => words.to_vec(),
        (kind, script) if kind == "CMD-SHELL" => vec!["/bin/sh".into(), "-c".into(), script.join(" ")],
        _ => return None,
    };
    let interval = if interval == 0 { INTERVAL } else { Duration::from_nanos(interval) };
    let timeout = if timeout == 0 { TIMEOUT } else { Duration::from_nanos(timeout) };
    let retries = if retries == 0 { RETRIES } else { retries };
    let after_attempts =
        |each: Duration| each.saturating_mul(retries).saturating_add(Duration::from_nanos(start_period));
    Some(Ready {
        command: Some(Words(words)),
        within: Some(Span(after_attempts(interval).clamp(WITHIN_MIN, WITHIN_MAX))),
        attempt_limit: Some(Span(timeout)),
        // Docker begins each interval when the previous check has ended.
        unhealthy_after: Some(Span(after_attempts(interval.saturating_add(timeout)))),
        ..Ready::default()
    })
}
