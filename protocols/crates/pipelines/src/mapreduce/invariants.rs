//! The invariants of MapReduce, and those of its file system. The history check compares each
//! output with a sequential run.

use shaketable_protocols::raft::Raft;
use shaketable_protocols::shared::tables::joined;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::check::invariant::{InvariantViolation, NodeEvent, Now, Property, Selection};
use shaketable_sim::node::{Excess, Invariants, Node};
use shaketable_sim::spec::history::History;
use shaketable_stores::files::FileSystem;
use shaketable_stores::files::names::Names;

use super::jobs::{JobId, Jobs};
use super::messages::{AttemptId, TaskId};
use super::scheduler::Scheduler;
use super::{Config, MapReduce};
use crate::Checked;

type OfFiles = <FileSystem as Node>::Invariants;

const ONE_COMMIT: &str = "one-commit-per-task";
const NO_ABORTED_COMMIT: &str = "aborted-attempts-never-commit";
const OUTPUT_KEPT: &str = "committed-output-kept";

const OWN: [Property; 3] = [
    Property { name: ONE_COMMIT, doc: "a task has at most one committed attempt at a time (MapReduce §3.3)" },
    Property { name: NO_ABORTED_COMMIT, doc: "an attempt that was killed or declared lost does not commit" },
    Property { name: OUTPUT_KEPT, doc: "the output file of a committed reduce attempt exists as long as its job does" },
];

#[derive(Clone, Debug)]
pub(super) struct Monitor {
    files: OfFiles,
    now: Now,
    selection: Selection,
    /// By node: the last commit that was checked.
    checked: Vec<Option<(JobId, TaskId, AttemptId)>>,
    /// The committed reduce attempts of the jobs that exist.
    outputs: Map<(JobId, AttemptId), NodeEvent>,
    /// The number of entries that the most advanced metadata server has applied.
    applied: u64,
}

impl Invariants<MapReduce> for Monitor {
    const PROPERTIES: &'static [Property] = joined!(Property: &OWN, <OfFiles as Invariants<FileSystem>>::PROPERTIES);
    const AFTER_HEAL: &'static [&'static str] = <OfFiles as Invariants<FileSystem>>::AFTER_HEAL;

    fn evidence(property: &str) -> Option<&'static str> {
        match property {
            ONE_COMMIT | NO_ABORTED_COMMIT | OUTPUT_KEPT => Some("tasks-committed"),
            _ => <OfFiles as Invariants<FileSystem>>::evidence(property),
        }
    }

    fn new(nodes: usize) -> Self {
        let (files, checked) = (OfFiles::new(nodes), vec![None; nodes]);
        Monitor {
            files,
            now: Now::default(),
            selection: Selection::default(),
            checked,
            outputs: Map::new(),
            applied: 0,
        }
    }

    fn configured(self, config: &Config) -> Self {
        Monitor { files: self.files.configured(&config.files), ..self }
    }

    fn select(&mut self, selection: &Selection) {
        self.selection = selection.clone();
        self.files.select(selection);
    }

    fn at(&mut self, now: Now) {
        self.now = now;
        self.files.at(now);
    }

    fn after_event(&mut self, id: NodeId, node: &MapReduce) -> Checked {
        self.files.after_event(id, &node.files)?;
        node.scheduler.iter().try_for_each(|scheduler| self.check_commit(id, scheduler))?;
        node.files.groups().iter().try_for_each(|namespace| self.check_outputs(namespace))
    }

    fn after_heal(&mut self, nodes: &[Option<&MapReduce>], _: &History<Jobs>) -> Checked {
        let nodes: Vec<_> = nodes.iter().map(|node| node.map(|node| &node.files)).collect();
        self.files.after_heal(&nodes, &Vec::new())
    }

    fn before_crash(&mut self, id: NodeId, node: &MapReduce) -> Checked {
        self.files.before_crash(id, &node.files)
    }

    fn after_crash(&mut self, id: NodeId) {
        self.files.after_crash(id);
    }

    fn after_silent_loss(&mut self, id: NodeId) {
        self.files.after_silent_loss(id);
    }

    fn excuse(&self, violation: &InvariantViolation) -> Option<String> {
        self.files.excuse(violation)
    }

    fn tolerates(&self, excess: Excess) -> bool {
        self.files.tolerates(excess)
    }
}

impl Monitor {
    fn check_commit(&mut self, id: NodeId, scheduler: &Scheduler) -> Checked {
        let is_new = std::mem::replace(&mut self.checked[id.index()], scheduler.last_commit) != scheduler.last_commit;
        let Some((job, task_id, attempt)) = scheduler.last_commit.filter(|_| is_new) else { return Ok(()) };
        let Some(task) = scheduler.jobs.get(&job).and_then(|job| job.tasks.get(&task_id)) else { return Ok(()) };
        let commit = || format!("{id} commits attempt {attempt} of {task_id} of the job {job}");
        if let [(first, _), _, ..] = task.committed[..] {
            let story = format!("{}, but attempt {first} has committed", commit());
            self.selection.report(InvariantViolation::new(ONE_COMMIT, story))?;
        }
        if task.aborted.contains(&attempt) {
            let story = format!("{}, which it has aborted", commit());
            self.selection.report(InvariantViolation::new(NO_ABORTED_COMMIT, story))?;
        }
        if matches!(task_id, TaskId::Reduce(_)) {
            self.outputs.insert((job, attempt), NodeEvent::of(id, self.now));
        }
        Ok(())
    }

    fn check_outputs(&mut self, namespace: &Raft<Names>) -> Checked {
        if namespace.applied().get() <= self.applied {
            return Ok(());
        }
        self.applied = namespace.applied().get();
        let exists = |job: JobId, file| job.has(file, namespace);
        self.outputs.retain(|(job, _), _| exists(*job, job.input()));
        for (&(job, attempt), committed) in
            self.outputs.iter().filter(|((job, attempt), _)| !exists(*job, job.part(*attempt)))
        {
            let story = format!("the job {job} exists, but the output of its committed attempt {attempt} does not");
            self.selection
                .report(InvariantViolation::new(OUTPUT_KEPT, story).against(*committed, "committed the attempt"))?;
        }
        Ok(())
    }
}
