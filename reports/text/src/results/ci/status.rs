//! Whether a scenario has its properties.

use shaketable_sim::base::time::Instant;
use shaketable_sim::plan::bound::SHARE;
use shaketable_sim::result::reason::ReasonKind;

use super::{About, Examined, Property};
use crate::results::checks::{CheckResult, Checklist, covers};
use crate::results::evidence::{Evidence, Gap};
use crate::results::nondeterminism::SplitPoint;
use crate::results::properties::PropertyResult;
use crate::results::summary::{Found, Outcome, Side, Tested};
use crate::text::{counted, grouped};

const TOGETHER: &str = "violated together with another property";

/// Whether a scenario has a property.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Status {
    /// It held in all runs.
    Held,
    /// It was violated.
    Broken(Failure),
    /// Undecidable: the same seed gave two different runs.
    Unsteady(Failure),
    /// Undecided, for this reason.
    Unknown(String),
}

/// How a property was violated.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failure {
    /// The failure, on one line.
    pub message: String,
    /// Explanation, one sentence a line.
    pub story: Vec<String>,
    /// Command that reproduces it, if a run shows it.
    pub reproduce: Option<String>,
    /// Page that shows the run, if one was written.
    pub page: Option<String>,
}

impl Status {
    /// Name in results.
    pub fn name(&self) -> &'static str {
        match self {
            Status::Held => "held",
            Status::Broken(_) => "broken",
            Status::Unsteady(_) => "unsteady",
            Status::Unknown(_) => "unknown",
        }
    }

    /// Why the property did not hold.
    pub fn why(&self) -> Option<&str> {
        match self {
            Status::Held => None,
            Status::Broken(failure) | Status::Unsteady(failure) => Some(&failure.message),
            Status::Unknown(why) => Some(why),
        }
    }
}

impl Failure {
    /// The explanation, and the command that reproduces it.
    pub fn text(&self) -> String {
        let reproduce = self.reproduce.iter().map(|command| format!("reproduce: {command}"));
        let text = self.story.iter().cloned().chain(reproduce).collect::<Vec<_>>().join("\n");
        // Control characters move the cursor of a terminal and have no place in a report.
        text.chars().map(|letter| if letter.is_control() && letter != '\n' { ' ' } else { letter }).collect()
    }
}

impl Examined {
    /// Whether the scenario has this property.
    pub fn status(&self, property: &Property) -> Status {
        let tested = &self.tested;
        let failed = match &property.about {
            About::Never(signature) => never(tested, signature).or_else(|| unsatisfied(tested, signature)),
            About::Caught => caught(tested),
            About::RightSurvives => right(tested),
            About::Reach(name, _) => reach(tested, name),
            About::Something => something(tested),
            About::Decided => decided(tested),
            About::Deterministic => deterministic(tested),
        };
        match failed {
            Some(status) => status,
            // A property that held so far may be violated by the remaining seeds.
            None if tested.outcome == Outcome::Unfinished => {
                let (ran, asked) = (grouped(tested.seeds.ran), counted(tested.seeds.asked, "seed"));
                Status::Unknown(format!("{ran} of {asked} were run"))
            }
            None => Status::Held,
        }
    }
}

impl Checklist {
    /// [`Examined::status`], where a property that was not checked is undecided.
    pub fn status(&self, examined: &Examined, property: &Property) -> Status {
        let (status, tested) = (examined.status(property), &examined.tested);
        let check =
            self.of(tested).iter().find(|check| matches!(&property.about, About::Never(name) if *name == check.name));
        match (status, check.map(|check| check.result(&tested.into()))) {
            (Status::Held, Some(CheckResult::NotChecked(why))) => Status::Unknown(format!("not checked: {why}")),
            (Status::Held, Some(CheckResult::Excused(why, _))) => Status::Unknown(why),
            (Status::Held, Some(CheckResult::Violated)) => Status::Broken(without_run(TOGETHER.to_owned())),
            (status, _) => status,
        }
    }
}

fn never(tested: &Tested, signature: &str) -> Option<Status> {
    let found =
        tested.violations.iter().find(|found| found.side == Side::Own && covers(signature, &found.signature))?;
    Some(Status::Broken(failure(found, &format!("violates {}", found.signature))))
}

/// Returns the status of a program's property that ended no run, unless it held.
fn unsatisfied(tested: &Tested, name: &str) -> Option<Status> {
    let property = tested.coverage.property(name)?;
    match PropertyResult::of(&property) {
        PropertyResult::Held => None,
        PropertyResult::Violated => Some(Status::Broken(without_run(TOGETHER.to_owned()))),
        PropertyResult::NotChecked(why) => Some(Status::Unknown(format!("not checked: {why}"))),
        PropertyResult::Missed(why) => {
            let message = format!("missed: {why} in {}", counted(tested.seeds.ran, "seed"));
            let story = property.location.lines().map(|location| format!("location: {location}")).collect();
            Some(match reach(tested, name) {
                Some(_) => Status::Broken(Failure { story, ..without_run(message) }),
                None => Status::Unknown(message),
            })
        }
    }
}

fn right(tested: &Tested) -> Option<Status> {
    let found = tested.violations.iter().find(|found| found.side == Side::Reference)?;
    Some(Status::Broken(failure(found, &format!("the reference implementation violates {}", found.signature))))
}

