//! Finds the secrets in URLs, environment variables and HTTP headers.

use std::ops::Range;

/// A name announces a secret if it contains one of these, or if its last word is one of the others.
const PARTS_OF_NAMES: [&str; 6] = ["PASSWORD", "PASSWD", "PASSPHRASE", "SECRET", "TOKEN", "CREDENTIAL"];
const LAST_WORDS: [&str; 10] = ["PW", "PWD", "PASS", "KEY", "APIKEY", "PAT", "DSN", "AUTH", "AUTHORIZATION", "COOKIE"];

/// Returns the secrets in a variable or a header: its value if its name says so, and the passwords of its URLs.
pub fn in_variable(name: &str, value: &str) -> Vec<String> {
    let mut all = in_urls(value);
    if announces_secret(name) {
        all.push(value.strip_prefix("Bearer ").unwrap_or(value).to_owned());
    }
    all
}

fn announces_secret(name: &str) -> bool {
    let name = name.to_ascii_uppercase();
    let last_word = name.rsplit(['_', '-']).next().unwrap_or_default();
    // On their own, these are the working directory and the key of a record.
    !matches!(&*name, "PWD" | "KEY")
        && (PARTS_OF_NAMES.iter().any(|part| name.contains(part)) || LAST_WORDS.contains(&last_word))
}

/// Returns the passwords of the URLs in a text, as written and decoded, but none that repeats the name of its user.
pub fn in_urls(text: &str) -> Vec<String> {
    let passwords = places_in_urls(text).into_iter().map(|place| &text[place]);
    let secrets = passwords.filter(|password| !text.contains(&format!("//{password}:")));
    secrets.flat_map(|password| [password.to_owned(), percent_decoded(password)]).collect()
}

/// Returns the places of the passwords of the URLs in a text: before the host, or in the query. A URL parser would
/// reject malformed URLs, whose passwords are secret too.
pub fn places_in_urls(text: &str) -> Vec<Range<usize>> {
    let mut all = vec![];
    for start in text.match_indices("://").map(|(at, mark)| at + mark.len()) {
        // libpq accepts spaces in a password, but in a script they end the URL.
        let is_in_script = text[..start].contains(char::is_whitespace);
        let url = text[start..].split(|c: char| is_in_script && c.is_whitespace()).next().unwrap_or_default();
        let authority = url.split('/').next().unwrap_or_default();
        all.extend(authority.find(':').zip(authority.rfind('@')).map(|(colon, at)| start + colon + 1..start + at));
        for (at, _) in url.match_indices(['?', '&']) {
            let parameter = url[at + 1..].split(['&', '\'', '"']).next().unwrap_or_default();
            let end = start + at + 1 + parameter.len();
            let secret = parameter.split_once('=').filter(|(name, _)| announces_secret(name));
            all.extend(secret.map(|(_, value)| end - value.len()..end));
        }
    }
    all.retain(|place| !place.is_empty());
    all
}

fn percent_decoded(text: &str) -> String {
    let mut parts = text.split('%');
    let mut bytes = parts.next().unwrap_or_default().as_bytes().to_vec();
    for part in parts {
        let escape = part.split_at_checked(2).and_then(|(hex, rest)| Some((u8::from_str_radix(hex, 16).ok()?, rest)));
        let (byte, rest) = escape.unwrap_or((b'%', part));
        bytes.push(byte);
        bytes.extend(rest.bytes());
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_decides_whether_a_value_is_secret() {
        for name in ["PGPASSWORD", "api_token", "X-Api-Key", "MYSQL_PWD", "Authorization"] {
            assert_eq!(in_variable(name, "Bearer abc"), ["abc"], "{name}");
        }
        for name in ["PWD", "KEY_FILE", "MONKEY", "RUST_LOG"] {
            assert!(in_variable(name, "abc").is_empty(), "{name}");
        }
    }

    #[test]
    fn passwords_are_found_in_urls() {
        assert_eq!(in_urls("psql 'postgres://app:a%40b@db:5/x' -c 1"), ["a%40b", "a@b"]);
        assert_eq!(in_urls("redis://:a@ b%@db"), ["a@ b%"; 2]);
        assert_eq!(in_urls("postgres:///x?password=abc&user=app"), ["abc"; 2]);
        assert_eq!(in_urls("curl 'http://web/?key=1&api_key=abc'"), ["abc"; 2]);
        for text in ["postgres://app@db:5/x", "http://web:80/a@b", "postgres://postgres:postgres@db"] {
            assert!(in_urls(text).is_empty(), "{text}");
        }
    }
}
