//! [`TestSource`]: finds the function of a test in its file, and rewrites it as the scenario of a failure mode.

use std::fmt::Write as _;
use std::ops::Range;

use proc_macro2::{Delimiter, Group, Ident, TokenStream, TokenTree};

use super::plain::PlainKeys;

/// The parts of a test function.
#[derive(Debug)]
pub(super) struct TestSource<'a> {
    /// The bytes of the function with its attributes.
    pub(super) range: Range<usize>,
    /// The indentation of its first line.
    pub(super) indent: &'a str,
    form: Form<'a>,
    /// The doc comments and the attributes that a scenario can have.
    attributes: Vec<&'a str>,
    /// The text between the parameters and the body.
    result: &'a str,
    /// The text between the braces.
    pub(super) body: &'a str,
}

/// The kind of a test. `keys` are the arguments of the attribute that makes it one.
#[derive(Debug)]
enum Form<'a> {
    /// The function has a `parameter` of the type `of_type`.
    Simulation {
        keys: &'a str,
        parameter: &'a str,
        of_type: &'a str,
    },
    Plain {
        keys: PlainKeys<'a>,
        is_async: bool,
    },
}

/// The new parts of a scenario.
pub(super) struct Scenario<'a> {
    pub(super) library: &'a str,
    pub(super) name: &'a str,
    pub(super) title: &'a str,
    pub(super) keys: Vec<String>,
    pub(super) plan: Option<&'a str>,
}

impl<'a> TestSource<'a> {
    /// Finds the test whose name is on this `line`.
    pub(super) fn find(text: &'a str, line: usize) -> Option<Self> {
        Self::within(text, text.parse().ok()?, &|name| name.span().start().line == line)
    }

    /// Finds the first test with this `name`. Like [`find`](Self::find), it does not look into macros.
    pub(super) fn named(text: &'a str, name: &str) -> Option<Self> {
        Self::within(text, text.parse().ok()?, &|other| other.to_string().trim_start_matches("r#") == name)
    }

    fn within(text: &'a str, code: TokenStream, is_wanted: &dyn Fn(&Ident) -> bool) -> Option<Self> {
        let tokens: Vec<TokenTree> = code.into_iter().collect();
        (0..tokens.len()).find_map(|n| match &tokens[n..] {
            [TokenTree::Ident(word), TokenTree::Ident(name), ..] if word == "fn" && is_wanted(name) => {
                Self::of(text, &tokens[..n], &tokens[n + 2..])
            }
            [TokenTree::Ident(word), _, TokenTree::Group(items), ..] if word == "mod" => {
                Self::within(text, items.stream(), is_wanted)
            }
            _ => None,
        })
    }

    /// Reads the tokens `before` `fn`, and those `after` the name.
    fn of(text: &'a str, before: &[TokenTree], after: &[TokenTree]) -> Option<Self> {
        let inside = |group: &Group| &text[group.span_open().byte_range().end..group.span_close().byte_range().start];
        let (parameters, body) = (first_group(after, Delimiter::Parenthesis)?, first_group(after, Delimiter::Brace)?);
        let ends_item = |token: &TokenTree| token.to_string().ends_with([';', '}']);
        let (mut start, mut keys, mut attributes) = (None, None, vec![]);
        let head = before.rsplit(ends_item).next()?;
        let parameter = inside(parameters).trim().trim_end_matches(',').split_once(':');
        for pair in head.windows(2).filter(|pair| pair[0].to_string() == "#") {
            let TokenTree::Group(attribute) = &pair[1] else { continue };
            let range = pair[0].span().byte_range().start..attribute.span().byte_range().end;
            start.get_or_insert(range.start);
            let parts: Vec<TokenTree> = attribute.stream().into_iter().collect();
            match &*parts.iter().rfind(|it| matches!(it, TokenTree::Ident(_)))?.to_string() {
                "test" | "experiment" => keys = Some(first_group(&parts, Delimiter::Parenthesis).map_or("", inside)),
                // Each run of such a test must panic, which a scenario cannot express.
                "should_panic" if parameter.is_none() => return None,
                "ignore" | "should_panic" => {}
                _ => attributes.push(text[range].trim_end()),
            }
        }
        let keys = keys?.trim().trim_end_matches(',');
        let is_async = head.last().is_some_and(|word| word.to_string() == "async");
        let form = match parameter {
            Some((parameter, of_type)) => Form::Simulation { keys, parameter, of_type },
            None => Form::Plain { keys: PlainKeys::parse(keys)?, is_async },
        };
        let above = &text[..start?];
        Some(Self {
            range: start?..body.span().byte_range().end,
            indent: &above[above.trim_end_matches([' ', '\t']).len()..],
            form,
            attributes,
            result: &text[parameters.span().byte_range().end..body.span().byte_range().start],
            body: inside(body),
        })
    }

