//! Makes the names of functions in a stack readable.
//!
//! The compiler's names for closures and async functions, such as `{async_fn#0}<u64>` or `kv::get::{{closure}}`, say
//! nothing that the line does not say. Without full debug information, the first form even lacks the function.

/// Returns the same name for both of Rust's schemes of symbols: `<a::B<c::D>>::f::<u8>::{closure#0}`, the default since Rust
/// 1.97, and `a::B<T>::f::{{closure}}` both become `a::B::f::{{closure}}`.
pub fn normal_form(name: &str) -> String {
    let mut plain = without_arguments(name);
    if let Some((of, rest)) = plain.strip_prefix('<').and_then(|rest| rest.split_once(">::"))
        && !of.contains(['<', ' '])
    {
        plain = format!("{of}::{rest}");
    }
    // The debug information has names without a path, which `readable` replaces.
    let part = |(n, part): (usize, &'_ str)| -> String {
        let rest = part.strip_prefix("{closure#").filter(|_| n > 0).and_then(|rest| rest.split_once('}'));
        rest.map_or_else(|| part.to_owned(), |(_, rest)| ["{{closure}}", rest].concat())
    };
    plain.split("::").enumerate().map(part).collect::<Vec<_>>().join("::")
}

/// Removes the arguments of generic parameters.
fn without_arguments(name: &str) -> String {
    let (mut plain, mut depth) = (String::new(), 0_u32);
    for (at, c) in name.char_indices() {
        let follows_name = plain.ends_with(|c: char| c.is_alphanumeric() || "_:}".contains(c));
        match c {
            '<' if depth > 0 => depth += 1,
            '<' if follows_name && !name[at..].starts_with("<impl ") => {
                plain.truncate(plain.trim_end_matches(':').len());
                depth = 1;
            }
            '>' if depth > 0 && !name[..at].ends_with('-') => depth -= 1,
            _ if depth == 0 => plain.push(c),
            _ => {}
        }
    }
    plain
}

/// Returns the function that contains a frame, whose `name` has the normal form. `source` returns the text of its file, if that is needed.
pub(super) fn readable(name: &str, line: u32, source: impl FnOnce() -> Option<String>) -> String {
    if name.starts_with('{') {
        let declared = source().and_then(|text| Some(enclosing_function(&text, line as usize)?.to_owned()));
        return declared.unwrap_or_else(|| name.to_owned());
    }
    name.trim_end_matches("::{{closure}}").to_owned()
}

/// Returns the name of the function whose body contains a line of formatted Rust code.
fn enclosing_function(text: &str, line: usize) -> Option<&str> {
    let lines: Vec<&str> = text.lines().take(line).collect();
    let mut depth = usize::MAX;
    for line in lines.into_iter().rev() {
        let code = line.trim_start();
        let indentation = line.len() - code.len();
        // The end of a long signature is indented like its beginning.
        let continues = code.starts_with([')', '{']) || code.starts_with("where");
        if code.is_empty() || code.starts_with("//") || continues || indentation >= depth {
            continue;
        }
        depth = indentation;
        if let Some((before, rest)) = code.split_once("fn ")
            && before
                .split_whitespace()
                .all(|word| word.starts_with("pub") || ["async", "const", "unsafe"].contains(&word))
        {
            return rest.split(['(', '<']).next();
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOURCE: &str = "impl Store {
    pub(crate) async fn get<K>(
        key: K,
    ) -> u64 {
        fn helper() {}

        spawn(async {
            wait().await;
        });
    }
}";

    #[test]
    fn async_code_is_named_after_the_function_that_contains_it() {
        assert_eq!(readable("{async_block#0}", 8, || Some(SOURCE.into())), "get");
        assert_eq!(readable("kv::get::{{closure}}::{{closure}}", 8, || None), "kv::get");
    }

    #[test]
    fn both_schemes_of_symbols_give_the_same_name() {
        for (normal, forms) in [
            ("a::Chan::send", ["a::Chan<T>::send", "<a::Chan<b::C<fn() -> u8>>>::send::<u8>"]),
            ("a::f::{{closure}}", ["a::f::{{closure}}", "a::f::<b::block_on::{closure#1}>::{closure#0}"]),
            ("<a::B as c::D>::drop", ["<a::B<T> as c::D>::drop", "<a::B<u8> as c::D<()>>::drop"]),
            ("send", ["send", "send<u64, a::B<()>>"]),
            ("{closure#0}", ["{closure#0}", "{closure#0}<a::B, c::D>"]),
            ("a::<impl b::C>::f", ["a::<impl b::C>::f", "a::<impl b::C<T>>::f"]),
        ] {
            assert_eq!(forms.map(normal_form), [normal; 2]);
        }
    }

    #[test]
    fn name_of_the_compiler_stays_without_a_source() {
        assert_eq!(readable("{async_fn#0}", 8, || None), "{async_fn#0}");
        assert_eq!(readable("{closure#0}", 1, || Some(SOURCE.into())), "{closure#0}");
    }
}
