//! The scheduler: runs each job that has an input file and no manifest, and deletes obsolete files.
//!
//! Its state is volatile, so a new leader runs unfinished jobs from the start. A deposed scheduler
//! is harmless: it names only its own files in a manifest, and deletes no other's while the job
//! exists.

use shaketable_protocols::raft::Raft;
use shaketable_protocols::shared::coordination::Expiry;
use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::sorted::Map;
use shaketable_sim::base::time::Instant;
use shaketable_sim::spec::files::{Action, Name};
use shaketable_stores::files::names::Names;

use super::file_access::FileCall;
use super::jobs::JobId;
use super::messages::{AttemptId, Launch, Msg, Status, TaskId};
use super::{Ctx, Settings, milestones};

#[derive(Clone, Debug)]
pub(super) struct Scheduler {
    pub(super) term: u64,
    launcher: Launcher,
    pub(super) jobs: Map<JobId, Job>,
    deletions: Map<(Key, Name), FileCall>,
    /// The task that has committed an attempt last.
    pub(super) last_commit: Option<(JobId, TaskId, AttemptId)>,
}

/// Gives new attempts an id and a worker.
#[derive(Clone, Debug)]
struct Launcher {
    settings: Settings,
    term: u64,
    launched: u64,
}

#[derive(Clone, Debug)]
pub(super) struct Job {
    /// The map tasks come first.
    pub(super) tasks: Map<TaskId, Task>,
    /// The reduce attempts that have reported success.
    successes: Vec<AttemptId>,
    phase: Phase,
}

#[derive(Clone, Debug)]
enum Phase {
    Running,
    /// The manifest is being uploaded.
    Committing(FileCall),
    Committed,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Task {
    running: Vec<Attempt>,
    pub(super) committed: Vec<(AttemptId, NodeId)>,
    /// The attempts that were killed or lost. Their output is deleted.
    pub(super) aborted: Vec<AttemptId>,
}

#[derive(Clone, Copy, Debug)]
struct Attempt {
    id: AttemptId,
    worker: NodeId,
    retry: usize,
    started: Instant,
    /// The number of ticks since its last status.
    silent: u32,
}

impl Launcher {
    /// Workers take turns, but a speculative attempt avoids the worker of the first.
    fn attempt(&mut self, task: &Task, ctx: &Ctx<'_>) -> Attempt {
        let Settings { servers, rules, .. } = self.settings;
        let worker = |turn: u64| NodeId::at(servers + turn as usize % (ctx.nodes() - servers));
        self.launched += 1 + u64::from(task.running.iter().any(|other| other.worker == worker(self.launched + 1)));
        let (id, retry) = (rules.attempt_id(self.term, self.launched), task.running.len() + task.aborted.len());
        Attempt { id, worker: worker(self.launched), retry, started: ctx.monotonic(), silent: 0 }
    }
}

impl Task {
    fn kill(&mut self, is_doomed: impl Fn(&Attempt) -> bool, ctx: &mut Ctx<'_>) -> usize {
        let before = self.aborted.len();
        for attempt in self.running.extract_if(.., |attempt| is_doomed(attempt)) {
            self.aborted.push(attempt.id);
            ctx.send(attempt.worker, Msg::Kill(attempt.id));
        }
        self.aborted.len() - before
    }
}

impl Job {
    fn new(maps: usize, reduces: usize) -> Job {
        let ids = (0..maps).map(TaskId::Map).chain((0..reduces).map(TaskId::Reduce));
        Job { tasks: ids.map(|id| (id, Task::default())).collect(), successes: Vec::new(), phase: Phase::Running }
    }

    fn reduces(&self) -> impl Iterator<Item = &Task> + Clone {
        self.tasks.range(TaskId::Reduce(0)..).map(|(_, task)| task)
    }

    /// Launches the attempts that are due, or commits the job. On a tick, it also sends heartbeats.
    fn advance(&mut self, job: JobId, launcher: &mut Launcher, is_tick: bool, ctx: &mut Ctx<'_>) {
        let (settings, Phase::Running) = (launcher.settings, &self.phase) else { return };
        let committed = self.reduces().filter(|task| !task.committed.is_empty()).count();
        if settings.rules.is_job_complete(committed, self.successes.len(), settings.reduces) {
            let parts =
                self.reduces().flat_map(|task| &task.committed).map(|(attempt, _)| job.part(*attempt)).collect();
            self.phase =
                Phase::Committing(FileCall::start(job.op(Action::Upload(job.manifest(), parts)), ctx.me(), ctx));
            return self.tasks.values_mut().for_each(|task| _ = task.kill(|_| true, ctx));
        }
        let inputs: Vec<_> =
            self.tasks.range(..TaskId::Reduce(0)).map(|(_, map)| map.committed.first().copied()).collect();
        for (&id, task) in self.tasks.iter_mut().filter(|(_, task)| task.committed.is_empty()) {
            let is_map = matches!(id, TaskId::Map(_));
            task.running.iter_mut().for_each(|attempt| attempt.silent += u32::from(is_tick));
            if task.kill(|attempt| attempt.silent > Expiry::TICKS, ctx) > 0 {
                ctx.reached(milestones::ATTEMPT_LOST);
            }
            let is_due = match task.running[..] {
                [] => true,
                [only] => ctx.monotonic().since(only.started) >= settings.speculate_after,
                _ => false,
            };
            let known = task.running.len();
            if is_due && (is_map || inputs.iter().all(Option::is_some)) {
                task.running.push(launcher.attempt(task, ctx));
                if known > 0 {
                    ctx.reached(milestones::SPECULATED);
                }
            }
            for attempt in &task.running[if is_tick { 0 } else { known }..] {
                let inputs = if is_map { Vec::new() } else { inputs.clone() };
                let launch = Launch { attempt: attempt.id, job, task: id, retry: attempt.retry, inputs };
                ctx.send(attempt.worker, Msg::Launch(Box::new(launch)));
            }
        }
    }

