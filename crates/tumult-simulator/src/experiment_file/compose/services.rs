//! Translates one service into a machine.

use std::num::NonZeroU32;
use std::time::Duration;

use tumult_images::HealthCheck;

use super::project::{Condition, Declared, DeclaredPort, Health, Project};
use super::{KEY, Port, Service, keys, refusal, storage};
use crate::experiment_file::check::require;
use crate::experiment_file::definition::Machine;
use crate::experiment_file::problem::Problem;
use crate::experiment_file::restart::{Restart, RestartLimit};
use crate::experiment_file::values::{Named, Names, SPAN_MAX, Span, Words};

/// Returns the machine of the service `name`. The keys of its `entry` in the experiment file take precedence.
pub(super) fn machine(project: &Project, name: &str, entry: Option<Machine>) -> Result<Machine, Problem> {
    let declared = &project.services[name];
    let mut machine = entry.unwrap_or_else(|| Machine { key: format!("{KEY}.{name}"), ..Machine::default() });
    let reason = format!("`{name}` is a service; give it an entry of its own");
    require(machine.name.0.len() < 2, format!("{}.name", machine.key), reason)?;
    machine.name = Names(machine_names(name, declared));

    let variables = declared.environment.iter().filter_map(|(name, value)| Some((name.clone(), value.clone()?)));
    machine.env = variables.chain(std::mem::take(&mut machine.env)).collect();
    let mut dependencies = project.services.values().filter_map(|other| other.depends_on.get(name));
    machine.one_off |= dependencies.any(|dependency| dependency.condition == Condition::Completed);

    let after = declared.depends_on.iter().map(|(other, dependency)| (other.clone(), dependency.condition)).collect();
    let needs_health = |other: &Declared| {
        let dependency = other.depends_on.get(name);
        dependency.is_some_and(|on| on.condition == Condition::Healthy && on.required != Some(false))
    };
    let health_awaited_by =
        project.services.iter().find(|(_, other)| needs_health(other)).map(|(other, _)| other.clone());
    let containers = container_names(project, name);
    let mut service = Service { name: name.into(), after, health_awaited_by, containers, ..Service::default() };
    if machine.restart.is_none() {
        set_restart(&mut machine, name, declared)?;
        if machine.one_off && machine.restarts() {
            (machine.restart, machine.restart_limit) = (None, None);
            service.ignored.push(("restart".into(), "it must succeed at once, unless a fault interrupts it".into()));
        }
    }
    set_network(&mut service, project, &machine.name.0)?;
    // A command without an image is a program of the real machine, such as a local build.
    if machine.image.is_some() || machine.command.0.is_empty() {
        set_container(&mut machine, &mut service, project)?;
    }
    Ok(Machine { service: Some(service), ..machine })
}

/// Returns the name of the service, or a numbered one for each replica.
fn machine_names(service: &str, declared: &Declared) -> Vec<String> {
    let name = service.to_ascii_lowercase();
    match declared.replicas() {
        1 => vec![name],
        count => (1..=count).map(|number| format!("{name}-{number}")).collect(),
    }
}

/// Returns the name of the container of each replica.
pub(super) fn container_names(project: &Project, service: &str) -> Vec<String> {
    let declared = &project.services[service];
    let name =
        |number| declared.container_name.clone().unwrap_or_else(|| format!("{}-{service}-{number}", project.name));
    (1..=declared.replicas()).map(name).collect()
}

impl Declared {
    pub(super) fn replicas(&self) -> u8 {
        self.scale.or(self.deploy.replicas).unwrap_or(1)
    }

    fn shares_network_with(&self, other: &Self) -> bool {
        self.networks.keys().any(|network| other.networks.contains_key(network))
    }
}

fn set_restart(machine: &mut Machine, service: &str, declared: &Declared) -> Result<(), Problem> {
    let (policy, attempts) = match (&declared.deploy.restart_policy, declared.restart.as_deref().unwrap_or("no")) {
        (Some(policy), _) => (policy.condition.as_deref().unwrap_or("any"), policy.max_attempts),
        (None, text) => text.split_once(':').map_or((text, None), |(policy, count)| (policy, count.parse().ok())),
    };
    machine.restart = Some(match policy {
        "no" | "none" => Restart::No,
        "on-failure" => Restart::OnFailure,
        "always" | "unless-stopped" | "any" => Restart::Always,
        other => return Err(refusal(service, "restart", &format!("the policy `{other}` is unknown"))),
    });
    let starts = attempts.and_then(NonZeroU32::new).filter(|_| machine.restarts()).map(|count| count.saturating_add(1));
    // The attempts of `on-failure:N` count during the whole run.
    machine.restart_limit =
        machine.restart_limit.or(starts.map(|starts| RestartLimit { starts, within: Span(SPAN_MAX) }));
    Ok(())
}

