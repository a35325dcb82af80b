//! Records the places at which each write of a flow is compared, and the effects that no run can look at.

use super::super::judge::Judge;
use super::wording::Wording;
use super::{NO_PROFILE, Usual, undisturbed};
use crate::search::runner::Runner;
use tumult_base::VecSet;
use tumult_base::judge::{Ledger, Obligation};
use tumult_oracle::{Place, Profile, Source};
use tumult_scenario::sim::{RunOutcome, SimConfig};

const ADD_GET: &str = "read its data back with a later `GET`";
const ADD_READ: &str = "read its data back in a later step, and mark reads other than `GET` with `only_reads = true`";

/// Returns the obligation that an effect misses if it is out of sight. A declared check may see it.
pub(super) const fn need_for_sight(run: &RunOutcome) -> Obligation {
    if run.listing.races.test.has_no_checks { Obligation::Evidence } else { Obligation::Comparison }
}

impl Judge {
    /// Returns the clients of the undisturbed `run` whose reads show only their own writes, and whose writes no other reads show.
    pub(in crate::search::exhaust) fn independent_clients(
        &self,
        runner: &Runner<'_>,
        config: &SimConfig,
        run: &RunOutcome,
    ) -> VecSet<u32> {
        let flows = &run.listing.observations.flows;
        let profile = (!flows.is_empty()).then(|| self.replays.profile(runner, &undisturbed(config), flows));
        let Some(profile) = profile.flatten() else { return VecSet::new() };
        let mut clients: VecSet<u32> = flows.iter().map(|flow| flow.client).collect();
        for (write, places) in profile.evidence() {
            for place in places {
                if let Source::Reply(read) = place.source
                    && read.client != write.client
                {
                    clients.retain(|client| ![read.client, write.client].contains(client));
                }
            }
        }
        clients
    }

    /// Records the evidence in the undisturbed `run`.
    pub(super) fn record_evidence(
        &self,
        (runner, config): (&Runner<'_>, &SimConfig),
        usual: &Usual,
        run: &RunOutcome,
        ledger: &mut Ledger,
    ) {
        let unseen = need_for_sight(run);
        let Some(profile) = self.replays.profile(runner, config, &usual.flows) else {
            return ledger.miss(unseen, "", &|| NO_PROFILE.into());
        };
        let wording = Wording { flows: &usual.flows, usual };
        let fleeting: Vec<Place> =
            self.timings.fleeting(runner, config, run).iter().map(|place| profile.place_of(place)).collect();
        let is_fleeting = |place: &&Place| {
            fleeting.iter().any(|other| other.source == place.source && (place.source.is_reply() || other == *place))
        };
        for (write, places) in profile.evidence() {
            let (words, flow) = (wording.step(write), wording.flow(write));
            match flow.steps[write.step].status {
                _ if !places.is_empty() || flow.steps[write.step].logs_in => {}
                // A function has not said that it expects this status.
                Some(status @ 400..) if flow.is_function => ledger.miss(unseen, words, &|| {
                    format!("`{words}` is refused with {status} in each pass; correct it, or allow it by its words")
                }),
                Some(400..) => {}
                _ if flow.is_function || unseen == Obligation::Evidence => ledger.miss(unseen, words, &|| {
                    let advice = if flow.is_function { ADD_GET } else { ADD_READ };
                    format!("nothing shows whether `{words}` takes effect; {advice}")
                }),
                _ => {}
            }
            let (gone, lasting): (Vec<&Place>, Vec<&Place>) = places.into_iter().partition(is_fleeting);
            for place in gone.into_iter().map(|place| wording.place(place)) {
                ledger.miss(unseen, place, &|| {
                    format!(
                        "the data of `{words}` vanishes from `{place}` before a run can compare it; \
                         keep it for five minutes in this test"
                    )
                });
            }
            let mut names: Vec<String> = lasting.into_iter().map(|place| name_of(place, &wording, &profile)).collect();
            names.dedup();
            if !names.is_empty() {
                ledger.meet(Obligation::Compared, &format!("`{words}` by {}", names.join(" and ")), 1);
            }
        }
        for (write, receiver) in profile.unreadable_calls() {
            let (words, receiver) = (wording.step(write), &run.process_names[receiver as usize]);
            ledger.miss(unseen, receiver, &|| {
                format!(
                    "the calls of `{words}` to {receiver} cannot be compared, because they are not plain HTTP; \
                     read their effect from {receiver} in a later step"
                )
            });
        }
    }
}

/// Names a place, and the columns of which only the presence is compared.
fn name_of(place: &Place, wording: &Wording<'_>, profile: &Profile) -> String {
    let varying: Vec<&str> = profile.varying(place).filter_map(|path| path.strip_prefix('.')).collect();
    let is_listed = matches!(place.source, Source::Table(_)) && !varying.is_empty();
    let except = if is_listed { format!(" (without the values of {})", varying.join(", ")) } else { String::new() };
    format!("`{}`{except}", wording.place(place))
}
