//! Reads the command line of the standard test harness.

/// The options whose value can be the next argument.
const WITH_VALUE: [&str; 7] = ["--color", "--format", "--logfile", "--shuffle-seed", "--skip", "--test-threads", "-Z"];

/// Returns whether the filters among the `arguments` include the test with this `name`, as they do if there are none.
pub(super) fn has_filter_for(arguments: &[String], name: &str) -> bool {
    let is_exact = arguments.iter().any(|it| it == "--exact");
    let previous = [""].into_iter().chain(arguments.iter().map(String::as_str));
    let filters = previous.zip(arguments).filter(|(before, it)| !it.starts_with('-') && !WITH_VALUE.contains(before));
    let matches = filters.map(|(_, filter)| if is_exact { name == filter } else { name.contains(filter.as_str()) });
    matches.reduce(|one, other| one || other).unwrap_or(true)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_of_options_are_no_filters() {
        let includes = |line: &str| {
            has_filter_for(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>(), "fm_001::repro")
        };
        assert_eq!(["", "--skip slow", "lost_job repro", "--exact fm_001::repro"].map(includes), [true; 4]);
        assert_eq!(["lost_job", "lost_job --test-threads 1", "--exact repro"].map(includes), [false; 3]);
    }
}
