//! Recognises the `PostgreSQL`, `MariaDB` and Redis of an image, and finds its login where the official images take it from.

use std::collections::BTreeMap;

use tumult_images::{Image, Mounted};
use tumult_journal::input::{self, Limit};

use super::definition::Machine;
use super::login::Login;
use super::problem::Problem;
use super::server_url::ServerUrl;
use super::servers::ServerKind::{self, Mariadb, Postgres, Redis};

/// Returns the way into the database that a machine runs, if any.
pub(super) fn login_of(machine: &Machine, image: Option<&Image>) -> Result<Option<Login>, Problem> {
    let host = &machine.name.0[0];
    let Some(url) = &machine.server else {
        return Ok(image.and_then(|image| Started::new(machine, image).login(host)));
    };
    let other = "expected a URL that begins with `postgres://`, `mariadb://` or `redis://`";
    let login = ServerUrl::read(url).and_then(|url| url.login(host).ok_or_else(|| other.into()));
    login.map(Some).map_err(|why| Problem::at(format!("{}.server", machine.key), why))
}

/// Returns whether a machine runs the `PostgreSQL` or `MariaDB` of an image, whose entry point initialises it at the first start.
pub(super) fn initialises_itself(machine: &Machine) -> bool {
    machine.server.is_none() && !machine.one_off && machine.login.as_ref().is_some_and(|login| login.kind != Redis)
}

/// The words and the variables with which a machine starts the main program of its image.
struct Started<'a> {
    machine: &'a Machine,
    words: Vec<String>,
    variables: BTreeMap<&'a str, &'a str>,
}

impl<'a> Started<'a> {
    fn new(machine: &'a Machine, image: &'a Image) -> Self {
        let own = machine.env.iter().map(|(name, value)| (&**name, &**value));
        let variables: BTreeMap<_, _> = image.config.variables().chain(own).collect();
        let entry_point = machine.entrypoint.as_ref().map(|words| &*words.0);
        let words = match (entry_point, &*machine.command.0) {
            // The entry points of these images put their server before options and configuration files.
            (None, given @ [first, ..]) if first.starts_with('-') || first.strip_suffix(".conf").is_some() => {
                image.config.cmd.iter().take(1).chain(given).cloned().collect()
            }
            (None, []) => image.config.cmd.clone(),
            (None, given) => given.to_vec(),
            (own, given) => image.config.command(own, given),
        };
        let words = match &words[..] {
            [shell, option, script] if shell.ends_with("sh") && option == "-c" => words_of(script, &variables),
            _ => words,
        };
        Self { machine, words, variables }
    }

    fn kind(&self) -> Option<ServerKind> {
        match self.words.first()?.rsplit('/').next()? {
            "postgres" => Some(Postgres),
            "mariadbd" => Some(Mariadb),
            "mysqld" if self.variables.contains_key("MARIADB_VERSION") => Some(Mariadb),
            "redis-server" | "valkey-server" if !self.words.iter().any(|word| word == "--sentinel") => Some(Redis),
            _ => None,
        }
    }

    fn login(&self, host: &str) -> Option<Login> {
        let kind = self.kind()?;
        let of_mariadb =
            |name| self.variable(&format!("MARIADB_{name}")).or_else(|| self.variable(&format!("MYSQL_{name}")));
        let (user, password, database) = match kind {
            Postgres => {
                let user = self.variable("POSTGRES_USER").unwrap_or_else(|| kind.default_user().into());
                (user.clone(), self.variable("POSTGRES_PASSWORD"), self.variable("POSTGRES_DB").or(Some(user)))
            }
            Mariadb => match of_mariadb("USER").zip(of_mariadb("PASSWORD")) {
                Some((user, password)) => (user, Some(password), of_mariadb("DATABASE")),
                None => (kind.default_user().into(), of_mariadb("ROOT_PASSWORD"), of_mariadb("DATABASE")),
            },
            _ => (String::new(), self.option("--requirepass"), None),
        };
        let of_postgres = || self.option("-p").or_else(|| self.option("port")).or_else(|| self.variable("PGPORT"));
        let port = self.option("--port").or_else(|| (kind == Postgres).then(of_postgres)?);
        let port = port.and_then(|port| port.parse().ok()).unwrap_or(kind.port());
        Some(Login {
            kind,
            host: host.into(),
            port,
            is_preset: false,
            user,
            password,
            database: database.unwrap_or_default(),
        })
    }

    /// Returns the value that follows the word `name`, or `name=`.
    fn option(&self, name: &str) -> Option<String> {
        let after = self.words.windows(2).filter(|pair| pair[0] == name).map(|pair| &*pair[1]);
        let joined = self.words.iter().filter_map(|word| word.strip_prefix(name)?.strip_prefix('='));
        after.chain(joined).next_back().filter(|value| !value.is_empty()).map(str::to_owned)
    }

    /// Returns a variable, or the mounted secret that `NAME_FILE` names.
    fn variable(&self, name: &str) -> Option<String> {
        let in_file = || {
            let path = self.variables.get(&*format!("{name}_FILE"))?;
            let mount = self.machine.service.as_ref()?.mounts.iter().find(|mount| mount.target == *path)?;
            let Mounted::Real(real) = &mount.content else { return None };
            Some(input::read_verbatim(real.as_ref(), Limit::SETTINGS).ok()?.trim_end_matches('\n').to_owned())
        };
        self.variables.get(name).filter(|value| !value.is_empty()).map(|value| (*value).to_owned()).or_else(in_file)
    }
}

/// Splits the script of `sh -c`, and expands the words that are a variable.
fn words_of(script: &str, variables: &BTreeMap<&str, &str>) -> Vec<String> {
    let expand = |word: String| match word.strip_prefix('$') {
        Some(name) => variables.get(name.trim_matches(['{', '}'])).copied().unwrap_or_default().to_owned(),
        None => word,
    };
    shlex::split(script).unwrap_or_default().into_iter().skip_while(|word| word == "exec").map(expand).collect()
}
