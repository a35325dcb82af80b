//! Reads the command line of the standard test harness.

/// The options whose value can be the next argument.
const WITH_VALUE: [&str; 7] = ["--color", "--format", "--logfile", "--shuffle-seed", "--skip", "--test-threads", "-Z"];

/// Returns whether the filters among the `arguments` include the test with this `name`. Without any, all tests run.
pub(super) fn selects(arguments: &[String], name: &str) -> bool {
    let is_value = |index: usize| index > 0 && WITH_VALUE.contains(&&*arguments[index - 1]);
    let words = arguments.iter().enumerate().filter(|(index, word)| !word.starts_with('-') && !is_value(*index));
    let mut filters = words.map(|(_, filter)| filter).peekable();
    filters.peek().is_none() || filters.any(|filter| matches(arguments, filter, name))
}

/// Returns whether a `--skip` among the `arguments` excludes the test with this `name`.
pub(super) fn skips(arguments: &[String], name: &str) -> bool {
    let separate = arguments.windows(2).filter(|pair| pair[0] == "--skip").map(|pair| pair[1].as_str());
    let mut filters = separate.chain(arguments.iter().filter_map(|it| it.strip_prefix("--skip=")));
    filters.any(|filter| matches(arguments, filter, name))
}

fn matches(arguments: &[String], filter: &str, name: &str) -> bool {
    if arguments.iter().any(|word| word == "--exact") { name == filter } else { name.contains(filter) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn test_is_selected_by_a_matching_filter_or_without_any() {
        let includes =
            |line: &str| selects(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>(), "fm_001::repro");
        assert_eq!(["", "--test-threads 2 --skip job", "job repro", "--exact fm_001::repro"].map(includes), [true; 4]);
        assert_eq!(["job", "job --test-threads 1", "--exact repro"].map(includes), [false; 3]);
    }

    #[test]
    fn only_a_matching_skip_excludes_a_test() {
        let excludes =
            |line: &str| skips(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>(), "fm_001::repro");
        assert_eq!(["--skip repro", "job --skip=1::repro", "--exact --skip fm_001::repro"].map(excludes), [true; 3]);
        assert_eq!(["", "--skip slow repro", "--exact --skip repro"].map(excludes), [false; 3]);
    }
}
