//! What a run of programs depends on besides its scenario and seed, and what its faults aimed at.

use std::fmt;

use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::text::and_more;
use shaketable_sim::base::time::{Instant, Span};
use shaketable_sim::faults::trigger::{Occasion, Trigger};
use shaketable_sim::faults::{PlannedFault, Start};
use shaketable_sim::param::target::Target;
use shaketable_sim::param::{Args, Value};
use shaketable_sim::result::CrashSite;

/// The default number of seeds to try when a case of programs does not replay exactly.
pub const SEARCH_SEEDS: u64 = 20;

/// How long before its recorded time an aimed fault starts to wait for its milestone.
const LEADS: [Span; 4] = [Span::millis(5), Span::millis(30), Span::millis(5), Span::millis(1000)];

/// The maximum number of differing files to name.
const SHOWN_FILES: usize = 6;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Provenance {
    /// The version of the execution model.
    pub model: u64,
    /// The processor that the programs saw.
    pub cpu: String,
    pub files: Vec<FileHash>,
    pub aims: Vec<Aim>,
    pub search_seeds: u64,
}

/// Written as by `sha256sum`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FileHash {
    pub sha256: String,
    pub path: String,
}

/// A fault that was injected at a milestone or a log line, or soon after it. Written as
/// `fault 2 after-response n1` or `fault 1 log: compacting the file n1 +12ms`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Aim {
    /// The index of the fault.
    pub fault: usize,
    pub milestone: String,
    /// The machine that reached the milestone.
    pub machine: String,
    /// The time from the milestone to the fault.
    pub delay: Span,
}

impl FileHash {
    pub(crate) fn read(line: &str) -> Option<FileHash> {
        let (sha256, path) = line.split_once("  ")?;
        let is_hash = sha256.len() == 64 && sha256.bytes().all(|byte| byte.is_ascii_hexdigit());
        is_hash.then(|| FileHash { sha256: sha256.to_owned(), path: path.to_owned() })
    }
}

impl Aim {
    /// Returns whether the fault came right at the milestone. A later one may be a coincidence.
    pub(crate) fn is_immediate(&self) -> bool {
        self.delay == Span::ZERO
    }

    pub(crate) fn is_site(&self) -> bool {
        self.milestone.starts_with(CrashSite::PREFIX)
    }

    pub(crate) fn read(line: &str) -> Option<Aim> {
        // The name of an assertion may contain spaces.
        let (number, rest) = line.strip_prefix("fault ")?.split_once(' ')?;
        let (rest, delay) = match rest.rsplit_once(' ')? {
            (start, delay) if delay.starts_with('+') => (start, delay[1..].parse().ok()?),
            _ => (rest, Span::ZERO),
        };
        let (milestone, machine) = rest.rsplit_once(' ')?;
        let fault = number.parse::<usize>().ok()?.checked_sub(1)?;
        Some(Aim { fault, milestone: milestone.to_owned(), machine: machine.to_owned(), delay })
    }

    /// Makes a fault wait for the milestone from `lead` before its time, and then for `delay`.
    pub(crate) fn apply(&self, fault: &mut PlannedFault, lead: Span, delay: Span) {
        let Start::At(at) = fault.start else { return };
        let trigger = Trigger { occasion: Some(Occasion::Milestone(self.milestone.clone())), ..Trigger::default() };
        fault.start = Start::When(trigger, (delay, delay));
        (fault.from, fault.times) = (Instant::nanos(at.as_nanos().saturating_sub(lead.as_nanos())), 1);
        if let (Some(Value::Target(target)), Ok(machine), Ok(it)) =
            (fault.args.get("node"), self.machine.parse::<Target>(), "it".parse())
            && (*target == machine || *target == Target::Each(vec![machine]))
        {
            fault.args.set("node", Value::Target(it));
        }
    }
}

impl fmt::Display for FileHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}  {}", self.sha256, self.path)
    }
}

impl fmt::Display for Aim {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "fault {} {} {}", self.fault + 1, self.milestone, self.machine)?;
        if self.is_immediate() { Ok(()) } else { write!(f, " +{}", self.delay) }
    }
}

