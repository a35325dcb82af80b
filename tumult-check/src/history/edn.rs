//! A reader for EDN, the data notation of Clojure.

use serde_json::{Map, Value};

use super::event::ReadError;
use super::value::{keyword, number, plain, set};

/// Deepest nesting of collections.
const DEPTH_MAX: usize = 100;

/// Deepest nesting of maps in the keys of maps. A key becomes text, whose escapes double with each level.
const KEY_DEPTH_MAX: usize = 4;

/// Reads forms from a text and converts them to JSON values.
pub(super) struct Reader<'a> {
    rest: &'a str,
    pub(super) line: usize,
    depth: usize,
    key_depth: usize,
    /// Whether a collection had the symbol `...`, with which Clojure's printer leaves out elements.
    pub(super) is_abbreviated: bool,
}

impl<'a> Reader<'a> {
    /// A reader of `text`, the first line of which has the number `line`.
    pub(super) fn new(text: &'a str, line: usize) -> Self {
        Self { rest: text, line, depth: 0, key_depth: 0, is_abbreviated: false }
    }

    /// Returns the text that is not read yet.
    pub(super) fn rest(&self) -> &'a str {
        self.rest
    }

    fn error(&self, reason: impl Into<String>) -> ReadError {
        ReadError::new(self.line, reason)
    }

    /// Moves past `len` bytes.
    fn skip(&mut self, len: usize) -> &'a str {
        let (skipped, rest) = self.rest.split_at(len);
        self.line += skipped.matches('\n').count();
        self.rest = rest;
        skipped
    }

    /// Moves past white space, comments and discarded forms, and returns the next character.
    pub(super) fn peek(&mut self) -> Result<Option<char>, ReadError> {
        loop {
            let blank = |c: char| c.is_whitespace() || c == ',' || c == '\u{feff}';
            self.skip(self.rest.len() - self.rest.trim_start_matches(blank).len());
            if self.rest.starts_with(';') || self.rest.starts_with("#!") {
                self.skip(self.rest.find('\n').unwrap_or(self.rest.len()));
            } else if self.rest.starts_with("#_") {
                self.skip(2);
                self.nested(Self::form)?;
            } else {
                return Ok(self.rest.chars().next());
            }
        }
    }

    /// Moves past the next character, which [`Reader::peek`] returned.
    pub(super) fn next(&mut self) {
        self.skip(self.rest.chars().next().map_or(0, char::len_utf8));
    }

    /// Reads one form.
    pub(super) fn form(&mut self) -> Result<Value, ReadError> {
        let Some(first) = self.peek()? else { return Err(self.error("the text ends within a form: close it")) };
        match first {
            '{' => self.nested(Self::map),
            '[' => self.nested(|reader| reader.sequence(']')).map(Value::Array),
            '(' => self.nested(|reader| reader.sequence(')')).map(Value::Array),
            ']' | ')' | '}' => Err(self.error(format!("unexpected `{first}`: remove it or open the collection"))),
            '"' => self.string().map(Value::String),
            '\\' => self.character().map(Value::String),
            '#' => self.nested(Self::dispatch),
            '^' => {
                self.next();
                self.nested(Self::form)?;
                self.nested(Self::form)
            }
            '\'' | '`' | '@' => {
                self.next();
                self.nested(Self::form)
            }
            _ => {
                let token = self.token();
                self.is_abbreviated |= token == "...";
                Ok(atom(token))
            }
        }
    }

    fn nested<T>(&mut self, read: impl FnOnce(&mut Self) -> Result<T, ReadError>) -> Result<T, ReadError> {
        if self.depth == DEPTH_MAX {
            return Err(self.error(format!("collections are nested deeper than {DEPTH_MAX} levels")));
        }
        self.depth += 1;
        let read = read(self);
        self.depth -= 1;
        read
    }

    /// Reads the forms up to `close`, after the opening character.
    fn sequence(&mut self, close: char) -> Result<Vec<Value>, ReadError> {
        let open = self.line;
        self.next();
        let mut values = vec![];
        loop {
            match self.peek()? {
                Some(c) if c == close => break,
                None => return Err(ReadError::new(open, format!("the collection is not closed: add `{close}`"))),
                Some(_) => values.push(self.form()?),
            }
        }
        self.next();
        values.shrink_to_fit();
        Ok(values)
    }

    fn map(&mut self) -> Result<Value, ReadError> {
        let open = self.line;
        self.next();
        let mut map = Map::new();
        loop {
            let key = match self.peek()? {
                Some('}') => break,
                None => return Err(ReadError::new(open, "the collection is not closed: add `}`")),
                Some(_) => self.key()?,
            };
            if self.peek()? == Some('}') {
                return Err(ReadError::new(open, "the map has a key without a value: add the value"));
            }
            if map.contains_key(&key) {
                return Err(self.error(format!("the map has the key `{key}` twice: remove one")));
            }
            map.insert(key, self.form()?);
        }
        self.next();
        map.sort_keys();
        Ok(Value::Object(map))
    }

    /// Reads the key of a map, as text.
    fn key(&mut self) -> Result<String, ReadError> {
        if self.key_depth == KEY_DEPTH_MAX {
            return Err(self.error(format!("maps are nested in keys deeper than {KEY_DEPTH_MAX} levels: flatten them")));
        }
        self.key_depth += 1;
        let key = self.form();
        self.key_depth -= 1;
        Ok(match plain(key?) {
            Value::String(key) => key,
            key => key.to_string(),
        })
    }

    /// Reads a form that begins with `#`: a set, a tagged literal, a regular expression or a special number.
    fn dispatch(&mut self) -> Result<Value, ReadError> {
        self.next();
        match self.rest.chars().next() {
            Some('{') => self.sequence('}').map(set),
            Some('"' | '\'' | '#') => {
                self.rest = self.rest.trim_start_matches(['\'', '#']);
                self.form()
            }
            _ => {
                self.token();
                self.form()
            }
        }
    }

    fn string(&mut self) -> Result<String, ReadError> {
        let open = self.line;
        let mut text = String::new();
        self.next();
        loop {
            let len = self.rest.find(['"', '\\']);
            let Some(len) = len else { return Err(ReadError::new(open, "the string is not closed: add `\"`")) };
            text.push_str(self.skip(len));
            let quote = self.rest.starts_with('"');
            self.next();
            if quote {
                return Ok(text);
            }
            let escape = self.rest.chars().next();
            text.push(match escape {
                Some('n') => '\n',
                Some('t') => '\t',
                Some('r') => '\r',
                Some('b') => '\u{8}',
                Some('f') => '\u{c}',
                Some(c @ ('"' | '\\' | '\'')) => c,
                Some('u') => {
                    self.unicode(&mut text)?;
                    continue;
                }
                _ => return Err(self.error("unknown escape in a string: write `\\\\` for a backslash")),
            });
            self.next();
        }
    }

    /// Reads an escape such as `u00e9` after its backslash, or two that form a surrogate pair.
    fn unicode(&mut self, text: &mut String) -> Result<(), ReadError> {
        let unit = |at: usize| self.rest.get(at..at + 4).and_then(|code| u16::from_str_radix(code, 16).ok());
        let Some(first) = unit(1) else { return Err(self.error("`\\u` needs four hexadecimal digits")) };
        let second = unit(7).filter(|_| self.rest.get(5..7) == Some("\\u"));
        let decoded = char::decode_utf16([first].into_iter().chain(second)).next().and_then(Result::ok);
        // Half of a surrogate pair is no character, and stays an escape.
        text.push_str(&decoded.map_or_else(|| format!("\\u{first:04x}"), String::from));
        self.skip(if decoded.is_some_and(|c| c.len_utf16() == 2) { 11 } else { 5 });
        Ok(())
    }

    /// Reads a character such as `\a` or `\newline`.
    fn character(&mut self) -> Result<String, ReadError> {
        self.next();
        let first = self.rest.chars().next().map_or(0, char::len_utf8);
        let len = first + self.rest[first..].find(is_end).unwrap_or(self.rest.len() - first);
        Ok(match self.skip(len) {
            "" => return Err(self.error("`\\` needs a character after it")),
            "newline" => "\n".to_owned(),
            "space" => " ".to_owned(),
            "tab" => "\t".to_owned(),
            "return" => "\r".to_owned(),
            other => other.to_owned(),
        })
    }

    fn token(&mut self) -> &'a str {
        self.skip(self.rest.find(is_end).unwrap_or(self.rest.len()))
    }
}

