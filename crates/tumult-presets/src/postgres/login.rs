//! The user, the password and the database of an application.

use crate::preparation::url_part;

/// The user and the database that each server has.
const BUILT_IN: &str = "postgres";

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Login {
    pub(super) user: String,
    pub(super) password: Option<String>,
    pub(super) database: String,
}

impl Default for Login {
    fn default() -> Self {
        Self { user: BUILT_IN.into(), password: None, database: BUILT_IN.into() }
    }
}

impl Login {
    /// Returns the commands with which `psql` creates all three, and then uses them.
    pub(super) fn commands(&self) -> Vec<String> {
        let (user, database) = (quoted(&self.user), quoted(&self.database));
        let password = self.password.as_ref().map(|it| it.replace('\'', "''"));
        let all = [
            (self.user != BUILT_IN).then(|| format!("CREATE USER {user} SUPERUSER")),
            password.map(|it| format!("ALTER USER {user} PASSWORD '{it}'; CREATE USER tumult_check SUPERUSER")),
            (self.database != BUILT_IN).then(|| format!("CREATE DATABASE {database} OWNER {user}")),
            (*self != Self::default()).then(|| self.connect()),
        ];
        all.into_iter().flatten().collect()
    }

    /// Returns the command with which `psql` uses the database as the user.
    pub(super) fn connect(&self) -> String {
        format!(r"\connect {} {}", quoted(&self.database), quoted(&self.user))
    }

    /// Returns the URL of the server at `host`.
    pub(super) fn url(&self, host: &str) -> String {
        let password = self.password.as_ref().map_or_default(|it| format!(":{}", url_part(it)));
        format!("postgresql://{}{password}@{host}:5432/{}", url_part(&self.user), url_part(&self.database))
    }

    /// Returns libpq's variables for the same. Go's driver demands TLS unless `PGSSLMODE` is set.
    pub(super) fn variables<'a>(&'a self, host: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
        let place = [("PGHOST", host), ("PGPORT", "5432"), ("PGSSLMODE", "disable")];
        let names = [("PGUSER", &*self.user), ("PGDATABASE", &*self.database)];
        place.into_iter().chain(names).chain(self.password.as_deref().map(|it| ("PGPASSWORD", it)))
    }

    /// Returns the line of `pg_hba.conf` that asks for the password. The method `md5` uses SCRAM where the server does.
    pub(super) fn access_rule(&self) -> String {
        if self.password.is_some() { format!("host all {} all md5\n", quoted(&self.user)) } else { String::new() }
    }
}

pub(super) fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}
