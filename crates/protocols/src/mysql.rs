//! The commands and results of `MySQL` and `MariaDB`.

use std::collections::{BTreeMap, VecDeque};

use tumult_base::message::{Meaning, Message, Session, Verb};

use crate::sql::{Dialect, Statement};
use crate::tls::Tls;
use crate::{Protocol, Rest, Side, operation, text};

const HEADER_LEN: usize = 4;
/// The first byte of a server's greeting.
const VERSION: u8 = 10;
/// Capabilities of a client.
const WITH_DATABASE: usize = 1 << 3;
const TLS: usize = 1 << 11;
const QUERY_ATTRIBUTES: usize = 1 << 27;
/// A flag in the status of a server.
const IN_TRANSACTION: u8 = 1;
/// Number of bytes before the user of a login.
const LOGIN_HEADER_LEN: usize = 32;
/// The first bytes of commands.
const QUIT: u8 = 1;
const USE: u8 = 2;
const QUERY: u8 = 3;
const PING: u8 = 14;
const CHANGE_USER: u8 = 17;
const PREPARE: u8 = 22;
const EXECUTE: u8 = 23;
const LONG_DATA: u8 = 24;
const CLOSE: u8 = 25;
/// The beginning of the definition of a column.
const CATALOGUE: &[u8] = b"\x03def";

struct Packet<'a> {
    /// Counts the packets of a command and of its answer.
    number: u8,
    body: &'a [u8],
}

/// A prepared statement.
struct Prepared {
    statement: Statement,
    /// The type of each parameter, which an execution sends only if it has changed.
    types: Vec<u8>,
}

impl Prepared {
    /// Describes an execution from the bytes after its command.
    fn execute(&mut self, bytes: &[u8], has_attributes: bool) -> (String, Meaning) {
        let values = self.parameters(bytes, has_attributes).unwrap_or_default();
        (format!("Execute {}", self.statement.describe(&values)), self.statement.with(values))
    }

    fn parameters(&mut self, bytes: &[u8], has_attributes: bool) -> Option<Vec<String>> {
        // They follow the ID, the flags and the number of iterations.
        let mut rest = bytes.get(9..)?;
        if has_attributes && take_integer(&mut rest)? != self.types.len() {
            return None;
        }
        let nulls = rest.split_off(..self.types.len().div_ceil(8))?;
        if *rest.split_off_first()? == 1 {
            for kind in &mut self.types {
                // Its sign follows, and with attributes its empty name.
                *kind = rest.split_off(..2 + usize::from(has_attributes))?[0];
            }
        }
        binary_values(&self.types, nulls, 0, rest)
    }
}

#[derive(Default)]
struct MySql {
    capabilities: usize,
    /// For each side, whether it has sent its greeting or its login.
    has_begun: [bool; 2],
    tls: Tls,
    /// The prepared statements, by their IDs.
    statements: BTreeMap<usize, Prepared>,
    /// The commands that wait for an answer, each with the statement that it prepares.
    unanswered: VecDeque<(u8, Option<Statement>)>,
    /// Number of commands whose answers have begun. The login is call 0.
    answered: usize,
    session: Session,
    /// The latest answer; `None` during the login.
    answer: Option<Answer>,
}

struct Answer {
    command: u8,
    /// The types of its columns so far.
    types: Vec<u8>,
    packets: usize,
    next_number: u8,
}

pub(crate) fn recognize([client, server]: [&[u8]; 2]) -> Option<Box<dyn Protocol>> {
    packet(server).filter(|it| it.number == 0 && matches!(it.body, [VERSION, b'1'..=b'9', ..]))?;
    let login = packet(client).filter(|it| it.number == 1)?;
    Some(Box::new(MySql { capabilities: integer(login.body.get(..4)?), ..MySql::default() }))
}

impl Protocol for MySql {
    fn next(&mut self, side: Side, rest: Rest<'_>) -> Option<Message> {
        let has_begun = std::mem::replace(&mut self.has_begun[side as usize], true);
        if has_begun && self.capabilities & TLS != 0 {
            return self.tls.next(side, rest);
        }
        let packet = packet(rest.bytes)?;
        match (side, has_begun) {
            (Side::Server, false) => Some(packet.message("Handshake", Meaning::Setup)),
            (Side::Client, false) => {
                let user = packet.body.get(LOGIN_HEADER_LEN..).filter(|_| self.capabilities & WITH_DATABASE != 0);
                let words = format!("Login{}", user.and_then(database).unwrap_or_default());
                Some(Message { call: Some(0), ..packet.message(words, Meaning::Setup) })
            }
            (Side::Client, true) => self.command(&packet),
            (Side::Server, true) => Some(self.reply(&packet)),
        }
    }
}

