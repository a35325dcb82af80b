//! The commands with which the fault `failover` changes the roles of real servers.

use std::sync::Arc;
use std::time::Duration;

use tumult_scenario::fault::Signal;
use tumult_scenario::operator::{Instruction, Standby};

use crate::clients::{Error, MysqlClient, PostgresClient, RedisClient};
use crate::servers::Node;

/// The limit for each wait, in virtual time. `pg_promote` waits for a minute.
const TIMEOUT: Duration = Duration::from_secs(90);
/// The interval at which a new role is looked for, and the number of looks. Sentinels may need a second election.
const POLL: Duration = Duration::from_millis(250);
const LOOKS_MAX: usize = 2_400;
/// The file with which a standby of `MariaDB` remembers its promotion.
pub(crate) const MARIADB_ROLE: &str = "/data/promoted";
/// Ends the sessions of the clients, which have begun as writable ones. Error 1094 means that one has just ended.
const END_SESSIONS: &str = "BEGIN NOT ATOMIC DECLARE CONTINUE HANDLER FOR 1094 BEGIN END; \
    FOR own IN (SELECT id FROM information_schema.processlist WHERE id <> CONNECTION_ID() \
    AND command IN ('Sleep', 'Query', 'Prepare', 'Execute')) DO KILL own.id; END FOR; END";

fn instruction(work: impl Fn() -> Result<(), Error> + Send + Sync + 'static) -> Instruction {
    Arc::new(move || work().map_err(|error| error.to_string()))
}

/// Returns a standby whose servers accept this superuser without a password.
pub(crate) fn postgres([primary, standby]: [&Node; 2], user: &str, is_synchronous: bool) -> Standby {
    let run = |server: &Node, statements: Vec<String>| {
        let (address, user) = (server.address(), user.to_owned());
        instruction(move || {
            let session = [("user", &*user), ("database", "postgres")];
            let mut client = PostgresClient::connect_with(&address, &session, TIMEOUT)?;
            statements.iter().try_for_each(|sql| client.query(sql).map(drop))
        })
    };
    let follow = format!("ALTER SYSTEM SET primary_conninfo = 'host={} user=postgres'", standby.name());
    Standby {
        process: Some(standby.process()),
        is_synchronous,
        promote: run(standby, vec!["SELECT pg_promote()".into()]),
        demote: Some(run(primary, vec![follow, "COPY (SELECT WHERE false) TO '/data/standby.signal'".into()])),
        // A fast shutdown ends the sessions, and sends the rest of the log to the standby.
        restart: Some(Signal::Interrupt),
    }
}

/// Returns the statements with which a server of `MariaDB` becomes the standby of a `host`.
///
/// `read_only` would not apply, because all users have all privileges.
pub(crate) fn follow(host: &str) -> String {
    format!(
        "CHANGE MASTER TO MASTER_HOST = '{host}', MASTER_USER = 'root', MASTER_USE_GTID = slave_pos, MASTER_CONNECT_RETRY = 1; \
         START SLAVE; SET GLOBAL TRANSACTION READ ONLY"
    )
}

pub(crate) fn mariadb([primary, standby]: [&Node; 2], is_synchronous: bool) -> Standby {
    let client = |server: &Node| {
        let address = server.address();
        move || MysqlClient::connect(&address, TIMEOUT)
    };
    let reach = |client: &mut MysqlClient, position: &str| client.query(&format!("DO MASTER_GTID_WAIT('{position}')"));
    let (to_primary, to_standby, follow) = (client(primary), client(standby), follow(standby.name()));
    let to_successor = to_standby.clone();
    let promote = instruction(move || {
        let mut client = to_successor()?;
        client.query("STOP SLAVE IO_THREAD")?;
        // The last position that it has received follows the kind of its positions.
        let status = client.query("SHOW SLAVE STATUS")?.concat();
        let received = status.iter().skip_while(|column| *column != "Slave_Pos").nth(1);
        reach(&mut client, received.ok_or_else(|| Error::Unexpected("the server is no standby".into()))?)?;
        let remember = format!("SELECT 1 INTO OUTFILE '{MARIADB_ROLE}'");
        let statements = ["STOP SLAVE", "RESET SLAVE ALL", "SET GLOBAL TRANSACTION READ WRITE", &remember];
        statements.into_iter().try_for_each(|sql| client.query(sql).map(drop))
    });
    let demote = instruction(move || {
        let mut client = to_primary()?;
        client.query(&format!("BEGIN NOT ATOMIC {follow}; END"))?;
        client.query(END_SESSIONS)?;
        client.query("SET GLOBAL rpl_semi_sync_master_enabled = OFF")?;
        reach(&mut to_standby()?, &client.query("SELECT @@gtid_binlog_pos")?.concat().concat()).map(drop)
    });
    Standby { process: Some(standby.process()), is_synchronous, promote, demote: Some(demote), restart: None }
}

/// Returns the standby of a Redis primary: its `replica`, or the one that a `sentinel` and its peers elect.
pub(crate) fn redis([primary, replica]: [&Node; 2], sentinel: Option<&Node>, password: Option<&str>) -> Standby {
    let client = |server: &Node| {
        let (address, password) = (server.address(), password.map(str::to_owned));
        move || RedisClient::log_in(&address, password.as_deref(), TIMEOUT)
    };
    let (to_primary, to_replica) = (client(primary), client(replica));
    let failover = format!("FAILOVER TO {}", replica.address().replace(':', " "));
    let by_platform = Standby {
        process: Some(replica.process()),
        is_synchronous: false,
        promote: instruction(move || to_replica()?.call_inline("REPLICAOF NO ONE").map(drop)),
        demote: Some(instruction(move || {
            let mut client = to_primary()?;
            client.call_inline(&failover)?;
            await_role(|| Ok(client.call_inline("ROLE")?[0] == "slave"))
        })),
        restart: None,
    };
    let Some(sentinel) = sentinel.map(Node::address) else { return by_platform };
    let (name, address) = (primary.name().to_owned(), primary.address());
    let promote = instruction(move || await_role(|| Ok(elected(&sentinel, &name)? != address)));
    Standby { process: None, promote, demote: None, ..by_platform }
}

/// Asks a `sentinel` for the address of the primary with this `name`.
pub(crate) fn elected(sentinel: &str, name: &str) -> Result<String, Error> {
    let reply = RedisClient::connect(sentinel, TIMEOUT)?.call(["SENTINEL", "get-master-addr-by-name", name])?;
    let [host, port]: [String; 2] =
        serde_json::from_value(reply).map_err(|error| Error::Unexpected(error.to_string()))?;
    Ok(format!("{host}:{port}"))
}

#[expect(clippy::disallowed_methods, reason = "it runs as an unmodified program, whose clock is simulated")]
fn await_role(mut has_changed: impl FnMut() -> Result<bool, Error>) -> Result<(), Error> {
    for _ in 0..LOOKS_MAX {
        if has_changed()? {
            return Ok(());
        }
        std::thread::sleep(POLL);
    }
    Err(Error::Unknown("the servers have kept their roles".into()))
}
