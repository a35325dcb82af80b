//! Reads the share of the seeds that this machine runs: `TUMULT_SHARD=2/5`, or `TUMULT_SHARD=auto` for the share that
//! the CI or batch system assigns.
//!
//! *Must never* cut the seeds without being asked: many systems set an index for other purposes. *Must never* leave out
//! seeds either, so an index that does not identify a share is an error.

use super::environment::{Lookup, at_least_one, invalid_value, parse, trimmed_value};
use super::seeds::Shard;
use tumult_base::Error;

const SHARD: &str = "TUMULT_SHARD";
const FIX: &str = "expected the shard and the number of shards, `1/4` to `4/4`: shards are counted from 1; or `auto`";

/// Variables in which a system stores the index of a parallel job and the number of these jobs.
struct System {
    /// A variable that only this system sets, if others use the same names for index and count.
    marker: Option<&'static str>,
    index: &'static str,
    count: &'static str,
    first: First,
}

/// The first index.
enum First {
    Zero,
    One,
    /// At `SLURM_ARRAY_TASK_MIN`, in equal steps.
    Slurm,
}

const fn system(index: &'static str, count: &'static str, first: First) -> System {
    System { marker: None, index, count, first }
}

/// Kubernetes passes the index to a pod, but not the number of pods, so the user must set `TUMULT_SHARD_COUNT`.
const SYSTEMS: [System; 7] = [
    System { marker: Some("GITLAB_CI"), ..system("CI_NODE_INDEX", "CI_NODE_TOTAL", First::One) },
    System { marker: Some("HEROKU_TEST_RUN_ID"), ..system("CI_NODE_INDEX", "CI_NODE_TOTAL", First::Zero) },
    system("CIRCLE_NODE_INDEX", "CIRCLE_NODE_TOTAL", First::Zero),
    system("BUILDKITE_PARALLEL_JOB", "BUILDKITE_PARALLEL_JOB_COUNT", First::Zero),
    system("AWS_BATCH_JOB_ARRAY_INDEX", "AWS_BATCH_JOB_ARRAY_SIZE", First::Zero),
    system("SLURM_ARRAY_TASK_ID", "SLURM_ARRAY_TASK_COUNT", First::Slurm),
    system("JOB_COMPLETION_INDEX", "TUMULT_SHARD_COUNT", First::Zero),
];

/// Systems that do not number parallel jobs: a variable that they set, and the setting that selects the shares.
const WITHOUT_INDEX: [(&str, &str); 2] = [
    ("GITHUB_ACTIONS", "GitHub Actions does not number jobs: write `TUMULT_SHARD: ${{ matrix.shard }}/4` in `env`"),
    ("CODEBUILD_BUILD_ID", "CodeBuild does not number builds: list `1/4` to `4/4` as TUMULT_SHARD in `build-matrix`"),
];

/// Returns the requested share, or `None` if `TUMULT_SHARD` is not set.
pub(super) fn shard(lookup: Lookup<'_>) -> Result<Option<Shard>, Error> {
    match trimmed_value(lookup, SHARD)?.as_deref() {
        None => Ok(None),
        Some("auto") => assigned(lookup).map(Some),
        Some(value) => fraction(value).map(Some).ok_or_else(|| invalid_value(SHARD, value, FIX)),
    }
}

/// Parses a share such as `2/5`.
fn fraction(value: &str) -> Option<Shard> {
    let (index, count) = value.split_once('/')?;
    let (index, count) = (at_least_one(index.trim(), "").ok()?, at_least_one(count.trim(), "").ok()?);
    (index <= count).then_some(Shard { index, count })
}

/// Returns the share that the CI or batch system assigns to this job: all seeds if the job is not one of several.
fn assigned(lookup: Lookup<'_>) -> Result<Shard, Error> {
    let is_set = |name: &str| lookup(name).is_some_and(|value| !value.is_empty());
    let number = |name: &str| parse(lookup, name, |v| v.parse::<u64>().map_err(|_| "expected a number".into()));
    for System { marker, index: index_name, count: count_name, first } in SYSTEMS {
        if marker.is_some_and(|name| !is_set(name)) {
            continue;
        }
        let Some(index) = number(index_name)? else { continue };
        let count = number(count_name)?.ok_or_else(|| {
            let fix = format!("the number of shards is unknown: set {count_name}, or TUMULT_SHARD, for example to 1/4");
            invalid_value(index_name, &index.to_string(), &fix)
        })?;
        let from_zero = match first {
            First::Zero => Some(index),
            First::One => index.checked_sub(1),
            First::Slurm => place_in_array(index, count, &number)?,
        };
        if let Some(from_zero) = from_zero.filter(|i| *i < count) {
            return Ok(Shard { index: from_zero + 1, count });
        }
        let fix = match first {
            First::Slurm => "the array indexes are not evenly spaced: use an array such as `0-4`".into(),
            _ => format!(
                "there are {count} shards according to {count_name}: set TUMULT_SHARD, for example to 1/{count}"
            ),
        };
        return Err(invalid_value(index_name, &index.to_string(), &fix));
    }
    if let Some((_, fix)) = WITHOUT_INDEX.iter().find(|(name, _)| is_set(name)) {
        return Err(invalid_value(SHARD, "auto", fix));
    }
    if let Some(index) = trimmed_value(lookup, "CI_NODE_INDEX")? {
        let fix =
            "this CI system is unknown, so the index may begin at 0 or at 1: set TUMULT_SHARD, for example to 1/4";
        return Err(invalid_value("CI_NODE_INDEX", &index, fix));
    }
    Ok(Shard::WHOLE)
}

