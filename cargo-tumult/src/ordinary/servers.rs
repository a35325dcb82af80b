//! The servers that run beside a test or a program. tumult-simulator checks their keys.

use std::path::PathBuf;

use clap::Args;
use tumult_base::judge::{Extent, Obligation, judge};
use tumult_runner::command::{Request, Servers};

use super::args::Test;
use crate::error::Error;
use crate::record::Record;
use crate::summaries;

/// The options that describe the servers.
#[derive(Clone, Debug, Default, Args)]
pub(super) struct ServerOptions {
    /// Start a real server in the simulation, on localhost: postgres, mariadb, redis, etcd, nats or s3, or a URL that
    /// sets its user, password, port and database; can be repeated.
    #[arg(long = "server", id = "server", value_name = "KIND|URL")]
    pub(super) options: Vec<String>,
    /// Set a server's migrations, migrate, sql, locale or executable, such as 'postgres.migrate=sqlx migrate run';
    /// can be repeated.
    #[arg(long = "server-set", id = "server_set", value_name = "NAME.KEY=VALUE")]
    pub(super) settings: Vec<String>,
    /// Inject a server fault, such as 'at 20ms kill postgres for 1s'; can be repeated.
    #[arg(long = "server-fault", id = "server_fault", value_name = "FAULT")]
    pub(super) faults: Vec<String>,
    /// Run against the servers and machines of this experiment file, with its faults and invariants.
    #[arg(long, value_name = "FILE")]
    pub(super) deployment: Option<String>,
}

impl From<&ServerOptions> for Servers {
    fn from(given: &ServerOptions) -> Self {
        let ServerOptions { options, settings, faults, deployment } = given.clone();
        Self { options, settings, faults, deployment: deployment.map(PathBuf::from), ..Self::default() }
    }
}

impl ServerOptions {
    pub(super) fn is_empty(&self) -> bool {
        Servers::from(self).is_empty()
    }
}

/// Returns whether one of these tests should connect to a server.
pub(super) fn must_be_used(args: &Test, tests: &[Request]) -> bool {
    // A selection may contain only the tests that need no stored server.
    let has_all = !args.filter.has_names() && args.targets.options().is_empty() && !args.targets.doc;
    let has_servers = !args.machine.servers.is_empty() || has_all && tests.iter().any(|it| !it.servers.is_empty());
    has_servers && args.partition.is_none() && args.search.seed.is_none()
}

/// Gives the first test a warning if all have passed, but none has connected to a server.
pub(super) fn warn_if_unused(records: &mut [Record], is_strict: bool) -> Result<(), Error> {
    let is_idle = |it: &Record| {
        !it.is_failed() && it.obligations.iter().all(|it| it.counts(Obligation::Contacts).next().is_none())
    };
    if records.iter().all(is_idle)
        && let [first, ..] = records
        && let Some(ledger) = &mut first.obligations
    {
        let why = || "no test connected to a server; check the variable or the address that they use".into();
        ledger.miss(Obligation::Check, "--server", &why);
        let judgement = judge(ledger, Extent::Sample, is_strict);
        summaries::revise(first, judgement)?;
    }
    Ok(())
}