    /// Handles a success report. Returns the task if the attempt commits.
    fn on_success(
        &mut self,
        attempt: AttemptId,
        worker: NodeId,
        settings: &Settings,
        ctx: &mut Ctx<'_>,
    ) -> Option<TaskId> {
        let is_running = |task: &Task| task.running.iter().any(|running| running.id == attempt);
        let (&id, task) =
            self.tasks.iter_mut().find(|(_, task)| is_running(task) || task.aborted.contains(&attempt))?;
        if matches!(id, TaskId::Reduce(_)) && !self.successes.contains(&attempt) {
            self.successes.push(attempt);
        }
        if !settings.rules.may_commit(is_running(task), !task.committed.is_empty()) {
            return None;
        }
        task.committed.push((attempt, worker));
        task.running.retain(|running| running.id != attempt);
        task.kill(|_| true, ctx);
        Some(id)
    }

    /// Makes a map task run again if its committed output cannot be fetched.
    fn on_fetch_failure(&mut self, map: AttemptId, settings: &Settings, ctx: &mut Ctx<'_>) {
        let is_lost = |task: &&mut Task| task.committed.iter().any(|(attempt, _)| *attempt == map);
        if let Some(task) =
            self.tasks.values_mut().find(is_lost).filter(|task| settings.rules.reruns_map(task.aborted.len()))
        {
            task.committed.retain(|(attempt, _)| *attempt != map);
            task.aborted.push(map);
            ctx.reached(milestones::MAP_RERUN);
        }
    }

    /// Returns whether a file is the output of one of this scheduler's attempts, and not needed.
    fn is_obsolete(&self, job: JobId, file: Name, settings: &Settings) -> bool {
        self.reduces().any(|task| {
            let is_aborted = task.aborted.iter().any(|attempt| job.part(*attempt) == file);
            let is_committed = task.committed.iter().any(|(attempt, _)| job.part(*attempt) == file);
            (is_aborted || is_committed) && settings.rules.deletes_output(is_aborted, !task.aborted.is_empty())
        })
    }
}

impl Scheduler {
    pub(super) fn new(settings: Settings, term: u64) -> Scheduler {
        let launcher = Launcher { settings, term, launched: 0 };
        Scheduler { term, launcher, jobs: Map::new(), deletions: Map::new(), last_commit: None }
    }

    /// Compares the jobs with the files in this node's replica of the namespace.
    pub(super) fn tick(&mut self, namespace: &Raft<Names>, ctx: &mut Ctx<'_>) {
        let (settings, me) = (self.launcher.settings, ctx.me());
        let (mut jobs, mut deletions) = (Map::new(), Map::new());
        for (key, directory) in namespace.service().objects() {
            for (&file, pieces) in directory.files.iter() {
                let id = JobId::of(key, file);
                if file == id.input() {
                    let mut job = self.jobs.remove(&id).unwrap_or_else(|| Job::new(pieces.len(), settings.reduces));
                    if directory.files.contains_key(&id.manifest()) && matches!(job.phase, Phase::Running) {
                        job.phase = Phase::Committed;
                    }
                    if let Phase::Committing(call) = &mut job.phase {
                        call.tick(|_| me, ctx);
                    }
                    job.advance(id, &mut self.launcher, true, ctx);
                    jobs.insert(id, job);
                } else if jobs.get(&id).is_none_or(|job: &Job| job.is_obsolete(id, file, &settings)) {
                    let call = self.deletions.remove(&(key, file));
                    let mut call = call.unwrap_or_else(|| FileCall::start(id.op(Action::Delete(file)), me, ctx));
                    call.tick(|_| me, ctx);
                    deletions.insert((key, file), call);
                }
            }
        }
        (self.jobs, self.deletions) = (jobs, deletions);
    }

    pub(super) fn on_message(&mut self, from: NodeId, msg: &Msg, ctx: &mut Ctx<'_>) {
        let &Msg::Status { job: id, attempt, status } = msg else {
            for job in self.jobs.values_mut() {
                if matches!(&job.phase, Phase::Committing(call) if call.result(msg).is_some()) {
                    job.phase = Phase::Committed;
                    ctx.reached(milestones::JOB_COMMITTED);
                }
            }
            return;
        };
        let Some(job) = self.jobs.get_mut(&id).filter(|job| matches!(job.phase, Phase::Running)) else { return };
        let attempts = job.tasks.values_mut().flat_map(|task| &mut task.running);
        attempts.filter(|running| running.id == attempt).for_each(|running| running.silent = 0);
        match status {
            Status::Running => return,
            Status::FetchFailed(map) => job.on_fetch_failure(map, &self.launcher.settings, ctx),
            Status::Succeeded => {
                if let Some(task) = job.on_success(attempt, from, &self.launcher.settings, ctx) {
                    self.last_commit = Some((id, task, attempt));
                    ctx.reached(milestones::TASK_COMMITTED);
                }
            }
        }
        job.advance(id, &mut self.launcher, false, ctx);
    }
}