/// Returns the place of a task in its Slurm array, counted from 0, or `None` if the array is irregular.
///
/// `--array=0-8:4` and `--array=1,5,9` are regular. Slurm does not tell a task the other indexes of an irregular array
/// such as `1,2,9`. At least one of its tasks has an index between two steps and fails here.
fn place_in_array(
    index: u64,
    count: u64,
    number: &dyn Fn(&str) -> Result<Option<u64>, Error>,
) -> Result<Option<u64>, Error> {
    let first = number("SLURM_ARRAY_TASK_MIN")?.unwrap_or(0);
    let step = match number("SLURM_ARRAY_TASK_MAX")? {
        Some(last) if count > 1 => last.saturating_sub(first) / (count - 1),
        _ => number("SLURM_ARRAY_TASK_STEP")?.unwrap_or(1),
    };
    let step = step.max(1);
    Ok(index.checked_sub(first).filter(|distance| distance % step == 0).map(|distance| distance / step))
}

#[cfg(test)]
mod tests {
    use std::ffi::OsString;

    use super::*;

    fn read(vars: &[(&str, &str)]) -> Result<Option<(u64, u64)>, String> {
        let lookup = |name: &str| vars.iter().find(|v| v.0 == name).map(|v| OsString::from(v.1));
        shard(&lookup).map(|shard| shard.map(|s| (s.index, s.count))).map_err(|e| e.to_string())
    }

    fn auto(vars: &[(&str, &str)]) -> Result<(u64, u64), String> {
        read(&[vars, &[("TUMULT_SHARD", "auto")]].concat()).map(Option::unwrap)
    }

    /// Variables with their values.
    type Variables = &'static [(&'static str, &'static str)];

    /// The variables of parallel jobs, with values as the documentation of each system describes them, and the share.
    const DOCUMENTED: [(Variables, (u64, u64)); 14] = [
        // GitLab counts from 1. Without `parallel`, only the total is set.
        (&[("GITLAB_CI", "true"), ("CI_NODE_INDEX", "1"), ("CI_NODE_TOTAL", "3")], (1, 3)),
        (&[("GITLAB_CI", "true"), ("CI_NODE_INDEX", "3"), ("CI_NODE_TOTAL", "3")], (3, 3)),
        (&[("GITLAB_CI", "true"), ("CI_NODE_TOTAL", "1")], (1, 1)),
        // Heroku CI uses the same names and counts from 0.
        (&[("HEROKU_TEST_RUN_ID", "e5e28b13"), ("CI_NODE_INDEX", "0"), ("CI_NODE_TOTAL", "1")], (1, 1)),
        (&[("HEROKU_TEST_RUN_ID", "e5e28b13"), ("CI_NODE_INDEX", "31"), ("CI_NODE_TOTAL", "32")], (32, 32)),
        (&[("CIRCLECI", "true"), ("CIRCLE_NODE_INDEX", "0"), ("CIRCLE_NODE_TOTAL", "1")], (1, 1)),
        (&[("CIRCLECI", "true"), ("CIRCLE_NODE_INDEX", "2"), ("CIRCLE_NODE_TOTAL", "4")], (3, 4)),
        // Buildkite sets the variables for steps with `parallelism` only.
        (&[("BUILDKITE", "true"), ("BUILDKITE_PARALLEL_JOB", "0"), ("BUILDKITE_PARALLEL_JOB_COUNT", "5")], (1, 5)),
        (&[("BUILDKITE", "true")], (1, 1)),
        (&[("AWS_BATCH_JOB_ARRAY_INDEX", "9"), ("AWS_BATCH_JOB_ARRAY_SIZE", "10")], (10, 10)),
        (&[("JOB_COMPLETION_INDEX", "0"), ("TUMULT_SHARD_COUNT", "5")], (1, 5)),
        (&[("JOB_COMPLETION_INDEX", "4"), ("TUMULT_SHARD_COUNT", "5")], (5, 5)),
        (&[("SLURM_ARRAY_TASK_ID", "3"), ("SLURM_ARRAY_TASK_COUNT", "4")], (4, 4)),
        (&[], (1, 1)),
    ];

