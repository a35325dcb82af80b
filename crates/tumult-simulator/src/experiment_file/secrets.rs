//! Collects the secrets of a test or a file, so that its results do not show them.

use std::path::Path;

use tumult_images::Mounted;
use tumult_journal::input::{self, Limit};
use tumult_runner::command::secrets::{in_command, in_env_file, in_text, in_variable};
use tumult_runner::secrets;
use tumult_sim::search::TestDecl;

use super::definition::{Definition, Request};
use super::values::Words;

/// The directory in which a container gets the `secrets` of its Compose file.
const SECRET_FILES: &str = "/run/secrets/";

/// Secrets, and the names that results need even if a password repeats them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Secrets {
    pub(crate) values: Vec<String>,
    names: Vec<String>,
}

impl Secrets {
    /// Finds the passwords of the servers, and the secrets in variables, commands and requests.
    pub(super) fn of(definition: &mut Definition) -> Self {
        let (mut values, mut names) =
            (definition.variables.clone(), definition.process_names().map(str::to_owned).collect::<Vec<_>>());
        for (_, login) in definition.logins() {
            values.extend(login.password);
            names.extend([login.kind.name(), login.user, login.database]);
        }
        values.extend(definition.compose.iter().flat_map(|compose| in_env_file(&compose.directory)));
        let options = definition.servers.iter().flat_map(|server| server.options.iter().chain(&server.guard));
        values.extend(options.flat_map(|(name, value)| in_variable(name, &value.to_string())));
        let mut commands: Vec<&Words> =
            definition.servers.iter().filter_map(|server| server.migrate.as_ref()).collect();
        for machine in &definition.machines {
            let variables = machine.env.iter().chain(machine.guard.iter().flat_map(|guard| &guard.env));
            commands.extend(machine.guard.iter().filter_map(|guard| guard.command.as_ref()));
            values.extend(variables.flat_map(|(name, value)| in_variable(name, value)));
            commands.extend(
                [&machine.command]
                    .into_iter()
                    .chain(&machine.entrypoint)
                    .chain(&machine.upgrade)
                    .chain(&machine.prepare),
            );
            commands.extend(machine.ready.iter().filter_map(|ready| ready.command.as_ref()));
            for mount in machine.service.iter().flat_map(|service| &service.mounts) {
                if let (Mounted::Real(file), true) = (&mount.content, mount.target.starts_with(SECRET_FILES)) {
                    values.extend(input::read_text(file, Limit::SETTINGS));
                }
            }
        }
        if let Some(test) = &definition.test {
            commands.push(&test.command);
            values.extend(test.env.iter().flat_map(|(name, value)| in_variable(name, value)));
        }
        values.extend(commands.into_iter().flat_map(|words| in_command(&words.0)));
        for (_, request) in definition.requests_mut() {
            values.extend(in_request(request));
        }
        Self { values, names }
    }

    /// Masks them in everything that this process writes about a test.
    pub(crate) fn hide(&self, test: &TestDecl) {
        let out = std::env::var("TUMULT_OUT").unwrap_or_default();
        self.hide_in(test.manifest_dir.as_ref(), &[test.package, test.name, &out]);
    }

    /// Masks them and those of a `folder` from now on, except within some `public` texts.
    pub(super) fn hide_in(&self, folder: &Path, public: &[&str]) {
        let own = public.iter().copied().chain([tumult_runner::search::command_name()]);
        let values = [self.values.clone(), in_env_file(folder)].concat();
        secrets::hide(&values, &self.names.iter().map(String::as_str).chain(own).collect::<Vec<_>>());
    }
}

/// Masks the secrets in the text of an invalid file, whose error may quote them.
pub(super) fn hide_in_invalid(file: &Path) {
    secrets::hide(&in_text(&input::read_text(file, Limit::EXPERIMENT).unwrap_or_default()), &[]);
}

/// Returns the secrets that the user has written into a request. A captured value belongs to the application.
fn in_request(request: &Request) -> Vec<String> {
    let named = request.headers.iter().chain(request.form.iter().flatten());
    let mut all: Vec<String> = named.flat_map(|(name, value)| in_variable(name, value)).collect();
    all.extend([&request.http, &request.sql, &request.send].into_iter().flatten().flat_map(|text| in_text(text)));
    all.extend(request.command.iter().chain(&request.redis).flat_map(|words| in_command(&words.0)));
    let login = request.redis.as_ref().filter(|_| request.has_redis_command(&["auth"]));
    all.extend(login.and_then(|words| words.0[1..].last().cloned()));
    all.retain(|secret| !has_placeholder(secret));
    all
}

fn has_placeholder(text: &str) -> bool {
    let is_name = |word: &str| word.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | ':' | '.' | '-'));
    text.split('{').skip(1).any(|rest| rest.split_once('}').is_some_and(|(word, _)| is_name(word)))
}
