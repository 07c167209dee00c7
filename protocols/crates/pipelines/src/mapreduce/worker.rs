//! A worker: runs the attempts that the scheduler launches, and serves map outputs to reducers.

use shaketable_protocols::shared::coordination::Expiry;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::sorted::Map;
use shaketable_sim::spec::files::{self, Action};

use super::file_access::FileCall;
use super::jobs::Counts;
use super::messages::{AttemptId, Launch, Msg, Status, TaskId};
use super::{Ctx, Settings, Timer, milestones};

/// The number of ticks after which an attempt that nobody asks about is dropped with its output.
const MAX_IDLE: u32 = 10 * Expiry::TICKS;

#[derive(Clone, Debug)]
pub(super) struct Worker {
    settings: Settings,
    attempts: Map<AttemptId, Attempt>,
}

#[derive(Clone, Debug)]
struct Attempt {
    launch: Launch,
    scheduler: NodeId,
    stage: Stage,
    /// The number of ticks since the last message about it.
    idle: u32,
}

#[derive(Clone, Debug)]
enum Stage {
    /// A map attempt reads its split.
    Reading(FileCall),
    /// A reduce attempt fetches its partition of each map output. It has waited this many ticks
    /// for the current inputs.
    Shuffling(Vec<Option<Counts>>, u32),
    Computing(Counts),
    /// A reduce attempt uploads its output.
    Writing(FileCall),
    /// A map attempt keeps its output.
    Succeeded(Option<Counts>),
}

impl Attempt {
    fn report(&self, status: Status, ctx: &mut Ctx<'_>) {
        ctx.send(self.scheduler, Msg::Status { job: self.launch.job, attempt: self.launch.attempt, status });
    }

    fn compute(&mut self, counts: Counts, settings: &Settings, ctx: &mut Ctx<'_>) {
        self.stage = Stage::Computing(counts);
        let duration = ctx.rng().span(settings.task_duration);
        ctx.set_timer(Timer::Computed(self.launch.attempt), duration);
    }

    fn succeed(&mut self, output: Option<Counts>, ctx: &mut Ctx<'_>) {
        self.stage = Stage::Succeeded(output);
        self.report(Status::Succeeded, ctx);
    }

    /// Requests the map outputs that are missing, or reports them as unavailable.
    fn shuffle(&self, ctx: &mut Ctx<'_>) {
        let (Stage::Shuffling(fetched, waited), TaskId::Reduce(partition)) = (&self.stage, self.launch.task) else {
            return;
        };
        for (map, worker) in
            self.launch.inputs.iter().zip(fetched).filter_map(|(input, got)| input.filter(|_| got.is_none()))
        {
            ctx.send(worker, Msg::Shuffle { reducer: self.launch.attempt, map, partition });
            if *waited > Expiry::TICKS {
                self.report(Status::FetchFailed(map), ctx);
            }
        }
    }

    fn on_file_response(&mut self, msg: &Msg, settings: &Settings, ctx: &mut Ctx<'_>) {
        match &self.stage {
            Stage::Reading(call) => {
                if let Some(&files::Ret::Piece(Some(split))) = call.result(msg) {
                    self.compute(Counts::of(split), settings, ctx);
                }
            }
            Stage::Writing(call) if call.result(msg).is_some() => self.succeed(None, ctx),
            _ => {}
        }
    }
}

impl Worker {
    pub(super) fn new(settings: Settings) -> Worker {
        Worker { settings, attempts: Map::new() }
    }

    pub(super) fn on_message(&mut self, from: NodeId, msg: Msg, ctx: &mut Ctx<'_>) {
        match msg {
            Msg::Launch(launch) => self.on_launch(from, *launch, ctx),
            Msg::Kill(attempt) => drop(self.attempts.remove(&attempt)),
            Msg::Shuffle { reducer, map, partition } => {
                let counts = self.attempts.get_mut(&map).and_then(|attempt| {
                    let Stage::Succeeded(Some(counts)) = attempt.stage else { return None };
                    attempt.idle = 0;
                    let reducer_of =
                        |word| self.settings.rules.partition(word, attempt.launch.retry, self.settings.reduces);
                    Some(Counts(std::array::from_fn(
                        |word| if reducer_of(word) == partition { counts.0[word] } else { 0 },
                    )))
                });
                ctx.send(from, Msg::Shuffled { reducer, map, counts });
            }
            Msg::Shuffled { reducer, map, counts } => self.on_shuffled(reducer, map, counts, ctx),
            msg => self.attempts.values_mut().for_each(|attempt| attempt.on_file_response(&msg, &self.settings, ctx)),
        }
    }

