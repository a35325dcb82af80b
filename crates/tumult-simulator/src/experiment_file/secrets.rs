//! Collects the secrets of a test or a file, so that its results do not show them.

use tumult_runner::command::secrets::{in_urls, in_variable};
use tumult_runner::secrets;
use tumult_sim::search::TestDecl;

use super::definition::Definition;
use super::values::Words;

/// Secrets, and the names that results need even if a password repeats them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Secrets {
    pub(crate) values: Vec<String>,
    names: Vec<String>,
}

impl Secrets {
    /// Finds the passwords of the servers, and the secrets in variables, commands and requests.
    pub(super) fn of(definition: &mut Definition) -> Self {
        let (mut values, mut names) = (vec![], definition.process_names().map(str::to_owned).collect::<Vec<_>>());
        for (_, login) in definition.logins() {
            values.extend(login.password);
            names.extend([login.kind.name(), login.user, login.database]);
        }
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
        }
        if let Some(test) = &definition.test {
            commands.push(&test.command);
            values.extend(test.env.iter().flat_map(|(name, value)| in_variable(name, value)));
        }
        values.extend(commands.into_iter().flat_map(|words| &words.0).flat_map(|word| in_urls(word)));
        for (_, request) in definition.requests_mut() {
            let literal = request.headers.iter().filter(|(_, value)| !value.contains('{'));
            values.extend(literal.flat_map(|(name, value)| in_variable(name, value)));
            values.extend(request.texts().flat_map(|(_, text)| in_urls(text)));
        }
        Self { values, names }
    }

    /// Masks them in everything that this process writes about a test.
    pub(crate) fn hide(&self, test: &TestDecl) {
        let out = std::env::var("TUMULT_OUT").unwrap_or_default();
        let own = [tumult_runner::search::command_name(), test.package, test.name, &out];
        secrets::hide(&self.values, &self.names.iter().map(String::as_str).chain(own).collect::<Vec<_>>());
    }
}
