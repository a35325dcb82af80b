//! The keys of an entry of `machines`.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::Disk;
use crate::experiment_file::compose::Service;
use crate::experiment_file::deploy::NewFiles;
use crate::experiment_file::failure_mode::Guard;
use crate::experiment_file::login::Login;
use crate::experiment_file::restart::{Restart, RestartLimit};
use crate::experiment_file::values::{Named, Names, Span, StopSignal, Words};
use crate::programs::Needs;

/// One or more identical machines that run a command. `{machine}` in commands and `env` expands to the machine's name.
#[derive(Debug, Default, Deserialize, PartialEq)]
#[serde(deny_unknown_fields, expecting = "a table with `name` and `command`")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Machine {
    /// The host name of each machine.
    pub(crate) name: Names,
    /// Its key in errors, such as `machines[0]` or `compose.db`.
    #[serde(skip)]
    pub(crate) key: String,
    /// The command. The program is a name in the real `PATH`, or a path relative to this file. With `image`, the command
    /// replaces the image's `CMD`.
    #[serde(default)]
    pub(crate) command: Words,
    /// A container image: an archive of `docker save` or an OCI layout, relative to this file, or a name.
    pub(crate) image: Option<String>,
    /// Replaces the entry point of the image.
    pub(crate) entrypoint: Option<Words>,
    /// Whether the image's command is the child of an init, as with `docker run --init`. Default: it is PID 1.
    pub(crate) init: Option<bool>,
    /// The URL of the Postgres, Mariadb or Redis server that the machine runs. Default: the one that its image runs.
    pub(crate) server: Option<String>,
    /// Whether the Postgres or Mariadb of an image is initialised once for all runs. Default: yes, unless it has `depends_on`, or
    /// `crash_states` searches that start.
    pub(crate) reuse_first_start: Option<bool>,
    #[serde(skip)]
    pub(crate) login: Option<Login>,
    /// The ports on one of which it must listen to be ready, besides the conditions of `ready`.
    #[serde(skip)]
    pub(crate) awaited_ports: Vec<u16>,
    /// Whether the run continues if it does not become ready, because Compose would not wait for that.
    #[serde(skip)]
    pub(crate) may_stay_unready: bool,
    /// The other settings of a Compose service.
    #[serde(skip)]
    pub(crate) service: Option<Service>,
    /// The command of the new release, which `auto` deploys.
    pub(crate) upgrade: Option<Words>,
    /// The image of the new release. Its container keeps only the volumes and the `files` of the old one.
    pub(crate) upgrade_image: Option<String>,
    /// Set if that release has other real files.
    #[serde(skip)]
    pub(crate) new_files: Option<NewFiles>,
    /// The signal with which a shutdown asks it to exit, such as `SIGINT`. Default: that of its image, or `SIGTERM`.
    #[cfg_attr(test, schemars(with = "Option<String>"))]
    pub(crate) stop_signal: Option<Named<StopSignal>>,
    /// The time after which a deploy, and a shutdown of `auto`, kill it. Default: 10 s.
    pub(crate) stop_grace_period: Option<Span>,
    #[serde(skip)]
    pub(crate) needs: BTreeMap<String, Needs>,
    pub(crate) guard: Option<Guard>,
    /// Environment variables.
    #[serde(default)]
    pub(crate) env: BTreeMap<String, String>,
    /// The working directory, which is created on the simulated disk. Default: `/`.
    pub(crate) directory: Option<String>,
    /// The user: `root`, `daemon`, `www-data`, `nobody`, or a number in quotes. Default: `user`, whose ID is 1000. With
    /// `image`, a user of that image.
    pub(crate) user: Option<String>,
    /// Maps paths on the simulated disk to the real files or directories to copy there.
    #[serde(default)]
    pub(crate) files: BTreeMap<String, String>,
    /// Real files and directories that the command can read at their original paths.
    #[serde(default)]
    pub(crate) read_only: Vec<String>,
    /// The machine's disk model. Default: the experiment's `disk`.
    pub(crate) disk: Option<Disk>,
    /// The time that each clock read takes, for a program that measures its own speed.
    pub(crate) clock_read: Option<Span>,
    /// Commands that prepare the disk, in this order, with the same `env`, `directory` and files. The disk is cached.
    #[serde(default)]
    pub(crate) prepare: Vec<Words>,
    /// The conditions under which the machine is ready. Later machines, the clients and the phases wait for them.
    pub(crate) ready: Option<Ready>,
    /// Whether the command runs to completion before later entries start, as a migration does.
    #[serde(default)]
    pub(crate) one_off: bool,
    pub(crate) restart: Option<Restart>,
    /// The delay before an automatic restart. Default: 1 s, or Docker's backoff for a Compose service.
    pub(crate) restart_delay: Option<Span>,
    pub(crate) restart_limit: Option<RestartLimit>,
}

/// The conditions under which a machine is ready. Each must have held at least once.
#[derive(Debug, Default, Deserialize, PartialEq)]
#[serde(deny_unknown_fields, expecting = "a table with `port`, `output` or `command`")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Ready {
    /// A TCP port on which the machine listens.
    pub(crate) port: Option<u16>,
    /// Text that must appear in a line of the command's output.
    pub(crate) output: Option<String>,
    /// A command that runs on the machine every 100 ms, until it exits with 0.
    pub(crate) command: Option<Words>,
    /// The run fails if the machine is not ready within this time. Default: 60 s.
    pub(crate) within: Option<Span>,
    /// The timeout of a health check.
    #[serde(skip)]
    pub(crate) attempt_limit: Option<Span>,
    /// The time after which Docker gives up on a health check.
    #[serde(skip)]
    pub(crate) unhealthy_after: Option<Span>,
}

impl Machine {
    /// Returns the command of the new release, if there is one.
    pub(crate) fn new_command(&self) -> Option<&Words> {
        self.upgrade.as_ref().or(self.upgrade_image.as_ref().map(|_| &self.command))
    }

    pub(crate) fn restarts(&self) -> bool {
        self.restart.is_some_and(|restart| restart != Restart::No)
    }
}
