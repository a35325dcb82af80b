//! [`Replay`]: the parts of a replay token that a tool needs to run its test.

use std::str::FromStr;

use super::token::{FileHashes, Token};
use tumult_base::{Error, Kind, Redraw, Seed};
use tumult_scenario::fault::FaultKind;

/// The test and the seed of a replay token.
///
/// ```
/// use tumult_sim::search::Replay;
///
/// let token = "tm1:KgUwLjEuMBtrdjo6a3Y6OnRlc3RzOjpsaW5lYXJpemFibGU6H-1eAAAAAKqtjlA";
/// let replay: Replay = token.parse().unwrap();
/// assert_eq!((&*replay.package, &*replay.target, &*replay.path), ("kv", "kv", "tests::linearizable"));
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Replay {
    /// The token itself, without the text around it.
    pub token: String,
    /// The test's full name: `package::crate::module::test`.
    pub test: String,
    /// The package of the test.
    pub package: String,
    /// The crate within the package: its library, a binary, or an integration test.
    pub target: String,
    /// The test's name in the harness: `module::test`.
    pub path: String,
    /// The seed of the run.
    pub seed: Seed,
    /// The fault plan as text, if it does not follow from the seed.
    pub plan: Option<String>,
    /// Reasons why the run may differ from the run from which the token was made.
    pub warnings: Vec<String>,
    /// Whether the run is known to have executables.
    pub has_executables: bool,
    /// Whether `search = "auto"` has made the run.
    pub is_of_auto: bool,
    /// Whether the run has a deploy.
    pub has_deploy: bool,
}

impl FromStr for Replay {
    type Err = Error;

    /// # Errors
    /// Returns an error if the text is not a valid token, or if the token belongs to no test of the harness.
    fn from_str(text: &str) -> Result<Self, Error> {
        let token: Token = text.parse()?;
        let warnings = token.warnings();
        let plan = token.plan()?;
        let has_deploy = plan.iter().flatten().any(|fault| fault.what.kind() == FaultKind::Deploy);
        let parts = token.test.split_once("::").and_then(|(package, rest)| Some((package, rest.split_once("::")?)));
        let Some((package, (target, path))) = parts else {
            let message = format!(
                "replay: the token belongs to the search `{}`, which is not a test; pass it to `Search::replay` in the \
                 code of that search",
                token.test
            );
            return Err(Error::new(Kind::Token, message));
        };
        Ok(Self {
            // Encoding the token again would lose sections that this version does not know.
            token: if token.unknown.is_empty() { token.to_string() } else { text.trim().to_owned() },
            package: package.to_owned(),
            target: target.to_owned(),
            path: path.to_owned(),
            plan: plan.map(|plan| plan.to_string()),
            test: token.test.clone(),
            seed: Redraw::seed_of_run(token.seed, &token.redraws),
            warnings,
            has_executables: token.files != FileHashes::default(),
            is_of_auto: token.site.is_some(),
            has_deploy,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_kernel::task::Schedule;

    fn read(test: &str) -> Result<Replay, Error> {
        Token::new(test, Seed(7), Schedule::default()).to_string().parse()
    }

    #[test]
    fn test_name_is_split_into_package_target_and_path() {
        let replay = read("kv-store::kv_store::log::tests::survives").unwrap();
        assert_eq!((&*replay.package, &*replay.target), ("kv-store", "kv_store"));
        assert_eq!((&*replay.path, replay.seed), ("log::tests::survives", Seed(7)));
        assert_eq!(read("kv::crash::survives").unwrap().path, "survives");
    }

    #[test]
    fn token_of_a_search_outside_the_harness_is_rejected() {
        let error = read("one in eight is zero").unwrap_err();
        assert!(error.is_token());
        let message = error.to_string();
        assert!(
            message.contains("`one in eight is zero`") && message.contains("pass it to `Search::replay`"),
            "{message}"
        );
        assert!("tm1:AAEC".parse::<Replay>().unwrap_err().is_token());
    }
}