    #[test]
    fn auto_reads_the_documented_variables_of_each_system() {
        for (vars, expected) in DOCUMENTED {
            assert_eq!(auto(vars), Ok(expected), "{vars:?}");
        }
    }

    #[test]
    fn variables_of_ci_systems_do_not_cut_the_seeds_without_a_request() {
        for (vars, _) in DOCUMENTED {
            assert_eq!(read(vars), Ok(None), "{vars:?}");
        }
    }

    #[test]
    fn explicit_share_takes_precedence_over_the_assigned_one() {
        let gitlab = [("GITLAB_CI", "true"), ("CI_NODE_INDEX", "4"), ("CI_NODE_TOTAL", "4")];
        assert_eq!(read(&[&gitlab[..], &[("TUMULT_SHARD", "2/5")]].concat()), Ok(Some((2, 5))));
    }

    /// Returns the result of `auto` in each task of a Slurm array.
    fn array(indexes: &[u64], step: Option<&str>) -> Vec<Result<(u64, u64), String>> {
        let text = |n: u64| n.to_string();
        let (min, max) = (text(indexes[0]), text(indexes[indexes.len() - 1]));
        let count = text(indexes.len() as u64);
        let of = |index: &u64| {
            let index = text(*index);
            let mut vars = vec![("SLURM_ARRAY_TASK_ID", &*index), ("SLURM_ARRAY_TASK_COUNT", &*count)];
            vars.extend([("SLURM_ARRAY_TASK_MIN", &*min), ("SLURM_ARRAY_TASK_MAX", &*max)]);
            vars.extend(step.map(|step| ("SLURM_ARRAY_TASK_STEP", step)));
            auto(&vars)
        };
        indexes.iter().map(of).collect()
    }

    #[test]
    fn slurm_arrays_of_equal_steps_are_counted() {
        let all = |count| (1..=count).map(|index| Ok((index, count))).collect::<Vec<_>>();
        assert_eq!(array(&[0, 1, 2, 3], Some("1")), all(4));
        assert_eq!(array(&[10, 12, 14], Some("2")), all(3));
        assert_eq!(array(&[1, 3, 5, 7], None), all(4), "a list");
        assert_eq!(array(&[1, 3, 5, 7], Some("1")), all(4), "a list");
        assert_eq!(array(&[7], Some("1")), all(1));
    }

    #[test]
    fn irregular_slurm_arrays_are_rejected() {
        for indexes in [&[1, 2, 9][..], &[1, 4, 5, 7], &[0, 1, 3], &[0, 2, 3], &[5, 6, 100]] {
            let failed = array(indexes, None).into_iter().filter_map(Result::err).collect::<Vec<_>>();
            assert!(!failed.is_empty(), "{indexes:?}");
            assert!(failed.iter().all(|e| e.contains("not evenly spaced: use an array such as `0-4`")), "{failed:?}");
        }
    }

    #[test]
    fn unusable_variables_are_rejected_with_a_fix() {
        for (vars, fix) in [
            (&[("GITHUB_ACTIONS", "true")][..], "write `TUMULT_SHARD: ${{ matrix.shard }}/4`"),
            (&[("CODEBUILD_BUILD_ID", "demo:b1e6661e")], "as TUMULT_SHARD in `build-matrix`"),
            (&[("CI_NODE_INDEX", "1"), ("CI_NODE_TOTAL", "4")], "the index may begin at 0 or at 1: set TUMULT_SHARD"),
            (
                &[("JOB_COMPLETION_INDEX", "3")],
                "JOB_COMPLETION_INDEX=`3`: the number of shards is unknown: set TUMULT_SH",
            ),
            (&[("GITLAB_CI", "true"), ("CI_NODE_INDEX", "5"), ("CI_NODE_TOTAL", "4")], "there are 4 shards"),
            (&[("GITLAB_CI", "true"), ("CI_NODE_INDEX", "0"), ("CI_NODE_TOTAL", "4")], "CI_NODE_INDEX=`0`"),
            (
                &[("BUILDKITE_PARALLEL_JOB", "one"), ("BUILDKITE_PARALLEL_JOB_COUNT", "4")],
                "JOB=`one`: expected a number",
            ),
        ] {
            let message = auto(vars).unwrap_err();
            assert!(message.contains(fix), "{message}");
        }
        for value in ["5/4", "0/4", "1", "1/0", "a/b", "all"] {
            let message = read(&[("TUMULT_SHARD", value)]).unwrap_err();
            assert!(message.contains("`1/4` to `4/4`: shards are counted from 1; or `auto`"), "{message}");
        }
    }
}
