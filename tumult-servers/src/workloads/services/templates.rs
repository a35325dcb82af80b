//! The workloads on any service, for which the user gives the HTTP request or the command of each operation.

use std::process::{Command, Stdio};
use std::time::Duration;

use serde_json::json;
use tumult_sim::check::transactions::ListOp;

use crate::clients::{Error, HttpClient, number};
use crate::workloads::names::one_of;
use crate::workloads::target::Connector;
use crate::workloads::{AppendClient, BankClient, Kind, QueueClient, RegisterClient, SetClient};

/// The operations that a target may lack.
const OPTIONAL: [&str; 2] = ["prepare", "cas"];
/// The exit codes of a shell that cannot start a program.
const NOT_STARTED: [i32; 2] = [126, 127];

/// The requests or commands of a target, by the names of their operations.
#[derive(Clone, Debug)]
pub(in crate::workloads) struct Templates {
    pub(in crate::workloads) are_commands: bool,
    pub(in crate::workloads) operations: Vec<(String, String)>,
}

/// Returns the operations of a kind, each with the placeholders that it must use.
fn operations_of(kind: Kind) -> &'static [(&'static str, &'static [&'static str])] {
    match kind {
        Kind::Register => &[
            ("read", &["key"]),
            ("write", &["key", "value"]),
            ("cas", &["key", "expected", "value"]),
            ("prepare", &[]),
        ],
        Kind::Set => &[("add", &["element"]), ("read", &[]), ("prepare", &[])],
        Kind::Append => &[("transact", &["operations"]), ("prepare", &[])],
        Kind::Bank => &[
            ("open", &["account", "balance"]),
            ("transfer", &["from", "to", "amount"]),
            ("read", &[]),
            ("prepare", &[]),
        ],
        Kind::Queue => &[("enqueue", &["element"]), ("receive", &[]), ("acknowledge", &["element"]), ("prepare", &[])],
    }
}

impl Templates {
    pub(in crate::workloads) fn get(&self, operation: &str) -> Option<&str> {
        self.operations.iter().find(|(name, _)| name == operation).map(|(_, template)| template.as_str())
    }

    pub(in crate::workloads) fn connector(&self, kind: Kind) -> Result<Connector, String> {
        self.check(kind)?;
        let templates = self.clone();
        let connect = move |address: &str, timeout| {
            let http = (!templates.are_commands).then(|| HttpClient::connect(address, timeout)).transpose()?;
            Ok(Caller { templates: templates.clone(), address: address.into(), timeout, http })
        };
        Ok(match kind {
            Kind::Register => Connector::register(connect),
            Kind::Set => Connector::set(connect),
            Kind::Append => Connector::append(connect),
            Kind::Bank => Connector::bank(connect),
            Kind::Queue => Connector::queue(connect),
        })
    }

    fn check(&self, kind: Kind) -> Result<(), String> {
        let known = operations_of(kind);
        for (position, (name, template)) in self.operations.iter().enumerate() {
            let Some((_, placeholders)) = known.iter().find(|(known, _)| known == name) else {
                let expected = one_of(known.iter().map(|(name, _)| name));
                return Err(format!("the workload `{kind}` has no operation `{name}`: expected {expected}"));
            };
            if self.operations[..position].iter().any(|(earlier, _)| earlier == name) {
                return Err(format!("the operation `{name}` is given twice: remove one"));
            }
            if let Some(missing) = placeholders.iter().find(|it| !template.contains(&format!("{{{it}}}"))) {
                return Err(format!("the operation `{name}` does not use `{{{missing}}}`: add it to `{template}`"));
            }
            if !self.are_commands && split_request(template).is_none() {
                return Err(format!(
                    "invalid request `{template}`: expected a method, a path and an optional body, such as `PUT /keys/1 7`"
                ));
            }
        }
        match known.iter().find(|(name, _)| !OPTIONAL.contains(name) && self.get(name).is_none()) {
            Some((name, _)) => Err(format!("the target lacks the operation `{name}`: add it")),
            None => Ok(()),
        }
    }
}

