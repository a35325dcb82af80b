//! `cargo tumult accept`: records a finding of `auto` with a reason, so that it no longer fails its test.

use std::process::ExitCode;

use tumult_runner::search::findings::Known;

use crate::args::Accept;
use crate::error::Error;
use crate::output::line;
use crate::pin;
use crate::replay::{Place, Token};
use crate::run::relative_path;

/// Adds the finding to the known ones of its test.
pub(crate) fn accept(args: &Accept) -> Result<ExitCode, Error> {
    let run = args.finding.look_up(&args.origin)?;
    let finding = run.finding.as_ref().ok_or_else(|| {
        Error::new("accept the run: the results have no finding for it; pass an ID from the list of `--search auto`")
    })?;
    let mut known = known(&run.token, &Place::of(&run.token, run.origin())?)?;
    known.accept(&finding.key, &args.reason)?;
    let (id, symptom, file) = (&finding.id, &finding.key.symptom, relative_path(known.path()));
    line(format_args!("accepted finding {id} ({symptom}) in {}; commit the file", file.display()))?;
    Ok(ExitCode::SUCCESS)
}

/// Reads the known findings of a token's test.
pub(crate) fn known(token: &Token, place: &Place<'_>) -> Result<Known, Error> {
    if let Place::File(file) = place
        && !file.is_file()
    {
        let file = file.display();
        return Err(Error::new(format!("find `{file}`: run the command where the search ran, or pass `--file`")));
    }
    Ok(Known::read(&pin::folder(token, place)?, &token.contents.test)?)
}
