//! Judges the counts of a scenario by its terms.

use std::path::Path;

use shaketable_sim::result::remark::{Remark, RemarkClass};
use shaketable_text::{Evidence, Example, Found, Outcome, PropertyResult, Seeds, Side, Tested, Unmet};
use shaketable_verdicts::result::{self, Facts};

use super::case_store::Cases;
use super::counts::{Part, Terms, ViolatingRun, ViolationGroup};
use crate::execution::reproduce::Reproduction;

impl Part {
    /// Judges the scenario. Cases that are not saved in a file yet are written with `cases`.
    pub fn judge(mut self, cases: &mut Cases) -> Tested {
        let (outcome, unmet) = self.outcome();
        let undecided = self.undecided_shares();
        self.counts.violations.extend(self.missed_shares());
        let Part { terms, counts } = self;
        Tested {
            outcome,
            unmet,
            sought: terms.sought(counts.caught),
            seeds: Seeds { first: terms.first, asked: terms.asked, ran: counts.ran },
            simulated: counts.simulated,
            coverage: counts.coverage,
            violations: counts.violations.into_iter().map(|met| found(met, &terms, cases)).collect(),
            inconclusive: counts.inconclusive,
            exceeded: counts.exceeded,
            excess: counts.excess.map(|run| run.report((Path::new(&terms.name), terms.strategy), cases)),
            undecided,
            wavering: counts.wavering,
            name: terms.name,
            protocol: terms.protocol,
        }
    }

    /// Marks the requirements in the coverage. Returns the outcome and the missed goals.
    pub(super) fn outcome(&mut self) -> (Outcome, Vec<Unmet>) {
        if let Some(requirements) = &self.terms.requirements {
            requirements.mark(&mut self.counts.coverage);
        }
        self.record_bounds();
        let mut unmet = self.goals();
        let is_waived = |goal: &&Unmet| self.terms.asked > 1 && (goal.wanted, goal.got) == (0, 0);
        for Unmet { name, .. } in unmet.iter().take(self.terms.reach.len()).filter(is_waived) {
            let remedy = format!("it is required with {} seeds", self.terms.meant_for.div_ceil(2));
            Remark::new(RemarkClass::Gap, "unreached-goal", &format!("`{name}` in `reach` is 0"), &remedy)
                .add_to(&mut self.counts.coverage);
        }
        unmet.retain(|goal| goal.got < goal.wanted);
        (result::judge(self.facts(&unmet)), unmet)
    }

    /// Returns the goals of `reach`, and then the properties that were missed.
    fn goals(&self) -> Vec<Unmet> {
        let (mut named, properties) = (self.counts.coverage.named(), self.counts.coverage.properties());
        named.extend(properties.iter().map(|property| (property.name, property.hits)));
        let got = |wanted: &str| named.iter().find(|(name, _)| *name == wanted).map_or(0, |(_, number)| *number);
        let reach = self.terms.reach.iter();
        let numbers = reach.map(|(name, wanted)| Unmet { name: name.clone(), wanted: *wanted, got: got(name) });
        let missed = properties
            .iter()
            .filter(|property| self.terms.requires_properties && PropertyResult::of(property).is_missed())
            .filter(|property| self.terms.reach.iter().all(|(name, _)| name != property.name))
            .map(|property| Unmet { name: property.name.to_owned(), wanted: 1, got: 0 });
        numbers.chain(missed).map(|goal| Unmet { wanted: self.terms.goal(goal.wanted), ..goal }).collect()
    }

    fn facts(&self, unmet: &[Unmet]) -> Facts {
        let Part { terms, counts } = self;
        let is_excused = counts.exceeded.as_ref().is_some_and(|it| result::is_mostly_excused(it.seeds, counts.ran));
        let own = counts.case.map(Facts::from).unwrap_or_else(|| Facts {
            expected: terms.sought.as_ref().map(|sought| match counts.caught {
                Some(_) => result::Expected::Caught,
                None if counts.ran < sought.within => result::Expected::Pending,
                None => result::Expected::Missed,
            }),
            has_violation: counts.violations.iter().any(|met| met.side == Side::Own) || self.missed_shares().is_some(),
            has_other_violation: counts.has_other_violation(terms),
            is_aborted: counts.is_aborted(),
            has_seeds_left: counts.ran < terms.asked,
            has_undecided_share: !self.undecided_shares().is_empty(),
            has_excused_run: counts.exceeded.is_some(),
            has_stated_excess: counts.excess.is_some(),
            has_valid_run: (counts.counted_ops > 0 && !is_excused) || terms.kept,
            has_gap: !unmet.is_empty() || Evidence(&counts.coverage).is_insufficient(),
            ..Facts::default()
        });
        // These include the runs without the planted bug.
        Facts {
            is_nondeterministic: own.is_nondeterministic || counts.wavering.is_some(),
            has_reference_violation: counts.violations.iter().any(|met| met.side == Side::Reference),
            has_inconclusive_run: counts.inconclusive.is_some(),
            ..own
        }
    }
}

fn found(met: ViolationGroup, terms: &Terms, cases: &mut Cases) -> Found {
    let ViolatingRun { seed, digest, at, events, story, subject, faults, again } = met.cheapest;
    let reproduce = match again {
        Reproduction::Command(command) => command,
        Reproduction::Case(text) => {
            cases.put((Path::new(&terms.name), terms.strategy), met.side, &met.signature, seed, &text)
        }
    };
    cases.remember((&terms.name, terms.strategy), met.side, &met.signature);
    let example = Example { seed, digest, at, events, story, subject, faults, reproduce, page: None, synopsis: None };
    Found { signature: met.signature, side: met.side, seeds: met.seeds, example }
}