/// Returns the method, the path and the body of a request.
fn split_request(request: &str) -> Option<(&str, &str, &str)> {
    let (method, rest) = request.split_once(' ')?;
    let (path, body) = rest.split_once(' ').unwrap_or((rest, ""));
    let is_method = !method.is_empty() && method.bytes().all(|byte| byte.is_ascii_uppercase());
    (is_method && path.starts_with('/')).then_some((method, path, body))
}

struct Caller {
    templates: Templates,
    address: String,
    timeout: Duration,
    /// The connection, unless the operations are commands.
    http: Option<HttpClient>,
}

impl Caller {
    /// Performs an operation, and returns its answer. An optional operation that the target lacks has an empty one.
    fn call(&mut self, operation: &str, values: &[(&str, &dyn ToString)]) -> Result<String, Error> {
        let Some(template) = self.templates.get(operation) else { return Ok(String::new()) };
        let (host, port) = self.address.rsplit_once(':').expect("the address was checked");
        let of_address: [(&str, &dyn ToString); 2] = [("host", &host), ("port", &port)];
        let fill = |text: String, (name, value): &(&str, &dyn ToString)| {
            text.replace(&format!("{{{name}}}"), &value.to_string())
        };
        let text = of_address.iter().chain(values).fold(template.to_owned(), fill);
        let Some(http) = &mut self.http else { return run(&text, self.timeout) };
        let (method, path, body) = split_request(&text).expect("the request was checked");
        let (status, body) = http.request(method, path, body)?;
        let body = String::from_utf8_lossy(&body).trim().to_owned();
        match status {
            200..300 => Ok(body),
            404 if ["read", "receive"].contains(&operation) => Ok(String::new()),
            // Some servers redirect after they have performed the operation.
            300..400 => Err(Error::Redirected(describe(status, &body))),
            409 | 412 => Err(Error::Aborted(describe(status, &body))),
            _ => Err(Error::Unknown(describe(status, &body))),
        }
    }

    fn prepare(&mut self) -> Result<(), Error> {
        self.call("prepare", &[]).map(drop)
    }
}

/// Describes an error of a server in one line. Its body can be a whole page.
fn describe(status: u16, body: &str) -> String {
    const LEN_MAX: usize = 120;
    let text = body.split_whitespace().collect::<Vec<_>>().join(" ");
    match text.char_indices().nth(LEN_MAX) {
        Some((end, _)) => format!("status {status}: {}…", &text[..end]),
        None => format!("status {status}: {text}"),
    }
}

/// Runs a line of the shell, and returns its standard output. `timeout` also ends the children of the shell.
fn run(line: &str, timeout: Duration) -> Result<String, Error> {
    let mut command = Command::new("timeout");
    command.args(["--signal=KILL", &timeout.as_secs_f64().to_string(), "sh", "-c", line]).stdin(Stdio::null());
    let output = command.output()?;
    let [stdout, stderr] =
        [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes).trim().to_owned());
    match output.status.code() {
        Some(0) => Ok(stdout),
        Some(code) if NOT_STARTED.contains(&code) => Err(Error::Unexpected(format!(
            "{stderr}; a program outside /usr/bin must begin the command in a file, and in Rust be passed to `executable`"
        ))),
        _ => Err(Error::Unknown(format!("{}: {stderr}{stdout}", output.status))),
    }
}

/// Returns the numbers of an answer, which may be JSON or plain text.
fn numbers<T: std::str::FromStr>(answer: &str) -> Result<Vec<T>, Error> {
    let words = answer.split(|c: char| c.is_whitespace() || "[]{},:\"".contains(c));
    words.filter(|word| !["", "null"].contains(word)).map(number).collect()
}

fn optional_number(answer: &str) -> Result<Option<u64>, Error> {
    match numbers(answer)?[..] {
        [] => Ok(None),
        [number] => Ok(Some(number)),
        _ => Err(Error::Unexpected(format!("the server answered {answer:?} instead of one number or none"))),
    }
}

impl RegisterClient for Caller {
    fn prepare(&mut self) -> Result<(), Error> {
        self.prepare()
    }

    fn read(&mut self, key: u64) -> Result<u64, Error> {
        Ok(optional_number(&self.call("read", &[("key", &key)])?)?.unwrap_or(0))
    }

