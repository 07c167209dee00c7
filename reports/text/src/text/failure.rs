//! The findings of a sweep, as blocks.

use shaketable_sim::base::sort::CompactSort;
use shaketable_sim::base::time::Instant;
use shaketable_sim::check::Abort;
use shaketable_sim::plan::bound::SHARE;
use shaketable_sim::result::Obstacle;

use super::mark::Mark;
use super::report_block::{Block, NONDETERMINISTIC, Next, add_divergence};
use super::screen::Screen;
use super::synopsis::Synopsis;
use super::{Style, counted, grouped, visible};
use crate::cause::rounded;
use crate::hosted::is_hosted;
use crate::invocation::command;
use crate::results::evidence::Evidence;
use crate::results::properties::is_missed;
use crate::results::summary::{Found, Nondeterminism, Notice, Outcome, Side, Tested, UndecidedShare, is_bound};

/// The help for a run that has exceeded an assumption.
pub const BEYOND_ASSUMPTIONS: &str =
    "to treat such runs as violations, add `--set check.beyond-assumptions=true`, or that key to the scenario";

/// The most scenarios that the block of one violation names.
const MAX_PLACES: usize = 5;

/// A violation, with the scenarios that have it. The first is the example.
pub(super) struct Violation<'a> {
    meaning: Meaning,
    places: Vec<(&'a Tested, &'a Found)>,
}

/// Returns the violations that the report shows, the most serious last. Scenarios of one protocol
/// share a violation. Those of programs do not, because one signature has many causes.
pub(super) fn violations<'a>(scenarios: &[&'a Tested], alone: bool) -> Vec<Violation<'a>> {
    let mut all: Vec<Violation<'a>> = Vec::new();
    for &scenario in scenarios.iter().filter(|scenario| scenario.is_told(alone)) {
        for found in &scenario.violations {
            let meaning = Meaning::of(scenario, found);
            let is_shared = !is_hosted(&scenario.protocol) && !is_bound(&found.signature);
            let is_same = |known: &&mut Violation<'_>| {
                is_shared && known.meaning == meaning && known.is_about(&scenario.protocol, &found.signature)
            };
            match all.iter_mut().find(is_same) {
                Some(known) => known.places.push((scenario, found)),
                None => all.push(Violation { meaning, places: vec![(scenario, found)] }),
            }
        }
    }
    all.compact_sort_by_key(|violation| violation.meaning);
    all
}

/// Adds the findings of some scenarios to a screen, the most serious last.
pub(super) fn add_findings(screen: &mut Screen, scenarios: &[&Tested], violations: &[Violation<'_>], details: bool) {
    let style = screen.style();
    if let [only] = violations {
        screen.data(only.synopsis(details).history_text(style));
    }
    screen.findings(scenarios.iter().flat_map(|scenario| doubts(scenario, style)));
    screen.findings(violations.iter().map(|violation| violation.block(details, violations.len() == 1, style)));
    screen.findings(scenarios.iter().filter_map(|scenario| nondeterminism(scenario, style)));
}

/// Returns all blocks of one scenario, with their details.
pub fn blocks(scenario: &Tested, alone: bool, style: Style) -> Vec<Block> {
    let violations = violations(&[scenario], alone);
    let violations = violations.iter().map(|violation| violation.block(true, false, style));
    doubts(scenario, style).into_iter().chain(violations).chain(nondeterminism(scenario, style)).collect()
}

/// Returns the blocks of a scenario that are about no violation.
fn doubts(scenario: &Tested, style: Style) -> Vec<Block> {
    let mut blocks = Vec::new();
    blocks.extend(scenario.exceeded.as_ref().map(|notice| exceeded(scenario, notice, style)));
    blocks.extend(scenario.inconclusive.as_ref().map(|notice| inconclusive(scenario, notice, style)));
    blocks.extend(scenario.undecided.iter().map(|share| undecided(scenario, share, style)));
    blocks.extend(never_struck(scenario, style));
    blocks.extend(without_requests(scenario, style));
    blocks.extend(verdict(scenario, style));
    blocks
}

/// How serious a violation is in its scenario, in ascending order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Meaning {
    /// It is a further symptom of a planted bug.
    AlsoMet,
    /// The scenario expects this violation.
    Caught,
    /// The scenario does not expect it.
    Violated,
    /// The protocol without its planted bug has the violation.
    ReferenceViolates,
}