impl MySql {
    /// Returns `None` for an execution whose statement the server has yet to name.
    fn command(&mut self, packet: &Packet<'_>) -> Option<Message> {
        let latest = self.answered + self.unanswered.len();
        let (0, Some((&kind, rest))) = (packet.number, packet.body.split_first()) else {
            return Some(Message { call: Some(latest), ..packet.message("Data", Meaning::Other) });
        };
        let has_attributes = self.capabilities & QUERY_ATTRIBUTES != 0;
        let prepared = (kind == PREPARE).then(|| Statement::new(rest, Dialect::MySql));
        let unknown =
            |name: &str| (name.to_owned(), operation(name, "", vec![name.into(), text(rest)], Verb::Other, vec![]));
        let (words, meaning) = match kind {
            QUERY => {
                let sql = rest.strip_prefix(b"\0\x01").filter(|_| has_attributes).unwrap_or(rest);
                let query = Statement::new(sql, Dialect::MySql);
                (format!("Query {}", query.line), query.with(vec![]))
            }
            PREPARE => (format!("Prepare {}", prepared.as_ref()?.line), Meaning::Preparation),
            EXECUTE => match rest.get(..4).and_then(|id| self.statements.get_mut(&integer(id))) {
                Some(statement) => statement.execute(rest, has_attributes),
                None if self.unanswered.iter().any(|(command, _)| *command == PREPARE) => return None,
                None => unknown("Execute a statement"),
            },
            USE => (format!("Use {}", text(rest)), Meaning::Other),
            CHANGE_USER => (format!("ChangeUser{}", database(rest).unwrap_or_default()), Meaning::Other),
            QUIT => ("Quit".into(), Meaning::Goodbye),
            PING => ("Ping".into(), Meaning::Other),
            CLOSE => ("Close".into(), Meaning::Setup),
            _ => unknown(&format!("Command {kind}")),
        };
        let has_answer = ![QUIT, LONG_DATA, CLOSE].contains(&kind);
        self.unanswered.extend(has_answer.then_some((kind, prepared)));
        Some(Message { call: has_answer.then_some(latest + 1), ..packet.message(words, meaning) })
    }

    fn reply(&mut self, packet: &Packet<'_>) -> Message {
        let Packet { number, body } = *packet;
        if self.answer.as_ref().map_or(number == 1, |it| number != it.next_number) {
            self.answered += usize::from(!self.unanswered.is_empty());
            let (command, prepared) = self.unanswered.pop_front().unwrap_or_default();
            if let Some((statement, id)) = prepared.zip(body.get(1..5)) {
                let types = vec![0; body.get(7..9).map_or(0, integer)];
                self.statements.insert(integer(id), Prepared { statement, types });
            }
            self.answer = Some(Answer { command, types: vec![], packets: 0, next_number: number });
        }
        let message = match &mut self.answer {
            Some(answer) => answer.add(packet),
            None => packet.status().unwrap_or_else(|| packet.message("Authentication", Meaning::Setup)),
        };
        self.session = message.session.unwrap_or(self.session);
        Message { call: Some(self.answered), session: Some(self.session), ..message }
    }
}

/// Describes the database that follows a user and a password.
fn database(bytes: &[u8]) -> Option<String> {
    let mut rest = bytes.splitn(2, |byte| *byte == 0).nth(1)?;
    take_value(&mut rest)?;
    Some(format!(" database={}", text(rest.split(|byte| *byte == 0).next()?)))
}

/// Returns the first packet, if it is complete.
fn packet(bytes: &[u8]) -> Option<Packet<'_>> {
    Some(Packet { number: *bytes.get(3)?, body: bytes.get(HEADER_LEN..HEADER_LEN + integer(&bytes[..3]))? })
}