    /// Returns the text of the scenario, whose first line is not indented.
    pub(super) fn as_scenario(&self, scenario: &Scenario<'_>) -> String {
        match &self.form {
            Form::Simulation { keys, parameter, of_type } => self.with_same_body(scenario, keys, parameter, of_type),
            Form::Plain { keys, is_async } => self.with_main_function(scenario, keys, *is_async),
        }
    }

    /// Returns the names of the functions that a scenario called `name` adds to the file.
    pub(super) fn new_functions(&self, name: &str) -> Vec<String> {
        let main = matches!(self.form, Form::Plain { .. }).then(|| main_of(name));
        std::iter::once(name.to_owned()).chain(main).collect()
    }

    /// Returns the lines above the scenario's function. `kept` are arguments of the test's attribute.
    fn head(&self, Scenario { library, title, keys, .. }: &Scenario<'_>, kept: &[&str]) -> Vec<String> {
        let mut lines = vec![format!("/// {title}")];
        lines.extend(self.attributes.iter().any(|it| it.starts_with("///")).then(|| "///".to_owned()));
        lines.extend(self.attributes.iter().copied().map(str::to_owned));
        lines.push(format!("#[{library}::failure_mode("));
        let is_search = |key: &str| key.split('=').next().is_some_and(|name| name.trim() == "search");
        let stays = |key: &&str| !is_search(key) || !keys.iter().any(|new| is_search(new));
        let kept =
            kept.iter().map(|list| list.split(',').filter(stays).collect::<Vec<_>>().join(",").trim().to_owned());
        let keys = keys.iter().cloned().chain(kept).filter(|it| !it.is_empty());
        lines.extend(keys.map(|key| format!("    {key},")));
        lines.push(")]".to_owned());
        lines
    }

    /// Returns a scenario, and a second function with the body of the plain test, which the scenario runs as a program.
    fn with_main_function(&self, scenario: &Scenario<'_>, keys: &PlainKeys<'_>, is_async: bool) -> String {
        let (Self { indent, result, body, .. }, Scenario { library, name, .. }) = (self, scenario);
        let (mut lines, main) = (self.head(scenario, &keys.search), main_of(name));
        lines.push(format!("fn {name}(x: &mut {library}::Experiment<'_>) {{"));
        lines.extend(keys.statements(library, &main).map(|statement| format!("    {statement}")));
        lines.push("}\n".to_owned());
        lines.extend(self.attributes.iter().copied().filter(|it| it.starts_with('#')).map(str::to_owned));
        lines.extend(is_async.then(|| keys.runtime_attribute()));
        lines.push(format!("{}fn {main}(){result}{{{body}}}", if is_async { "async " } else { "" }));
        lines.join(&format!("\n{indent}"))
    }

    fn with_same_body(&self, scenario: &Scenario<'_>, keys: &str, parameter: &str, of_type: &str) -> String {
        let (Self { indent, result, body, .. }, Scenario { library, name, plan, .. }) = (self, scenario);
        let (mut lines, receiver) = (self.head(scenario, &[keys]), parameter.trim_start_matches("mut "));
        lines.push(format!("fn {name}({parameter}: &mut {library}::Experiment<'_>){result}{{"));
        let mut text = lines.join(&format!("\n{indent}"));
        if let Some(plan) = plan {
            let plan = plan.trim().replace('\\', "\\\\").replace('"', "\\\"");
            let plan = plan.replace('\n', &format!("\n{indent}        "));
            _ = write!(
                text,
                "\n{indent}    // These faults replace the random ones.\n{indent}    {receiver}.trigger_plan(\"{plan}\");"
            );
        }
        // Not all borrows of a `Sim` compile through `Deref`.
        if !of_type.contains("Experiment") {
            _ = write!(text, "\n{indent}    let {parameter}:{of_type} = {receiver};");
        }
        text + body + "}"
    }
}