impl Meaning {
    pub fn of(scenario: &Tested, found: &Found) -> Meaning {
        match (found.side, &scenario.sought) {
            (Side::Reference, _) => Meaning::ReferenceViolates,
            (Side::Own, None) => Meaning::Violated,
            (Side::Own, Some(sought)) if sought.matches(&found.signature) => Meaning::Caught,
            (Side::Own, Some(_)) if scenario.outcome == Outcome::Violated => Meaning::Violated,
            (Side::Own, Some(_)) => Meaning::AlsoMet,
        }
    }

    /// Whether the violation is unexpected.
    pub fn is_bad(self) -> bool {
        self >= Meaning::Violated
    }
}

impl Violation<'_> {
    pub(super) fn is_about(&self, protocol: &str, signature: &str) -> bool {
        let (scenario, found) = self.places[0];
        (&*scenario.protocol, &*found.signature) == (protocol, signature)
    }

    pub(super) fn is_bad(&self) -> bool {
        self.meaning == Meaning::Violated
    }

    fn synopsis(&self, details: bool) -> Synopsis {
        let Found { signature, example, .. } = self.places[0].1;
        let whole = || Synopsis::of_story(signature, &example.story, &example.faults);
        match example.synopsis.clone() {
            Some(brief) if details => Synopsis { lead: brief.lead, ..whole() },
            Some(brief) => brief,
            None => whole(),
        }
    }

    /// Says in which runs of each scenario it was found.
    pub(super) fn places(&self) -> Vec<String> {
        let place = |(scenario, found): &(&Tested, &Found)| {
            let (name, seed, at) = (&scenario.name, found.example.seed, found.example.at);
            match found.seeds {
                misses if found.signature == SHARE => {
                    format!("{name}; seed {seed} is the worst of {} beyond the limit", counted(misses, "seed"))
                }
                1 if at > Instant::ZERO => format!("{name}, seed {seed}, at {}", rounded(at)),
                1 => format!("{name}, seed {seed}"),
                more => {
                    let seeds = format!("{} of {}", grouped(more), counted(scenario.seeds.ran, "seed"));
                    format!("{name}, in {seeds}; the shortest is seed {seed}")
                }
            }
        };
        let more = self.places.len().saturating_sub(MAX_PLACES) as u64;
        let more = (more > 0).then(|| format!("and in {}", counted(more, "more scenario")));
        self.places.iter().take(MAX_PLACES).map(place).chain(more).collect()
    }

    /// `has_history` says whether the screen shows the operations and their faults above.
    fn block(&self, details: bool, has_history: bool, style: Style) -> Block {
        let Found { signature, example, .. } = self.places[0].1;
        let mark = match self.meaning {
            Meaning::AlsoMet => Mark::Also,
            Meaning::Caught => Mark::Caught,
            Meaning::Violated if is_bound(signature) => Mark::Missed,
            Meaning::Violated | Meaning::ReferenceViolates => Mark::Fail,
        };
        let mut synopsis = self.synopsis(details);
        if (has_history && !synopsis.history.is_empty()) || (mark == Mark::Missed && example.faults.is_empty()) {
            synopsis.faults.clear();
        }
        if self.meaning == Meaning::ReferenceViolates {
            synopsis.sentence = format!("the reference implementation fails too: {}", synopsis.sentence);
        }
        let mut block = synopsis.block(mark, signature, &self.places(), style);
        if details && mark == Mark::Missed {
            block.line("check", signature);
        }
        match mark {
            Mark::Missed => block.next(Next { purpose: "see the run", command: example.reproduce.clone() }),
            _ => block.reproduce(&example.reproduce),
        }
        example.page.iter().for_each(|page| block.page(page));
        block
    }
}