impl Answer {
    fn add(&mut self, packet: &Packet<'_>) -> Message {
        let mut body = packet.body;
        let row = |values: Vec<String>| packet.message(format!("Row {}", values.join(" | ")), Meaning::Row);
        let message = match (self.packets, body) {
            (0, [0, ..]) if self.command == PREPARE => packet.message("OK", Meaning::Other),
            (0, _) | (_, [0xff, ..]) => packet.status().unwrap_or_else(|| packet.message("Result", Meaning::Other)),
            // Both forms of this packet have two bytes before their flags.
            (_, [0xfe, ..]) => {
                Message { session: body.get(3..).and_then(session), ..packet.message("End", Meaning::Other) }
            }
            _ if body.starts_with(CATALOGUE) => {
                self.types.extend(body.last_chunk::<6>().map(|end| end[0]));
                packet.message("Column", Meaning::Other)
            }
            _ if self.command == QUERY => row(std::iter::from_fn(|| take_value(&mut body)).collect()),
            _ => {
                // The bits of the nulls begin after a byte and two bits.
                let parts =
                    body.split_at_checked((self.types.len() + 10).div_ceil(8)).filter(|_| !self.types.is_empty());
                let values = parts.and_then(|(nulls, rest)| binary_values(&self.types, nulls, 10, rest));
                values.map_or_else(|| packet.message("Row", Meaning::Row), row)
            }
        };
        // The result of a further statement can follow that of one without rows.
        self.packets = if matches!(message.meaning, Meaning::Written(_)) { 0 } else { self.packets + 1 };
        self.next_number = packet.number.wrapping_add(1);
        message
    }
}

/// Describes values of these `types`. `nulls` has a bit for each, from the `first_bit` on.
fn binary_values(types: &[u8], nulls: &[u8], first_bit: usize, mut bytes: &[u8]) -> Option<Vec<String>> {
    let value = |(bit, kind): (usize, &u8)| {
        if nulls.get(bit / 8)? >> (bit % 8) & 1 == 1 { Some("NULL".into()) } else { take_binary(*kind, &mut bytes) }
    };
    (first_bit..).zip(types).map(value).collect()
}

/// Removes a value, by the number of its type. Integers are taken to have a sign.
fn take_binary(kind: u8, bytes: &mut &[u8]) -> Option<String> {
    const TINY: u8 = 1;
    const SHORT: u8 = 2;
    const LONG: u8 = 3;
    const FLOAT: u8 = 4;
    const DOUBLE: u8 = 5;
    const TIMESTAMP: u8 = 7;
    const LONGLONG: u8 = 8;
    const INT24: u8 = 9;
    const DATE: u8 = 10;
    const DATETIME: u8 = 12;
    const YEAR: u8 = 13;
    Some(match kind {
        TINY => i8::from_le_bytes(take_array(bytes)?).to_string(),
        SHORT | YEAR => i16::from_le_bytes(take_array(bytes)?).to_string(),
        LONG | INT24 => i32::from_le_bytes(take_array(bytes)?).to_string(),
        LONGLONG => i64::from_le_bytes(take_array(bytes)?).to_string(),
        FLOAT => f32::from_le_bytes(take_array(bytes)?).to_string(),
        DOUBLE => f64::from_le_bytes(take_array(bytes)?).to_string(),
        TIMESTAMP | DATE..=DATETIME => take_value(bytes).map(|_| "a time".into())?,
        _ => take_value(bytes)?,
    })
}

fn take_array<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    bytes.split_off(..N)?.try_into().ok()
}

impl Packet<'_> {
    fn message(&self, words: impl Into<String>, meaning: Meaning) -> Message {
        Message::new(HEADER_LEN + self.body.len(), words, meaning)
    }

    /// Returns its message if it reports success or an error.
    fn status(&self) -> Option<Message> {
        match self.body.split_first()? {
            (0, mut rest) => {
                let (rows, id) = (take_integer(&mut rest)?, take_integer(&mut rest)?);
                let words = match (rows, id) {
                    (0, _) => "OK".into(),
                    (_, 0) => format!("OK rows={rows}"),
                    _ => format!("OK rows={rows} id={id}"),
                };
                Some(Message { session: session(rest), ..self.message(words, Meaning::Written(rows as u64)) })
            }
            (0xff, [low, high, b'#', _, _, _, _, _, reason @ ..] | [low, high, reason @ ..]) => {
                Some(self.message(format!("error {} {}", integer(&[*low, *high]), text(reason)), Meaning::Error))
            }
            _ => None,
        }
    }
}

