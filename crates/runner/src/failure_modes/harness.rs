//! Reads the command line of the standard test harness.

/// Returns whether a `--skip` among the `arguments` excludes the test with this `name`.
pub(super) fn skips(arguments: &[String], name: &str) -> bool {
    let is_exact = arguments.iter().any(|it| it == "--exact");
    let separate = arguments.windows(2).filter(|pair| pair[0] == "--skip").map(|pair| pair[1].as_str());
    let mut filters = separate.chain(arguments.iter().filter_map(|it| it.strip_prefix("--skip=")));
    filters.any(|filter| if is_exact { name == filter } else { name.contains(filter) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_matching_skip_excludes_a_test() {
        let excludes =
            |line: &str| skips(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>(), "fm_001::repro");
        assert_eq!(["--skip repro", "job --skip=1::repro", "--exact --skip fm_001::repro"].map(excludes), [true; 3]);
        assert_eq!(["", "--skip slow repro", "--exact --skip repro"].map(excludes), [false; 3]);
    }
}