/// The block for an outcome that no single run shows.
pub(super) fn verdict(scenario: &Tested, style: Style) -> Option<Block> {
    let finding = |sentence: &str| {
        let mut block = Block::finding(scenario.outcome.exit().into(), sentence, style);
        block.line("scenario", &scenario.name);
        block
    };
    let mut block;
    match (scenario.outcome, &scenario.sought) {
        (Outcome::Missed, Some(sought)) => {
            block = finding(&format!("not caught: {}", sought.signature));
            block.line("seeds", &format!("none of {} triggered it", grouped(scenario.seeds.ran)));
        }
        (Outcome::Inconclusive, Some(sought)) => {
            block = finding(&format!("not caught yet: {}", sought.signature));
            let seeds = counted(scenario.seeds.ran, "seed");
            block.line("seeds", &format!("{seeds} ran; the scenario allows {}", grouped(sought.within)));
        }
        (Outcome::NothingTested, _) => {
            let (missed, goals): (Vec<_>, Vec<_>) =
                scenario.unmet.iter().partition(|unmet| is_missed(&scenario.coverage, &unmet.name));
            block = finding(if missed.is_empty() { "nothing tested" } else { "some properties were never satisfied" });
            if !missed.is_empty() {
                block.lines("missed", &missed.iter().map(|unmet| unmet.name.clone()).collect::<Vec<_>>());
                block.line(
                    "remedy",
                    "add seeds, faults or operations that reach them, or list them in `disable` in [check]",
                );
            }
            for unmet in goals {
                block.line("reach", &format!("{} {} of {}", unmet.name, grouped(unmet.got), grouped(unmet.wanted)));
            }
            let gaps = Evidence(&scenario.coverage).decisive_gaps();
            for gap in &gaps {
                block.line("reason", &gap.reason);
                block.line("remedy", &gap.remedy);
            }
            if scenario.unmet.is_empty() && gaps.is_empty() {
                block.line("reason", "no seed completed an operation");
            }
        }
        _ => return None,
    }
    Some(block)
}

/// The block for planned faults that no run has injected. A violation says more, and may have ended
/// its run before their time.
fn never_struck(scenario: &Tested, style: Style) -> Option<Block> {
    let faults = &scenario.coverage.never_struck;
    if faults.is_empty() || !matches!(scenario.outcome, Outcome::Passed | Outcome::Missed | Outcome::NothingTested) {
        return None;
    }
    let are_commands = faults.iter().all(|fault| fault.reason >= Obstacle::Ignored);
    let fate = if are_commands { "not carried out" } else { "never injected" };
    let count = format!("{} in {}", counted(faults.len() as u64, "fault"), counted(scenario.seeds.ran, "seed"));
    let mut block = Block::finding(Mark::Note, &format!("{fate}: {count}"), style);
    block.line("scenario", &scenario.name);
    for fault in faults {
        block.line(&format!("fault {}", fault.number), &format!("{}: {}", fault.kind, fault.reason));
        if let Some(remedy) = crate::Evidence(&scenario.coverage).remedy_for(fault) {
            block.line("help", &remedy);
        }
    }
    Some(block)
}

