//! Replays the files in `transcripts/`, which list requests with their answers.
//!
//! A line that begins with `>` is a [request](Request::parse), and the next one, with `<`, the [summary](summarize) of
//! its answer. If `minio <` follows, that server gives another answer, and a comment says why.

use std::collections::BTreeMap;

use super::http::{Request, Response};

pub(crate) const ALL: [&str; 4] = [
    include_str!("transcripts/objects.txt"),
    include_str!("transcripts/conditions.txt"),
    include_str!("transcripts/listing.txt"),
    include_str!("transcripts/uploads.txt"),
];

/// Headers about the server or the connection.
const IGNORED_HEADERS: [&str; 13] = [
    "accept-ranges",
    "connection",
    "date",
    "location",
    "server",
    "strict-transport-security",
    "vary",
    "x-amz-bucket-region",
    "x-amz-id-2",
    "x-amz-request-id",
    "x-content-type-options",
    "x-ratelimit-",
    "x-xss-protection",
];
/// Elements about accounts, hardware and addresses.
const IGNORED_ELEMENTS: [&str; 4] = ["Initiator", "Location", "Owner", "StorageClass"];
const TIMES: [&str; 4] = ["CreationDate", "Initiated", "LastModified", "last-modified"];
/// Values that each server chooses, and the variables that stand for the latest of them.
const VARIABLES: [(&str, &str); 4] = [
    ("UploadId", "$upload"),
    ("NextUploadIdMarker", "$upload"),
    ("ContinuationToken", "$token"),
    ("NextContinuationToken", "$token"),
];

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Server {
    Simulated,
    Minio,
}

/// Sends the requests of a transcript, and describes each answer that differs from it.
pub(crate) async fn replay(text: &str, server: Server, send: impl AsyncFn(Request) -> Vec<u8>) -> Vec<String> {
    let mut lines = text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).peekable();
    let (mut variables, mut differences) = (BTreeMap::new(), vec![]);
    while let Some(line) = lines.next() {
        let request = line.strip_prefix("> ").unwrap_or_else(|| panic!("`{line}` is no request"));
        let answer = lines.next().and_then(|line| line.strip_prefix("< ")).expect("an answer follows each request");
        let exception = lines.next_if(|line| line.starts_with("minio < ")).filter(|_| server == Server::Minio);
        let expected = exception.map_or(answer, |line| &line["minio < ".len()..]);

        let request = variables.iter().fold(request.to_owned(), |text, (name, value): (&&str, &String)| {
            text.replace(name, &value.replace('+', "%2B").replace('/', "%2F").replace('=', "%3D"))
        });
        let response = Response::parse(&send(Request::parse(&request)).await).expect("the server answers");
        let actual = summarize(&response, &mut variables);
        if actual != expected {
            differences.push(format!("{line}\n- {expected}\n+ {actual}"));
        }
    }
    differences
}

/// Returns the status, the headers and the body of an answer in one line. Of an error, only the code remains.
fn summarize(response: &Response, variables: &mut BTreeMap<&str, String>) -> String {
    let is_xml = response.header("content-type") == Some("application/xml");
    let is_error = response.status >= 400;
    let has_object = matches!(response.status, 200 | 206) && !is_xml && response.header("content-type").is_some();
    let is_shown = |name: &str| match name {
        "content-length" | "content-type" => has_object,
        // Servers may repeat the contents of XML in headers.
        _ => !is_error && !is_xml && !IGNORED_HEADERS.iter().any(|ignored| name.starts_with(ignored)),
    };
    let mut fields: Vec<_> = response.headers.iter().filter(|(name, _)| is_shown(name)).cloned().collect();
    if is_xml {
        fields.extend(leaves(&response.body).into_iter().filter(|(path, _)| !is_error || path == "Code"));
    }

    let mut values = BTreeMap::<String, Vec<String>>::new();
    for (path, mut value) in fields {
        let name = path.rsplit('.').next().unwrap();
        if let Some((_, variable)) = VARIABLES.iter().find(|(element, _)| *element == name) {
            let chosen = std::mem::replace(&mut value, (*variable).to_owned());
            if name != "ContinuationToken" {
                variables.insert(variable, chosen);
            }
        } else if TIMES.contains(&name) {
            "$time".clone_into(&mut value);
        }
        values.entry(path).or_default().push(value);
    }
    let mut summary = vec![response.status.to_string()];
    summary.extend(values.iter().map(|(path, values)| format!("{path}: {}", values.join(", "))));
    summary.extend((!is_xml && !response.body.is_empty()).then(|| format!("= {}", response.body)));
    summary.join(" | ")
}

/// Returns the path below the root, and the text, of each element that has a text.
fn leaves(xml: &str) -> Vec<(String, String)> {
    const ENTITIES: [(&str, &str); 5] =
        [("&quot;", "\""), ("&#34;", "\""), ("&lt;", "<"), ("&gt;", ">"), ("&amp;", "&")];
    let (mut path, mut leaves) = (vec![], vec![]);
    for (tag, text) in xml.split('<').filter_map(|piece| piece.split_once('>')) {
        if tag.starts_with('/') {
            path.pop();
        } else if !tag.starts_with('?') && !tag.ends_with('/') {
            path.push(tag);
            if !text.is_empty() && !path.iter().any(|element| IGNORED_ELEMENTS.contains(element)) {
                let text = ENTITIES.iter().fold(text.to_owned(), |text, (entity, plain)| text.replace(entity, plain));
                leaves.push((path[1..].join("."), text));
            }
        }
    }
    leaves
}
