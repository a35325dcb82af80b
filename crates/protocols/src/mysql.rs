//! The commands and results of `MySQL` and `MariaDB`.

use std::collections::BTreeMap;
use std::ops::Range;

use crate::{Messages, brief, sql, text, tls};

/// The first byte of a server's greeting.
const VERSION: u8 = 10;
/// Capabilities of a client.
const WITH_DATABASE: usize = 1 << 3;
const TLS: usize = 1 << 11;
const QUERY_ATTRIBUTES: usize = 1 << 27;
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
    place: Range<usize>,
    /// Counts the packets of a command and of its answer.
    number: u8,
    body: &'a [u8],
}

/// A prepared statement.
struct Statement {
    text: String,
    /// The type of each parameter, which an execution sends only if it has changed.
    types: Vec<u8>,
}

impl Statement {
    /// Describes an execution from the bytes after its command.
    fn execute(&mut self, bytes: &[u8], has_attributes: bool) -> String {
        let values = self.parameters(bytes, has_attributes).map(|values| format!(" with {values}"));
        format!("Execute {}{}", self.text, values.unwrap_or_default())
    }

    fn parameters(&mut self, bytes: &[u8], has_attributes: bool) -> Option<String> {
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

pub(crate) fn describe([client, server]: [&[u8]; 2]) -> Option<[Messages; 2]> {
    let mut answers = packets(server).peekable();
    let greeting = answers.next().filter(|it| it.number == 0 && matches!(it.body, [VERSION, b'1'..=b'9', ..]))?;
    let login = packets(client).next().filter(|it| it.number == 1)?;
    let capabilities = integer(login.body.get(..4)?);
    let mut replies = vec![(greeting.place.clone(), "Handshake".to_owned())];
    let chosen = login.body.get(LOGIN_HEADER_LEN..).filter(|_| capabilities & WITH_DATABASE != 0).and_then(database);
    let mut requests = vec![(login.place.clone(), format!("Login{}", chosen.unwrap_or_default()))];
    if capabilities & TLS != 0 {
        requests.extend(tls::records(client, login.place.end));
        replies.extend(tls::records(server, greeting.place.end));
        return Some([requests, replies]);
    }
    while let Some(packet) = answers.next_if(|it| it.number != 1) {
        replies.push((packet.place, status(packet.body).unwrap_or_else(|| "Authentication".into())));
    }
    let answers: Vec<Packet<'_>> = answers.collect();
    let mut answers = answers.chunk_by(|last, next| next.number == last.number.wrapping_add(1));
    let mut statements = BTreeMap::new();
    for Packet { place, number, body } in packets(client).skip(1) {
        let (0, Some((&kind, rest))) = (number, body.split_first()) else {
            requests.push((place, "Data".into()));
            continue;
        };
        let answer = if [QUIT, LONG_DATA, CLOSE].contains(&kind) { &[] } else { answers.next().unwrap_or_default() };
        let words = match kind {
            QUERY if capabilities & QUERY_ATTRIBUTES != 0 => {
                format!("Query {}", sql(rest.strip_prefix(b"\0\x01").unwrap_or(rest)))
            }
            QUERY => format!("Query {}", sql(rest)),
            PREPARE => {
                let field = |place: Range<usize>| answer.first()?.body.get(place);
                let types = vec![0; field(7..9).map_or(0, integer)];
                statements.insert(field(1..5), Statement { text: brief(&sql(rest)), types });
                format!("Prepare {}", sql(rest))
            }
            EXECUTE => match statements.get_mut(&rest.get(..4)) {
                Some(statement) => statement.execute(rest, capabilities & QUERY_ATTRIBUTES != 0),
                None => "Execute a statement".into(),
            },
            USE => format!("Use {}", text(rest)),
            CHANGE_USER => format!("ChangeUser{}", database(rest).unwrap_or_default()),
            QUIT => "Quit".into(),
            PING => "Ping".into(),
            CLOSE => "Close".into(),
            _ => format!("Command {kind}"),
        };
        requests.push((place, words));
        let columns = answer.iter().filter(|it| it.body.starts_with(CATALOGUE));
        let types: Vec<u8> = columns.filter_map(|it| Some(it.body.last_chunk::<6>()?[0])).collect();
        replies.extend(
            answer.iter().enumerate().map(|(n, it)| (it.place.clone(), part_of_answer(kind, &types, n, it.body))),
        );
    }
    Some([requests, replies])
}

/// Describes the database that follows a user and a password.
fn database(bytes: &[u8]) -> Option<String> {
    let mut rest = bytes.splitn(2, |byte| *byte == 0).nth(1)?;
    take_value(&mut rest)?;
    Some(format!(" database={}", text(rest.split(|byte| *byte == 0).next()?)))
}

fn packets(stream: &[u8]) -> impl Iterator<Item = Packet<'_>> {
    let at = move |start: usize| {
        let end = start + 4 + integer(stream.get(start..start + 3)?);
        Some(Packet { place: start..end, number: *stream.get(start + 3)?, body: stream.get(start + 4..end)? })
    };
    std::iter::successors(at(0), move |last| at(last.place.end))
}

/// Describes the packet with this `index` in the answer to a `command`, whose columns have these `types`.
fn part_of_answer(command: u8, types: &[u8], index: usize, mut body: &[u8]) -> String {
    match (index, body) {
        (0, [0, ..]) if command == PREPARE => "OK".into(),
        (0, _) | (_, [0xff, ..]) => status(body).unwrap_or_else(|| "Result".into()),
        (_, [0xfe, ..]) => "End".into(),
        _ if body.starts_with(CATALOGUE) => "Column".into(),
        _ if command == QUERY => {
            format!("Row {}", std::iter::from_fn(|| take_value(&mut body)).collect::<Vec<_>>().join(" | "))
        }
        _ => {
            // The bits of the nulls begin after a byte and two bits.
            let parts = body.split_at_checked((types.len() + 10).div_ceil(8)).filter(|_| !types.is_empty());
            let values = parts.and_then(|(nulls, rest)| binary_values(types, nulls, 10, rest));
            values.map_or_else(|| "Row".into(), |values| format!("Row {values}"))
        }
    }
}

/// Describes values of these `types`. `nulls` has a bit for each, from the `first_bit` on.
fn binary_values(types: &[u8], nulls: &[u8], first_bit: usize, mut bytes: &[u8]) -> Option<String> {
    let value = |(bit, kind): (usize, &u8)| {
        if nulls.get(bit / 8)? >> (bit % 8) & 1 == 1 { Some("NULL".into()) } else { take_binary(*kind, &mut bytes) }
    };
    Some((first_bit..).zip(types).map(value).collect::<Option<Vec<_>>>()?.join(" | "))
}

/// Removes a value, by the number of its type. Integers are taken to have a sign.
fn take_binary(kind: u8, bytes: &mut &[u8]) -> Option<String> {
    Some(match kind {
        1 => i8::from_le_bytes(take_array(bytes)?).to_string(),
        2 | 13 => i16::from_le_bytes(take_array(bytes)?).to_string(),
        3 | 9 => i32::from_le_bytes(take_array(bytes)?).to_string(),
        8 => i64::from_le_bytes(take_array(bytes)?).to_string(),
        4 => f32::from_le_bytes(take_array(bytes)?).to_string(),
        5 => f64::from_le_bytes(take_array(bytes)?).to_string(),
        7 | 10..=12 => take_value(bytes).map(|_| "a time".into())?,
        _ => take_value(bytes)?,
    })
}

fn take_array<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    bytes.split_off(..N)?.try_into().ok()
}

/// Describes a packet that reports success or an error.
fn status(body: &[u8]) -> Option<String> {
    match body.split_first()? {
        (0, mut rest) => Some(match (take_integer(&mut rest)?, take_integer(&mut rest)?) {
            (0, _) => "OK".into(),
            (rows, 0) => format!("OK rows={rows}"),
            (rows, id) => format!("OK rows={rows} id={id}"),
        }),
        (0xff, [low, high, b'#', _, _, _, _, _, message @ ..] | [low, high, message @ ..]) => {
            Some(format!("error {} {}", integer(&[*low, *high]), text(message)))
        }
        _ => None,
    }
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
        let [client, server] = words(&client, &server.concat()).map(|all| all.join("; "));
        assert_eq!(client, "Login; Query SELECT 64; Prepare INSERT; Execute INSERT; Close; Execute INSERT");
        assert_eq!(
            server,
            "Handshake; OK; Result; Column; Row 64 | NULL; End; OK; OK rows=1 id=256; error 1213 Deadlock"
        );
    }
}