    fn write(&mut self, key: u64, value: u64) -> Result<(), Error> {
        self.call("write", &[("key", &key), ("value", &value)]).map(drop)
    }

    fn compare_and_set(&mut self, key: u64, expected: u64, value: u64) -> Result<bool, Error> {
        match self.call("cas", &[("key", &key), ("expected", &expected), ("value", &value)])?.as_str() {
            "" | "true" | "1" => Ok(true),
            "false" | "0" => Ok(false),
            answer => Err(Error::Unexpected(format!("the server answered {answer:?} instead of `true` or `false`"))),
        }
    }
}

impl SetClient for Caller {
    fn prepare(&mut self) -> Result<(), Error> {
        self.prepare()
    }

    fn add(&mut self, element: u64) -> Result<(), Error> {
        self.call("add", &[("element", &element)]).map(drop)
    }

    fn read(&mut self) -> Result<Vec<u64>, Error> {
        numbers(&self.call("read", &[])?)
    }
}

impl AppendClient for Caller {
    fn prepare(&mut self) -> Result<(), Error> {
        self.prepare()
    }

    fn transact(&mut self, operations: &mut [ListOp]) -> Result<(), Error> {
        let answer = self.call("transact", &[("operations", &json!(operations))])?;
        let done = serde_json::from_str::<Vec<ListOp>>(&answer).ok().filter(|done| done.len() == operations.len());
        let invalid = || {
            Error::Unexpected(format!(
                "the server answered {answer:?} instead of {} with the values of the reads",
                json!(operations)
            ))
        };
        let done = done.ok_or_else(invalid)?;
        operations.clone_from_slice(&done);
        Ok(())
    }
}

impl BankClient for Caller {
    fn open_accounts(&mut self, count: u64, balance: i64) -> Result<(), Error> {
        self.prepare()?;
        (0..count).try_for_each(|account| self.call("open", &[("account", &account), ("balance", &balance)]).map(drop))
    }

    fn transfer(&mut self, from: u64, to: u64, amount: i64) -> Result<(), Error> {
        self.call("transfer", &[("from", &from), ("to", &to), ("amount", &amount)]).map(drop)
    }

    fn balances(&mut self) -> Result<Vec<(u64, i64)>, Error> {
        let answer = self.call("read", &[])?;
        let pair = |pair: &[i64]| match *pair {
            [account @ (0..), balance] => Ok((account as u64, balance)),
            _ => Err(Error::Unexpected(format!(
                "the server answered {answer:?} instead of accounts with their balances"
            ))),
        };
        numbers(&answer)?.chunks(2).map(pair).collect()
    }
}

impl QueueClient for Caller {
    fn prepare(&mut self) -> Result<(), Error> {
        self.prepare()
    }

    fn enqueue(&mut self, element: u64) -> Result<(), Error> {
        self.call("enqueue", &[("element", &element)]).map(drop)
    }

    fn receive(&mut self) -> Result<Option<u64>, Error> {
        optional_number(&self.call("receive", &[])?)
    }

    fn acknowledge(&mut self, element: u64) -> Result<(), Error> {
        self.call("acknowledge", &[("element", &element)]).map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::{Error, describe, numbers, optional_number};

    #[test]
    fn page_of_an_error_is_cut_to_one_line() {
        assert_eq!(describe(500, "disk\n  full"), "status 500: disk full");
        assert_eq!(describe(502, &"ü".repeat(121)), format!("status 502: {}…", "ü".repeat(120)));
    }

    #[test]
    fn numbers_are_read_from_json_and_from_plain_text() {
        for answer in ["[1, -2]", "1\n-2", r#"{"1": -2}"#, r#"["1","-2"]"#] {
            assert_eq!(numbers(answer), Ok(vec![1, -2]), "{answer}");
        }
        assert_eq!(["", "null", "7"].map(optional_number), [Ok(None), Ok(None), Ok(Some(7))]);
    }

    #[test]
    fn other_text_is_not_taken_for_numbers() {
        for answer in ["ERR 7", "1.5", "1 2", r#"{"value": 7}"#] {
            assert!(matches!(optional_number(answer), Err(Error::Unexpected(_))), "{answer}");
        }
    }
}