fn session(flags: &[u8]) -> Option<Session> {
    Some(if flags.first()? & IN_TRANSACTION == 0 { Session::Idle } else { Session::InTransaction })
}

fn take_value(bytes: &mut &[u8]) -> Option<String> {
    if let Some(rest) = bytes.strip_prefix(b"\xfb") {
        *bytes = rest;
        return Some("NULL".into());
    }
    let len = take_integer(bytes)?;
    bytes.split_off(..len).map(text)
}

/// Removes an integer whose first byte is its value or tells its length.
fn take_integer(bytes: &mut &[u8]) -> Option<usize> {
    let len = match *bytes.split_off_first()? {
        0xfc => 2,
        0xfd => 3,
        0xfe => 8,
        small => return Some(small.into()),
    };
    bytes.split_off(..len).map(integer)
}

fn integer(little_endian: &[u8]) -> usize {
    little_endian.iter().rfold(0, |number, byte| number << 8 | usize::from(*byte))
}

#[cfg(test)]
mod tests {
    use crate::words;

    fn stream(packets: &[(u8, &[u8])]) -> Vec<u8> {
        packets.iter().flat_map(|(number, body)| [&[body.len() as u8, 0, 0, *number], *body].concat()).collect()
    }

    #[test]
    fn login_has_its_database_but_no_password() {
        let login = [&[8][..], &[0; 31], b"me\0\x02pwshop\0plugin\0"].concat();
        let client = stream(&[(1, &login), (0, b"\x11me\0\0old\0"), (0, b"\x02new")]);
        let [client, _] = words(&client, &stream(&[(0, b"\n11.4\0")]));
        assert_eq!(client, ["Login database=shop", "ChangeUser database=old", "Use new"]);
    }

    #[test]
    fn prepared_statement_has_its_parameters_and_rows() {
        let client = stream(&[
            (1, &[0; 4]),
            (0, b"\x16SELECT ?, ?"),
            (0, b"\x17\x07\0\0\0\0\x01\0\0\0\0\x01\x02\0\xfe\0\xfe\xff\x02ab"),
            (0, b"\x17\x07\0\0\0\0\x01\0\0\0\x02\0\x40\0"),
        ]);
        let server = [
            stream(&[(0, b"\n11.4\0"), (2, &[0; 7]), (1, b"\0\x07\0\0\0\x02\0\x02\0")]),
            stream(&[(1, b"\x02"), (2, b"\x03def\xfe\0\0\0\0\0"), (3, b"\x03def\x01\0\0\0\0\0"), (4, b"\0\x04\x40")]),
        ];
        let [client, server] = words(&client, &server.concat());
        assert_eq!(client[2..], ["Execute SELECT ?, ? with -2 | ab", "Execute SELECT ?, ? with 64 | NULL"]);
        assert_eq!(server.last().unwrap(), "Row NULL | 64");
    }

    #[test]
    fn session_is_described_with_its_statements_rows_and_errors() {
        let execute = &b"\x17\x07\0\0\0"[..];
        let client = stream(&[
            (1, &[0; 4]),
            (0, b"\x03SELECT\n 64"),
            (0, b"\x16INSERT"),
            (0, execute),
            (0, b"\x19"),
            (0, execute),
        ]);
        let server = [
            stream(&[(0, b"\n11.4\0"), (2, &[0; 7])]),
            stream(&[(1, b"\x02"), (2, b"\x03def"), (3, b"\x0264\xfb"), (4, b"\xfe")]),
            stream(&[(1, b"\0\x07\0\0\0"), (1, b"\0\x01\xfc\0\x01"), (1, b"\xff\xbd\x04#40001Deadlock")]),
        ];
        assert_eq!(crate::calls(&client, &server.concat()), ["0123-4", "-01111234"]);
        let [client, server] = words(&client, &server.concat()).map(|all| all.join("; "));
        assert_eq!(client, "Login; Query SELECT 64; Prepare INSERT; Execute INSERT; Close; Execute INSERT");
        assert_eq!(
            server,
            "Handshake; OK; Result; Column; Row 64 | NULL; End; OK; OK rows=1 id=256; error 1213 Deadlock"
        );
    }
}