/// Sets the ports and the aliases of a service with these `machines`.
fn set_network(service: &mut Service, project: &Project, machines: &[String]) -> Result<(), Problem> {
    let (name, declared) = (&service.name, &project.services[&service.name]);
    let attachments = || declared.networks.values().flatten();
    if attachments().any(|network| network.ipv4_address.is_some() || network.ipv6_address.is_some()) {
        return Err(refusal(name, "networks", "the simulation chooses the addresses of machines"));
    }
    let links = project.services.values().flat_map(|other| &other.links).filter_map(|link| link.split_once(':'));
    let linked = links.filter(|(target, _)| target == name).map(|(_, alias)| alias);
    let own = [name].into_iter().chain(&declared.container_name).chain(&declared.hostname);
    let all = own.chain(attachments().flat_map(|network| &network.aliases)).map(String::as_str).chain(linked);
    let is_needed = |alias: &&str| {
        machines.iter().all(|machine| machine != alias)
            && !["", "localhost"].contains(alias)
            && alias.parse::<std::net::IpAddr>().is_err()
    };
    service.aliases = all.filter(is_needed).map(str::to_owned).collect();

    let mut ignore = |key: &str, instead: &str| service.ignored.push((key.into(), instead.into()));
    if declared.hostname.as_ref().is_some_and(|host| !machines.contains(host)) {
        ignore("hostname", "other machines can use this name, but the machine calls itself by that of the service");
    }
    // One of two separated services suffices for the warning.
    if project.services.range::<String, _>(..name).any(|(_, other)| !declared.shares_network_with(other)) {
        ignore("networks", "all machines can reach each other");
    }
    let is_tcp = |port: &&DeclaredPort| port.protocol.as_ref().is_none_or(|protocol| protocol == "tcp");
    if !declared.ports.iter().all(|port| is_tcp(&port)) {
        ignore("ports", "only TCP ports appear on `localhost`");
    }
    service.ports = declared.ports.iter().filter(is_tcp).map(port).collect();
    Ok(())
}

/// Of a range, Docker publishes the first free port.
fn port(declared: &DeclaredPort) -> Port {
    let text = declared.published.as_str().map_or_else(|| declared.published.to_string(), str::to_owned);
    let published = text.split('-').next().and_then(|first| first.parse().ok()).filter(|port| *port != 0);
    Port { target: declared.target, published }
}

/// Applies the keys that only a machine with an image uses.
fn set_container(machine: &mut Machine, service: &mut Service, project: &Project) -> Result<(), Problem> {
    let (name, declared) = (&service.name, &project.services[&service.name]);
    let invalid = |key: &'static str| move |why| Problem::at(format!("{KEY}.{name}.{key}"), why);
    // Compose gives this name to an image that it builds.
    let built = || format!("{}-{name}", project.name);
    machine.image.get_or_insert_with(|| declared.image.clone().unwrap_or_else(built));
    if machine.command.0.is_empty() {
        machine.command = Words(declared.command.clone().unwrap_or_default());
    }
    machine.entrypoint = machine.entrypoint.take().or_else(|| declared.entrypoint.clone().map(Words));
    machine.init = machine.init.or(declared.init);
    machine.user = machine.user.take().or_else(|| declared.user.clone());
    machine.directory = machine.directory.take().or_else(|| declared.working_dir.clone());

    service.ignored.extend(keys::ignored(name, &declared.others)?);
    if !declared.deploy.resources.is_empty() {
        service.ignored.push(("deploy.resources".into(), keys::NO_LIMITS.into()));
    }
    let signal = declared.stop_signal.as_deref().map(str::parse).transpose().map_err(invalid("stop_signal"))?;
    let grace =
        declared.stop_grace_period.as_deref().map(duration).transpose().map_err(invalid("stop_grace_period"))?;
    machine.stop_signal = machine.stop_signal.take().or(signal.map(Named));
    machine.stop_grace_period = machine.stop_grace_period.or(grace.map(|grace| Span(grace.min(SPAN_MAX))));
    service.health = health_check(&declared.healthcheck).map_err(invalid("healthcheck"))?;
    service.ignored.extend(storage::ignored_options(declared));
    service.mounts = storage::mounts(project, name)?;
    Ok(())
}

fn duration(text: &str) -> Result<Duration, String> {
    humantime::parse_duration(text).map_err(|why| format!("invalid duration `{text}`: {why}"))
}

fn health_check(
    Health { test, interval, timeout, start_period, retries, disable }: &Health,
) -> Result<HealthCheck, String> {
    let nanoseconds = |text: &Option<String>| {
        duration(text.as_deref().unwrap_or("0s")).map(|duration| duration.as_nanos().try_into().unwrap_or(u64::MAX))
    };
    Ok(HealthCheck {
        test: if *disable { vec!["NONE".into()] } else { test.clone() },
        interval: nanoseconds(interval)?,
        timeout: nanoseconds(timeout)?,
        start_period: nanoseconds(start_period)?,
        retries: *retries,
    })
}