fn main_of(scenario: &str) -> String {
    format!("{scenario}_main")
}

fn first_group(tokens: &[TokenTree], delimiter: Delimiter) -> Option<&Group> {
    tokens.iter().find_map(|token| match token {
        TokenTree::Group(group) if group.delimiter() == delimiter => Some(group),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = "//! Größen.\nmod deep {\n    fn other() {}\n    /// Survives.\n    #[ignore]\n    #[sim::test(seeds = 9,)]\n    \
                        pub fn survives(sim: &mut Sim) -> Outcome {\n        run(sim, \"}\") // }\n    }\n    #[sim::test]\n    fn plain() {}\n}\n";

    #[test]
    fn test_becomes_a_scenario_with_its_comments_keys_and_body() {
        let plan = Some("g1 at 1s kill \"a b\"\ng2 at 2s kill c\n");
        let scenario = Scenario { library: "sim", name: "lost", title: "Lost.", keys: vec!["open".into()], plan };
        insta::assert_snapshot!("    ".to_owned() + &TestSource::find(FILE, 7).unwrap().as_scenario(&scenario), @r#"
        /// Lost.
        ///
        /// Survives.
        #[sim::failure_mode(
            open,
            seeds = 9,
        )]
        fn lost(sim: &mut sim::Experiment<'_>) -> Outcome {
            // These faults replace the random ones.
            sim.trigger_plan("g1 at 1s kill \"a b\"
                g2 at 2s kill c");
            let sim: &mut Sim = sim;
            run(sim, "}") // }
        }
        "#);
    }

    #[test]
    fn function_is_found_in_files_of_other_editors() {
        for text in [FILE.replace('\n', "\r\n"), format!("\u{feff}{FILE}")] {
            let function = &text[TestSource::find(&text, 7).unwrap().range];
            assert!(function.starts_with("/// Survives.") && function.ends_with("    }"), "{function}");
        }
    }

    #[test]
    fn other_functions_and_plain_tests_that_must_panic_are_not_found() {
        assert!([1, 3].iter().all(|line| TestSource::find(FILE, *line).is_none()));
        assert!(TestSource::find("#[sim::test] #[should_panic] fn a() {}", 1).is_none());
    }

    #[test]
    fn plain_test_becomes_a_program_with_its_runtime_and_faults() {
        let scenario = Scenario { library: "sim", name: "lost", title: "Lost.", keys: vec![], plan: None };
        let of = |text, line| TestSource::find(text, line).unwrap().as_scenario(&scenario);
        let test =
            r#"#[sim::test(start_paused = true, faults = ["disk-slow"], seeds = 9)] async fn a() -> R { b().await }"#;
        insta::assert_snapshot!(of(test, 1), @r#"
        /// Lost.
        #[sim::failure_mode(
            seeds = 9,
        )]
        fn lost(x: &mut sim::Experiment<'_>) {
            let test = x.client("test", sim::process::program(lost_main));
            let machine = sim::process::OrdinaryMachine::of_cargo_test().faults([sim::process::OrdinaryFault::SlowDisk]);
            x.ordinary_machine(test, &machine);
            x.run();
        }

        #[tokio::main(flavor = "current_thread", start_paused = true)]
        async fn lost_main() -> R { b().await }
        "#);
        let renamed = of(r#"#[sim::test(flavor = "multi_thread", crate = "rt")] async fn a() {}"#, 1);
        assert!(renamed.contains(r#"#[rt::main(flavor = "multi_thread", crate = "rt")]"#), "{renamed}");
        assert!(of(FILE, 11).ends_with("    }\n\n    fn lost_main() {}"));
    }
}
