//! [`Target`]: the addresses of a service, and the way to connect to it.

use std::fmt;
use std::path::PathBuf;
use std::rc::Rc;
use std::time::Duration;

use tumult_presets::Product;

use super::services::Templates;
use super::{AppendClient, BankClient, Kind, Protocol, QueueClient, RegisterClient, SetClient};
use crate::clients::Error;
use crate::{Node, Servers};

/// The service that a workload uses: a [`Servers`], any machines with a known [`Protocol`], or another service with
/// [requests](Self::http), [commands](Self::commands) or a client of your own.
///
/// Each address has the form `host:port`. The clients start at different addresses, and try the next one if a server
/// is unreachable, or rejects or redirects an operation.
///
/// A client of your own is opened by a function that gets an address and the [timeout](super::Workload::timeout). It
/// runs in a [`program`](tumult_sim::process::program), so it can use std's sockets and any blocking library.
///
/// ```no_run
/// use tumult_servers::clients::{Error, RedisClient};
/// use tumult_servers::workloads::{SetClient, Target, Workload};
///
/// struct Orders(RedisClient);
///
/// impl SetClient for Orders {
///     fn add(&mut self, order: u64) -> Result<(), Error> {
///         self.0.call(["RPUSH", "orders", &order.to_string()]).map(drop)
///     }
///
///     fn read(&mut self) -> Result<Vec<u64>, Error> {
///         let orders = self.0.call(["LRANGE", "orders", "0", "-1"])?;
///         Ok(orders.as_array().unwrap().iter().map(|order| order.as_str().unwrap().parse().unwrap()).collect())
///     }
/// }
///
/// # let mut sim = tumult_sim::Sim::new(1);
/// let orders = Target::set(["cache:6379"], |address, timeout| RedisClient::connect(address, timeout).map(Orders));
/// Workload::set().declare(&mut sim, orders);
/// ```
#[derive(Clone, Debug)]
pub struct Target {
    pub(super) addresses: Vec<String>,
    pub(super) service: Service,
    pub(super) executables: Vec<PathBuf>,
    pub(super) login: Option<Login>,
}

/// The arguments of [`Target::login`].
#[derive(Clone)]
pub(super) struct Login {
    pub(super) user: String,
    pub(super) password: String,
    pub(super) database: String,
}

#[derive(Clone, Debug)]
pub(super) enum Service {
    Known(Protocol),
    /// The addresses are those of sentinels, which know the primary of Redis by this name.
    Sentinels(String),
    Templates(Templates),
    Own(Connector),
}

/// Opens a connection to an address, with a time-out.
pub(super) type Connect<C> = Rc<dyn Fn(&str, Duration) -> Result<Box<C>, Error>>;

/// Defines the connectors of all kinds, and the constructors of targets with a client of the user.
macro_rules! connectors {
    ($($kind:ident: $constructor:ident, $client:ident;)+) => {
        /// Opens the connections for one kind of workload.
        #[derive(Clone)]
        pub(super) enum Connector {
            $($kind(Connect<dyn $client>),)+
        }

        impl Connector {
            $(pub(super) fn $constructor<C: $client + 'static>(
                connect: impl Fn(&str, Duration) -> Result<C, Error> + 'static,
            ) -> Self {
                Self::$kind(Rc::new(move |address, timeout| Ok(Box::new(connect(address, timeout)?))))
            })+

            pub(super) fn kind(&self) -> Kind {
                match self {
                    $(Self::$kind(_) => Kind::$kind,)+
                }
            }
        }

        impl Target {
            $(
                #[doc = concat!("Creates a target for the workload `", stringify!($constructor), "`, whose")]
                #[doc = concat!("[`", stringify!($client), "`]s the function `connect` opens.")]
                pub fn $constructor<C: $client + 'static>(
                    addresses: impl IntoIterator<Item = impl Into<String>>,
                    connect: impl Fn(&str, Duration) -> Result<C, Error> + 'static,
                ) -> Self {
                    Self::of(Service::Own(Connector::$constructor(connect)), addresses)
                }
            )+
        }
    };
}

connectors! {
    Register: register, RegisterClient;
    Set: set, SetClient;
    Append: append, AppendClient;
    Bank: bank, BankClient;
    Queue: queue, QueueClient;
}

impl Target {
    /// Creates a target for the servers at the given addresses.
    pub fn new(protocol: Protocol, addresses: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self::of(Service::Known(protocol), addresses)
    }

    /// Creates a target for the Redis server that the given sentinels monitor under the name `primary`.
    pub fn sentinels(primary: impl Into<String>, addresses: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self::of(Service::Sentinels(primary.into()), addresses)
    }