    fn on_launch(&mut self, scheduler: NodeId, launch: Launch, ctx: &mut Ctx<'_>) {
        if let Some(attempt) = self.attempts.get_mut(&launch.attempt) {
            (attempt.scheduler, attempt.idle) = (scheduler, 0);
            attempt.report(
                if matches!(attempt.stage, Stage::Succeeded(_)) { Status::Succeeded } else { Status::Running },
                ctx,
            );
            if let Stage::Shuffling(_, waited) = &mut attempt.stage
                && attempt.launch.inputs != launch.inputs
            {
                (attempt.launch.inputs, *waited) = (launch.inputs, 0);
            }
            return;
        }
        let stage = match launch.task {
            TaskId::Map(split) => {
                let read = launch.job.op(Action::Read(launch.job.input(), split as u64 + 1));
                Stage::Reading(FileCall::start(read, scheduler, ctx))
            }
            TaskId::Reduce(_) => Stage::Shuffling(vec![None; launch.inputs.len()], 0),
        };
        self.attempts.get_or_insert_with(launch.attempt, || Attempt { launch, scheduler, stage, idle: 0 }).shuffle(ctx);
    }

    fn on_shuffled(&mut self, reducer: AttemptId, map: AttemptId, counts: Option<Counts>, ctx: &mut Ctx<'_>) {
        let Some(attempt) = self.attempts.get_mut(&reducer) else { return };
        let index = attempt.launch.inputs.iter().position(|input| input.is_some_and(|(id, _)| id == map));
        let Stage::Shuffling(fetched, _) = &mut attempt.stage else { return };
        let Some(slot) = index.and_then(|index| fetched.get_mut(index)).filter(|slot| slot.is_none()) else { return };
        *slot = counts;
        if counts.is_none() {
            attempt.report(Status::FetchFailed(map), ctx);
        } else if let Some(parts) = fetched.iter().copied().collect::<Option<Vec<Counts>>>() {
            attempt.compute(Counts::sum(parts), &self.settings, ctx);
            ctx.reached(milestones::SHUFFLED);
        }
    }

    pub(super) fn on_computed(&mut self, id: AttemptId, ctx: &mut Ctx<'_>) {
        let Some(attempt) = self.attempts.get_mut(&id) else { return };
        match (&attempt.stage, attempt.launch.task) {
            (&Stage::Computing(counts), TaskId::Map(_)) => attempt.succeed(Some(counts), ctx),
            (&Stage::Computing(counts), TaskId::Reduce(_)) => {
                let job = attempt.launch.job;
                let upload = job.op(Action::Upload(job.part(id), vec![counts.encode()]));
                attempt.stage = Stage::Writing(FileCall::start(upload, attempt.scheduler, ctx));
            }
            _ => {}
        }
    }

    pub(super) fn tick(&mut self, ctx: &mut Ctx<'_>) {
        self.attempts.retain(|_, attempt| {
            attempt.idle += 1;
            let first = attempt.scheduler.index();
            match &mut attempt.stage {
                Stage::Reading(call) | Stage::Writing(call) => {
                    call.tick(|retry| NodeId::at((first + retry) % self.settings.servers), ctx)
                }
                Stage::Shuffling(_, waited) => *waited += 1,
                Stage::Computing(_) | Stage::Succeeded(_) => {}
            }
            attempt.shuffle(ctx);
            // An unfinished attempt that its scheduler no longer asks about has been given up.
            attempt.idle <= if matches!(attempt.stage, Stage::Succeeded(_)) { MAX_IDLE } else { 2 * Expiry::TICKS }
        });
    }
}