/// The block for nodes that a passing scenario did not test through their clients.
fn without_requests(scenario: &Tested, style: Style) -> Option<Block> {
    let nodes = Vec::from_iter(scenario.coverage.evidence.without_requests.iter());
    if nodes.is_empty() || !matches!(scenario.outcome, Outcome::Passed | Outcome::Missed) {
        return None;
    }
    let count = counted(nodes.len() as u64, "node");
    let sentence = format!("not exercised: {count} received no request, apart from final reads");
    let mut block = Block::finding(Mark::Note, &sentence, style);
    block.line("scenario", &scenario.name);
    for same in nodes.chunk_by(|one, other| one.1 == other.1) {
        let mut names: Vec<String> = same.iter().take(10).map(|(node, _)| node.to_string()).collect();
        names.extend((same.len() > 10).then(|| format!("and {} more", grouped(same.len() as u64 - 10))));
        let seeds = format!("{} of {}", grouped(same[0].1), counted(scenario.seeds.ran, "seed"));
        block.line("nodes", &format!("{} in {seeds}", names.join(", ")));
    }
    block.line(
        "remedy",
        "use at least one client per node with `node-assignment = \"round-robin\"`, or more operations",
    );
    Some(block)
}

fn doubt(scenario: &Tested, (mark, title): (Mark, &str), notice: &Notice, style: Style) -> Block {
    let mark = if scenario.outcome.is_good() { Mark::Note } else { mark };
    let mut block = Block::finding(mark, title, style);
    block.line("scenario", &scenario.name);
    let others =
        if notice.seeds == 1 { String::new() } else { format!(", first of {}", counted(notice.seeds, "seed")) };
    block.line("seed", &format!("{}{others}", notice.first));
    block.lines("reason", &notice.why.lines().map(str::to_owned).collect::<Vec<_>>());
    block
}

fn exceeded(scenario: &Tested, notice: &Notice, style: Style) -> Block {
    let shown = scenario.excess.as_ref().map(|run| Notice::new(notice.seeds, run.seed, &run.why));
    let title = "assumption exceeded: a fault is outside the protocol's fault model";
    let mut block = doubt(scenario, (Mark::Untested, title), shown.as_ref().unwrap_or(notice), style);
    let broke = |(signature, seeds): (String, u64)| {
        format!("{} in {} of {}", visible(&signature), grouped(seeds), counted(scenario.seeds.ran, "seed"))
    };
    block.lines("broke", &Vec::from_iter(scenario.excused_violations().into_iter().map(broke)));
    block.line("help", BEYOND_ASSUMPTIONS);
    scenario.excess.iter().for_each(|run| block.reproduce(&run.reproduce));
    block
}

fn undecided(scenario: &Tested, share: &UndecidedShare, style: Style) -> Block {
    let mut block = Block::finding(Mark::Inconclusive, &format!("undecided: {SHARE}"), style);
    block.line("scenario", &scenario.name);
    block.line("reason", &share.reason);
    block.line("remedy", &share.remedy);
    block
}

fn inconclusive(scenario: &Tested, notice: &Notice, style: Style) -> Block {
    let mut block = doubt(scenario, (Mark::Inconclusive, "some runs are inconclusive"), notice, style);
    if notice.abort == Some(Abort::CannotSimulate) {
        let trace = command(&format!("trace FILE --seed {} --full", notice.first));
        block.line("log", &format!("`{trace}` shows the programs' logs"));
    } else if let Some(command) = &notice.reproduce {
        block.reproduce(command);
    } else if notice.seeds * 10 > scenario.seeds.asked {
        let shares = format!("{} of {}", grouped(notice.seeds), counted(scenario.seeds.asked, "seed"));
        let advice = if scenario.coverage.faults > 0 { "; use fewer or milder faults" } else { "" };
        block.line("untested", &format!("{shares} tested nothing{advice}"));
    }
    block
}

fn nondeterminism(scenario: &Tested, style: Style) -> Option<Block> {
    let wavering: &Nondeterminism = scenario.wavering.as_ref()?;
    let mut block = Block::finding(Mark::Fail, NONDETERMINISTIC, style);
    block.line("scenario", &scenario.name);
    let others =
        if wavering.seeds == 1 { String::new() } else { format!(", first of {}", counted(wavering.seeds, "seed")) };
    block.line("seed", &format!("{}{others}", wavering.first));
    add_divergence(&mut block, &wavering.split);
    block.reproduce(&wavering.reproduce);
    Some(block)
}