    /// Creates a target from an HTTP request for each operation, as `METHOD PATH` or `METHOD PATH BODY`.
    ///
    /// | workload | operations and their placeholders | reply |
    /// |---|---|---|
    /// | `register` | `read` `{key}` | the value, or nothing |
    /// | | `write` `{key}` `{value}` | |
    /// | | optionally `cas` `{key}` `{expected}` `{value}` | `false` or `0` if the value differed, else `true`, `1` or nothing |
    /// | `set` | `add` `{element}` | |
    /// | | `read` | all elements |
    /// | `append` | `transact` `{operations}`, such as `[["append",1,7],["r",2,null]]` | the same, with a list in each read |
    /// | `bank` | `open` `{account}` `{balance}` | |
    /// | | `transfer` `{from}` `{to}` `{amount}` | |
    /// | | `read` | each account and then its balance |
    /// | `queue` | `enqueue` `{element}` | |
    /// | | `receive` | an element, which stays in the queue, or nothing |
    /// | | `acknowledge` `{element}` | |
    ///
    /// The optional operation `prepare` runs during startup. Each operation can also use `{host}` and `{port}`. Numbers
    /// in a reply may be JSON or plain text.
    ///
    /// A status from 200 to 299 is a success, and so is 404 for `read` and `receive`. With 409 or 412, the operation had no
    /// effect. With any other status, its outcome is unknown. After a redirect, the client tries the next address.
    pub fn http(
        addresses: impl IntoIterator<Item = impl Into<String>>,
        requests: impl IntoIterator<Item = (impl Into<String>, impl Into<String>)>,
    ) -> Self {
        let operations = requests.into_iter().map(|(name, request)| (name.into(), request.into())).collect();
        Self::of(Service::Templates(Templates { are_commands: false, operations }), addresses)
    }

    /// Creates a target from a shell command for each operation. The operations are those of [`http`](Self::http), and
    /// the reply is the standard output. If a command times out or does not exit with 0, its outcome is unknown.
    pub fn commands(
        addresses: impl IntoIterator<Item = impl Into<String>>,
        commands: impl IntoIterator<Item = (impl Into<String>, impl Into<String>)>,
    ) -> Self {
        let operations = commands.into_iter().map(|(name, line)| (name.into(), line.into())).collect();
        Self::of(Service::Templates(Templates { are_commands: true, operations }), addresses)
    }

    /// Lets the clients start this real executable by its absolute path, in addition to the system's programs.
    pub fn executable(mut self, path: impl Into<PathBuf>) -> Self {
        self.executables.push(path.into());
        self
    }

    /// Lets the built-in clients of `PostgreSQL`, `MariaDB` or Redis log in. An empty `user` is Redis's default user. SQL
    /// workloads create their tables in `database`, which Redis ignores.
    pub fn login(self, user: impl Into<String>, password: impl Into<String>, database: impl Into<String>) -> Self {
        Self { login: Some(Login { user: user.into(), password: password.into(), database: database.into() }), ..self }
    }

    pub(super) fn has_compare_and_set(&self) -> bool {
        !matches!(&self.service, Service::Templates(templates) if templates.get("cas").is_none())
    }

    fn of(service: Service, addresses: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self { addresses: addresses.into_iter().map(Into::into).collect(), service, executables: vec![], login: None }
    }

    pub(super) fn protocol(&self) -> Option<Protocol> {
        match self.service {
            Service::Known(protocol) => Some(protocol),
            Service::Sentinels(_) => Some(Protocol::Redis),
            _ => None,
        }
    }
}

impl From<&Servers> for Target {
    /// Targets all nodes of a server preset. If Redis has sentinels, the clients ask them for the primary.
    fn from(servers: &Servers) -> Self {
        let first = &servers.nodes()[0];
        match servers.sentinels() {
            [] => {
                let protocol = match Product::of(first) {
                    Product::Postgres => Protocol::Postgres,
                    Product::MariaDb => Protocol::Mysql,
                    Product::Redis => Protocol::Redis,
                    Product::Etcd => Protocol::Etcd,
                    Product::Nats => Protocol::Nats,
                };
                Self::new(protocol, servers.addresses())
            }
            sentinels => Self::sentinels(first.name(), sentinels.iter().map(Node::address)),
        }
    }
}

impl fmt::Debug for Connector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Connector").field(&self.kind()).finish()
    }
}

impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Login").field("user", &self.user).finish_non_exhaustive()
    }
}
