//! Makes the names of functions in a stack readable.
//!
//! The compiler's names for closures and async functions, such as `{async_fn#0}<u64>` or `kv::get::{{closure}}`, say
//! nothing that the line does not say. Without full debug information, the first form even lacks the function.

/// Returns the name of the function that contains a frame. `source` returns the text of its file, if that is needed.
pub(super) fn readable(name: &str, line: u32, source: impl FnOnce() -> Option<String>) -> String {
    if name.starts_with('{') {
        let declared = source().and_then(|text| Some(enclosing_function(&text, line as usize)?.to_owned()));
        return declared.unwrap_or_else(|| name.split('<').next().unwrap_or(name).to_owned());
    }
    // The debug information names an inlined function without its path, but with all arguments of its generic parameters.
    let inlined = name.split_once('<').map(|(before, _)| before).filter(|it| !it.is_empty() && !it.contains(':'));
    inlined.unwrap_or(name).trim_end_matches("::{{closure}}").to_owned()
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
        assert_eq!(readable("{async_block#0}<u64>", 8, || Some(SOURCE.into())), "get");
        assert_eq!(readable("kv::get::{{closure}}::{{closure}}", 8, || None), "kv::get");
    }

    #[test]
    fn only_arguments_of_generic_parameters_are_removed() {
        assert_eq!(readable("send<u64, a::B<()>>", 1, || None), "send");
        for name in ["a::Chan<T>::send", "<a::B as c::D>::drop"] {
            assert_eq!(readable(name, 1, || None), name);
        }
    }

    #[test]
    fn name_of_the_compiler_stays_without_a_source() {
        assert_eq!(readable("{async_fn#0}<a::B, c::D>", 8, || None), "{async_fn#0}");
        assert_eq!(readable("{closure#0}", 1, || Some(SOURCE.into())), "{closure#0}");
    }
}
