//! The table that a campaign prints.

use std::fmt::Write as _;

use super::figures::{ClassResult, Status};

/// Returns one row for each class, and below the table the reasons of the classes that did not pass.
pub fn table(classes: &[ClassResult]) -> String {
    let width = classes.iter().map(|c| c.class.name().len()).max().unwrap_or(0).max(5);
    let mut text = format!(
        "{:width$}  {:>7}  {:>12}  {:>15}  {:>11}  {:>4}  {:>7}  status\n",
        "fault", "writes", "availability", "without retries", "convergence", "lost", "overlap"
    );
    let mut reasons = String::new();
    for class in classes {
        let (status, broken) = class.judge();
        writeln!(
            text,
            "{:width$}  {:>7}  {:>12.4}  {:>15.4}  {:>11.4}  {:>4}  {:>5.1} %  {}",
            class.class,
            class.writes(),
            class.availability(),
            class.availability_without_retries(),
            class.convergence(),
            class.lost(),
            class.overlap() * 100.0,
            status.as_str(),
        )
        .expect("a string has room");
        if status != Status::Pass {
            for reason in broken {
                writeln!(reasons, "{}: {reason}", class.class).expect("a string has room");
            }
        }
    }
    if reasons.is_empty() { text } else { format!("{text}\n{reasons}") }
}

#[cfg(test)]
mod tests {
    use super::super::figures::tests::{class, cycle};
    use super::*;

    #[test]
    fn table_has_a_row_for_each_class_and_the_reasons_of_failures() {
        let lost = super::super::Cycle { lost: 1, ..cycle() };
        let expected = "\
fault       writes  availability  without retries  convergence  lost  overlap  status
slow_disk      100        1.0000           0.9000       1.0000     0  100.0 %  pass
slow_disk      100        1.0000           0.9000       1.0000     1  100.0 %  FAIL

slow_disk: 1 acknowledged writes are lost
";
        assert_eq!(table(&[class(vec![cycle()]), class(vec![lost])]), expected);
    }
}
