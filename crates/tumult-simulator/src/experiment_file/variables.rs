//! The placeholder `{env.NAME}`, which keeps a secret out of the requests of a file.

use std::path::{Path, PathBuf};

use tumult_journal::input::{self, Limit};

use super::definition::{Definition, Request};
use super::placeholders::{self, Capture, Placeholders};
use super::problem::Problem;
use super::quoting::Place;
use super::request::Failed;

/// The beginning of such a placeholder.
pub(super) const PREFIX: &str = "env.";

/// Returns the file that has the values which the environment lacks.
pub(super) fn file_beside(experiment: &Path) -> PathBuf {
    experiment.with_extension("env")
}

/// Returns the names and the values in that file.
pub(super) fn stored(experiment: &Path) -> Result<Vec<(String, String)>, String> {
    let path = file_beside(experiment);
    let text = input::read_optional(&path, Limit::SETTINGS);
    let text = text.map_err(|error| format!("failed to read {}: {error}", path.display()))?.unwrap_or_default();
    let mut all = vec![];
    for (number, line) in (1..).zip(text.lines()) {
        let invalid = || format!("{}:{number}: expected `NAME=VALUE`, with a shell's quotes", path.display());
        for word in shlex::split(line).ok_or_else(invalid)?.into_iter().filter(|word| word != "export") {
            all.push(word.split_once('=').map(|(name, value)| (name.into(), value.into())).ok_or_else(invalid)?);
        }
    }
    Ok(all)
}

/// Puts the values into the HTTP requests of the file at `path`.
pub(super) fn fill_all(definition: &mut Definition, path: &Path) -> Result<(), Problem> {
    let mut values: Vec<Capture> = vec![];
    for (key, request) in definition.requests_mut().into_iter().filter(|(_, request)| request.http.is_some()) {
        for name in request.texts().flat_map(|(_, text)| names_in(text)) {
            let placeholder = format!("{PREFIX}{name}");
            if values.iter().all(|known| known.name != placeholder) {
                values.push(Capture::new(&placeholder, &value_of(name, path).map_err(|why| Problem::at(&key, why))?));
            }
        }
        fill(request, &values)
            .map_err(|_| Problem::at(&key, "a variable has a line break or another unfit character"))?;
    }
    definition.variables = values.into_iter().map(|value| value.text).collect();
    Ok(())
}

/// Returns the value of a variable for the experiment at `path`.
pub(super) fn value_of(name: &str, path: &Path) -> Result<String, String> {
    if let Ok(value) = std::env::var(name) {
        return Ok(value);
    }
    let missing =
        || format!("the variable `{name}` is not set; export it, or add it to {}", file_beside(path).display());
    stored(path)?.into_iter().rfind(|(other, _)| other == name).map(|(_, value)| value).ok_or_else(missing)
}

/// Puts `values` into one request, each encoded for its place.
pub(super) fn fill(request: &mut Request, values: &[Capture]) -> Result<(), Failed> {
    let values = Placeholders { captures: values, ..Placeholders::default() };
    request.send = request.send.as_ref().map(|body| values.data(body, request.header("content-type"))).transpose()?;
    request.http = request.http.as_ref().map(|url| values.encode(url, Place::Url)).transpose()?;
    for value in request.headers.values_mut() {
        *value = values.encode(value, Place::Header)?;
    }
    request.form.iter_mut().flatten().for_each(|(_, value)| *value = values.fill(value));
    Ok(())
}

fn names_in(text: &str) -> impl Iterator<Item = &str> {
    placeholders::names_in(text).filter_map(|name| name.strip_prefix(PREFIX))
}