fn failure(found: &Found, message: &str) -> Failure {
    let example = &found.example;
    let extreme = if found.signature == SHARE { "worst" } else { "shortest" };
    let of =
        if found.seeds == 1 { String::new() } else { format!(", the {extreme} of {}", counted(found.seeds, "seed")) };
    let at = if example.at > Instant::ZERO { format!(" at {}", example.at) } else { String::new() };
    let message = format!("{message}{at}, seed {}{of}", example.seed);
    let faults = example.faults.iter().map(|fault| format!("fault: {fault}"));
    let story = example.story.iter().cloned().chain(faults).collect();
    Failure { message, story, reproduce: Some(example.reproduce.clone()), page: example.page.clone() }
}

fn without_run(message: String) -> Failure {
    Failure { message, story: Vec::new(), reproduce: None, page: None }
}

fn caught(tested: &Tested) -> Option<Status> {
    let sought = tested.sought.as_ref().filter(|sought| sought.caught.is_none())?;
    let (signature, ran) = (&sought.signature, counted(tested.seeds.ran, "seed"));
    match tested.outcome {
        Outcome::Missed => Some(Status::Broken(without_run(format!("{signature} was not caught in {ran}")))),
        Outcome::Unfinished => None,
        _ => Some(Status::Unknown(format!(
            "{signature} has not been caught in {ran}; the limit is {}",
            grouped(sought.within)
        ))),
    }
}

fn reach(tested: &Tested, name: &str) -> Option<Status> {
    let unmet = tested.unmet.iter().find(|unmet| unmet.name == name)?;
    let message = format!("{name} reached {} of {}", grouped(unmet.got), grouped(unmet.wanted));
    // Coverage goals are meant for all seeds.
    (tested.outcome != Outcome::Unfinished).then(|| Status::Broken(without_run(message)))
}

impl Examined {
    /// Returns the name of a property. That for the evidence is named after what is missing.
    pub fn name_of(&self, property: &Property) -> String {
        let gaps = Evidence(&self.tested.coverage).decisive_gaps();
        let lacks_evidence =
            property.about == About::Something && self.tested.outcome == Outcome::NothingTested && !gaps.is_empty();
        if lacks_evidence && gaps.iter().all(Gap::is_about_faults) {
            "faults take effect".to_owned()
        } else if lacks_evidence && gaps.iter().all(|gap| gap.has_reason(ReasonKind::TooFewSeeds)) {
            "bounds are measured".to_owned()
        } else {
            property.about.name()
        }
    }
}

fn something(tested: &Tested) -> Option<Status> {
    let gaps: Vec<String> = Evidence(&tested.coverage).decisive_gaps().iter().map(Gap::text).collect();
    if tested.outcome == Outcome::NothingTested && !gaps.is_empty() {
        return Some(Status::Broken(without_run(format!("nothing tested: {}", gaps.join("; ")))));
    }
    let nothing = tested.outcome == Outcome::NothingTested && tested.unmet.is_empty();
    nothing.then(|| Status::Broken(without_run("no seed completed an operation".to_owned())))
}

fn decided(tested: &Tested) -> Option<Status> {
    if let Some(notice) = tested.exceeded.as_ref().filter(|_| tested.outcome == Outcome::AssumptionExceeded) {
        let (seed, why) = tested.excess.as_ref().map_or((notice.first, &notice.why), |run| (run.seed, &run.why));
        let reproduce = tested.excess.as_ref().map(|run| run.reproduce.clone());
        let message = format!("assumption exceeded in {}; in seed {seed}, {why}", counted(notice.seeds, "seed"));
        return Some(Status::Broken(Failure { reproduce, ..without_run(message) }));
    } else if let Some(share) = tested.undecided.first() {
        return Some(Status::Unknown(format!("undecided: {}; {}", share.reason, share.remedy)));
    }
    let notices = [("inconclusive", &tested.inconclusive), ("faults exceed the fault model", &tested.exceeded)];
    // An undecided run does not matter if another run caught the expected violation.
    let matters = tested.outcome != Outcome::Caught;
    let (what, notice) = notices.into_iter().find_map(|(what, notice)| notice.as_ref().map(|notice| (what, notice)))?;
    let seeds = counted(notice.seeds, "seed");
    let (why, command) = (&notice.why, notice.reproduce.as_ref());
    let reproduce = command.map(|command| format!("; reproduce: {command}")).unwrap_or_default();
    matters.then(|| Status::Unknown(format!("{what}: {why}; {seeds}, the first is {}{reproduce}", notice.first)))
}

fn deterministic(tested: &Tested) -> Option<Status> {
    let Some(wavering) = &tested.wavering else {
        let diverged = || Status::Unsteady(without_run("the saved case diverged from its recording".to_owned()));
        return (tested.outcome == Outcome::Nondeterministic).then(diverged);
    };
    let message = format!("seed {} gave two different runs", wavering.first);
    let (split, (label, causes)) = (&wavering.split, wavering.split.likely_causes());
    let mut story = match &split.point {
        SplitPoint::Event { event, first, second } => {
            let line = |line: &Option<String>| line.clone().unwrap_or_else(|| "(end of run)".to_owned());
            vec![
                format!("event {event}"),
                format!("first run: {}", line(first)),
                format!("second run: {}", line(second)),
            ]
        }
        SplitPoint::Hidden { lines } => vec![format!("further traced runs were identical for all {lines} lines")],
    };
    story.extend(split.field().map(|field| format!("difference: {field}")));
    story.extend(causes.iter().map(|cause| format!("{label} {cause}")));
    Some(Status::Unsteady(Failure { message, story, reproduce: Some(wavering.reproduce.clone()), page: None }))
}