/// Whether a token ends before `c`.
fn is_end(c: char) -> bool {
    c.is_whitespace() || matches!(c, ',' | ';' | '"' | '(' | ')' | '[' | ']' | '{' | '}')
}

/// Converts a number, a keyword or a symbol.
fn atom(token: &str) -> Value {
    if token.starts_with(':') {
        return keyword(token.trim_start_matches(':'));
    }
    match token {
        "nil" => return Value::Null,
        "true" => return true.into(),
        "false" => return false.into(),
        _ => {}
    }
    if !token.trim_start_matches(['+', '-']).starts_with(|c: char| c.is_ascii_digit()) {
        return token.into();
    }
    number(token.strip_prefix('+').unwrap_or(token).trim_end_matches(['N', 'M']))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn read(text: &str) -> Result<Value, ReadError> {
        Reader::new(text, 1).form().map(plain)
    }

    #[test]
    fn forms_become_json_values() {
        let cases = [
            ("nil", json!(null)),
            ("[1 -2, +3 4N 18446744073709551615]", json!([1, -2, 3, 4, u64::MAX])),
            ("(1.5 2e3 3.25M 1/2)", json!([1.5, 2000.0, 3.25, "1/2"])),
            ("123456789012345678901234567890", json!("123456789012345678901234567890")),
            ("[:a :b/c d - true false]", json!(["a", "b/c", "d", "-", true, false])),
            ("{:a 1, \"b\" [2] 3 {}}", json!({"a": 1, "b": [2], "3": {}})),
            ("#{10 2 1}", json!([1, 2, 10])),
            (r#""\ud83d\ude00\ud83d\u0041""#, json!("😀\\ud83dA")),
            ("#inst \"2020-01-01\"", json!("2020-01-01")),
            ("#jepsen.history.Op{:f :read}", json!({"f": "read"})),
            ("[#'a/b #\"x+\" ##Inf ^{:m 1} c]", json!(["a/b", "x+", "Inf", "c"])),
            ("[1 #_2 #_[3 {}] 4 ; 5\n 6]", json!([1, 4, 6])),
            (r#""a\n\"\\\u00e9ü""#, json!("a\n\"\\éü")),
            (r"[\a \newline \( \ü]", json!(["a", "\n", "(", "ü"])),
            ("\u{feff} ;; comment\r\n [1,\r\n2]", json!([1, 2])),
        ];
        for (text, value) in cases {
            assert_eq!(read(text), Ok(value), "{text}");
        }
    }

    #[test]
    fn invalid_text_is_refused_with_its_line() {
        let cases = [
            ("\n[1", 2, "not closed"),
            ("[1\n\"a]", 2, "string is not closed"),
            ("{:a}", 1, "key without a value"),
            ("{:a 1 :a 2}", 1, "twice"),
            ("{{{{{{1 1} 1} 1} 1} 1} 1}", 1, "nested in keys"),
            ("\n\n)", 3, "unexpected `)`"),
            ("", 1, "ends"),
            ("#_", 1, "ends"),
            ("\"\\q\"", 1, "escape"),
            ("\"\\u12\"", 1, "four hexadecimal"),
            ("\\", 1, "needs a character"),
        ];
        for (text, line, reason) in cases {
            let error = read(text).unwrap_err();
            assert!(error.line() == line && error.to_string().contains(reason), "{text}: {error}");
        }
        assert!(read(&"[".repeat(100_000)).unwrap_err().to_string().contains("nested deeper"));
        assert!(read(&"#_".repeat(100_000)).unwrap_err().to_string().contains("nested deeper"));
    }
}