impl Provenance {
    /// Returns whether [`aim`](Provenance::aim) can change a fault.
    pub fn has_immediate_aims(&self) -> bool {
        self.aims.iter().any(Aim::is_immediate)
    }

    /// Makes faults wait for their milestones again, because any change to a run shifts those by
    /// more than the window of a bug. `recorded` are the faults that the aims refer to; `faults`
    /// may be fewer, or edited. `attempt` varies how early they start to wait.
    pub fn aim(&self, faults: &mut [PlannedFault], recorded: &[PlannedFault], attempt: u64) {
        for fault in faults {
            let likeness = |old: &PlannedFault| {
                let same = [old.start == fault.start, old.args == fault.args, old.lasting == fault.lasting];
                if old.kind.name == fault.kind.name { same.into_iter().filter(|same| *same).count() } else { 0 }
            };
            let likest = recorded.iter().map(likeness).enumerate().max_by_key(|(_, likeness)| *likeness);
            let index = likest.filter(|(_, likeness)| *likeness >= 2).map(|(index, _)| index);
            if let Some(aim) = self.aims.iter().find(|aim| Some(aim.fault) == index && aim.is_immediate()) {
                aim.apply(fault, LEADS[attempt as usize % LEADS.len()], Span::ZERO);
            }
        }
    }

    /// Returns a fault that waits for its milestone from time 0, if it has one.
    pub fn at_first_event(&self, fault: &PlannedFault, recorded: &[PlannedFault]) -> Option<PlannedFault> {
        let mut aimed = fault.clone();
        self.aim(std::slice::from_mut(&mut aimed), recorded, 0);
        (aimed.start != fault.start).then_some(PlannedFault { from: Instant::ZERO, ..aimed })
    }

    /// Describes how another run's processor and files differ.
    pub(crate) fn differences(&self, now: &Provenance) -> Vec<String> {
        let hash_in = |files: &[FileHash], path: &str| {
            files.iter().find(|file| file.path == path).map(|file| file.sha256[..12].to_owned())
        };
        let changed = self.files.iter().filter_map(|FileHash { path, sha256 }| match hash_in(&now.files, path) {
            Some(new) if sha256.starts_with(&new) => None,
            Some(new) => Some((0, format!("{path} has changed: SHA-256 {}, now {new}", &sha256[..12]))),
            None => Some((1, format!("{path} is no longer used"))),
        });
        let added = now.files.iter().filter(|file| hash_in(&self.files, &file.path).is_none());
        let files: Vec<(u8, String)> = changed.chain(added.map(|file| (1, format!("{} is new", file.path)))).collect();
        let ranked = |rank| files.iter().filter(move |(other, _)| *other == rank).map(|(_, line)| line.clone());
        let cpu = (self.cpu != now.cpu).then(|| format!("the processor has changed from {} to {}", self.cpu, now.cpu));
        let model = (self.model != now.model).then(|| {
            format!("the execution model of programs has changed from version {} to {}", self.model, now.model)
        });
        let mut lines: Vec<String> =
            model.into_iter().chain(cpu).chain(ranked(0).chain(ranked(1)).take(SHOWN_FILES)).collect();
        if let Some(more) = and_more("", files.len(), SHOWN_FILES) {
            lines.push(more + " files differ");
        } else if lines.is_empty() {
            lines.push(
                "the files and the processor match the recording, so the case, its path or the simulator has changed"
                    .into(),
            );
        }
        lines
    }
}

/// Returns the nodes that the arguments of a fault name. Returns `None` if they name none, or
/// anything else.
pub fn targets(args: &Args) -> Option<Vec<NodeId>> {
    fn add(target: &Target, nodes: &mut Vec<NodeId>) -> Option<()> {
        match target {
            Target::Node(node) => nodes.push(*node),
            Target::Each(all) => all.iter().try_for_each(|target| add(target, nodes))?,
            _ => return None,
        }
        Some(())
    }
    let mut nodes = Vec::new();
    for (_, value) in args.iter() {
        if let Value::Target(target) = value {
            add(target, &mut nodes)?;
        }
    }
    Some(nodes).filter(|nodes| !nodes.is_empty())
}
