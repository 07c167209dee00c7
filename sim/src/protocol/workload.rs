//! Workloads as scenario files name them: those of the simulator, and those of a user's protocol.

use std::any::{Any as Dynamic, TypeId};
use std::fmt;
use std::sync::LazyLock;

use crate::base::id::{ClientId, NodeId, OpId};
use crate::base::rng::{Seed, Stream};
use crate::base::size::values_in;
use crate::param::{Args, Param, Shape};
use crate::plan::script::{Script, Scripted, WrongLine};
use crate::plan::workload::first_write;
use crate::plan::workload::{NextRequest, WORKLOADS, Workload};
use crate::plan::{LongRuns, workload};
use crate::spec::any::{self, Any};
use crate::spec::{Objects, Spec};

use super::service::{Op, Ret, Service, member};

/// A line of a script, for any service.
pub type Line = Scripted<Op>;

type Build = dyn Fn(&Args, LongRuns) -> Box<dyn Dynamic> + Send + Sync;
type ReadOp = dyn Fn(&str) -> Result<Op, String> + Send + Sync;
type ReadRet = dyn Fn(&str) -> Option<Ret> + Send + Sync;

/// A workload, as scenario files name it.
pub struct WorkloadType {
    /// The name in scenario files.
    pub name: &'static str,
    /// Its operations, in a sentence.
    pub doc: &'static str,
    /// Parameters in `[clients]`, besides the common keys.
    pub params: &'static [Param],
    /// Specification of its operations.
    spec: TypeId,
    /// Creates the workload, as a `Box<dyn Workload<S>>` for its specification.
    build: Box<Build>,
    sample: fn(&WorkloadType, &Args) -> Vec<(ClientId, Op)>,
    read: Box<ReadOp>,
    /// Parses a result as it is printed. `None` for shipped workloads.
    read_ret: Option<Box<ReadRet>>,
}

impl fmt::Debug for WorkloadType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

impl From<&'static workload::WorkloadType> for WorkloadType {
    fn from(shipped: &'static workload::WorkloadType) -> WorkloadType {
        WorkloadType {
            name: shipped.name,
            doc: shipped.doc,
            params: shipped.params,
            spec: TypeId::of::<Any>(),
            build: Box::new(|args, long_runs| Box::new((shipped.build)(args, long_runs))),
            sample: sample::<Any>,
            read: Box::new(|text| (shipped.read)(text).map(Op::Shipped).map_err(|wrong| wrong.to_string())),
            read_ret: None,
        }
    }
}

/// Returns the workloads of the simulator.
pub fn shipped_workloads() -> &'static [WorkloadType] {
    static SHIPPED: LazyLock<Vec<WorkloadType>> = LazyLock::new(|| WORKLOADS.iter().map(WorkloadType::from).collect());
    &SHIPPED
}

impl WorkloadType {
    /// Creates a workload of a user's own.
    pub fn own<S: Service>(
        (name, doc): (&'static str, &'static str),
        params: &'static [Param],
        build: impl Fn(&Args) -> Box<dyn Workload<S>> + Send + Sync + 'static,
        read: impl Fn(&str) -> Result<S::Op, String> + Send + Sync + 'static,
        read_ret: impl Fn(&str) -> Option<S::Ret> + Send + Sync + 'static,
    ) -> WorkloadType {
        WorkloadType {
            name,
            doc,
            params,
            spec: TypeId::of::<S>(),
            build: Box::new(move |args, _| Box::new(build(args))),
            sample: sample::<S>,
            read: Box::new(move |text| read(text).map(Op::of::<S>)),
            read_ret: Some(Box::new(move |text| read_ret(text).map(Ret::of::<S>))),
        }
    }

    /// Returns the first operations that a few clients would invoke, one at a time, on a correct
    /// service.
    pub fn sample(&self, mix: &Args) -> Vec<(ClientId, Op)> {
        (self.sample)(self, mix)
    }

    /// Returns whether its operations have values that `value-size` applies to.
    pub fn has_values(&self) -> bool {
        let sample = self.sample(&Args::defaults(self.params));
        sample.iter().any(|(_, op)| values_in(op.to_string().as_bytes()).next().is_some())
    }

    /// Parses an operation, as it is printed.
    ///
    /// # Errors
    /// If it is none. The message says what is allowed.
    pub fn read(&self, text: &str) -> Result<Op, String> {
        (self.read)(text)
    }

    /// Parses a line of a script.
    ///
    /// # Errors
    /// If there is a mistake in it. The error says what is allowed.
    pub fn line(&self, text: &str) -> Result<Line, WrongLine> {
        Line::read_by(text, self.name, |text| self.read(text))
    }

    /// Parses a result, as it is printed. Returns `None` if it is none, or if a shipped model
    /// parses the results.
    pub fn read_ret(&self, text: &str) -> Option<Ret> {
        self.read_ret.as_ref()?(text)
    }

    /// Returns whether the clients' key `preload` applies to it.
    pub fn can_preload(&self) -> bool {
        !self.reads_answers() && first_write(self.name).is_some()
    }

    /// Returns whether the workload can parse results, which makes it a model for histories.
    pub fn reads_answers(&self) -> bool {
        self.read_ret.is_some()
    }

    /// Returns the parameters that are weights: each from 0 to 100, and together at most 100. Empty
    /// for a user's own workload, where such a range may mean something else.
    pub fn weights(&self) -> impl Iterator<Item = &'static Param> {
        let shipped = self.read_ret.is_none();
        self.params.iter().filter(move |param| shipped && matches!(param.shape, Shape::Count(0, 100)))
    }

    /// Returns the check of the clients' history: `isolation` if they ask for transactions. `None`
    /// for a user's own workload, whose operations tell.
    pub fn history_check(&self) -> Option<&'static str> {
        match self.name {
            _ if self.read_ret.is_some() => None,
            "lists" => Some("isolation"),
            _ => Some("linearizability"),
        }
    }

    /// Returns whether both workloads have operations of the same specification.
    pub(super) fn asks_as(&self, other: &WorkloadType) -> bool {
        self.spec == other.spec
    }

    /// Returns whether nodes that serve `S` can serve it. Those that serve [`Any`] serve all
    /// shipped workloads.
    pub fn is_for<S: Spec>(&self) -> bool {
        let shipped = self.spec == TypeId::of::<Any>();
        self.spec == TypeId::of::<S>() || shipped && member::<S>() == Some(self.name)
    }

    /// Returns what clients run: the script, if there is one, or else this workload with these
    /// parameters.
    ///
    /// # Panics
    /// If nodes that serve `S` do not serve it.
    pub(super) fn of<S: Service>(
        &self,
        mix: &Args,
        long_runs: LongRuns,
        script: Option<&[Line]>,
    ) -> Box<dyn Workload<S>> {
        let of_service = "scenarios with an unsupported workload are rejected when they are loaded";
        if let Some(lines) = script {
            let typed = |line: &Line| line.clone().map(|op| op.typed::<S>().cloned()).expect(of_service);
            return Box::new(Script::<S::Op>::new(&lines.iter().map(typed).collect::<Vec<Scripted<S::Op>>>()));
        }
        match (self.build)(mix, long_runs).downcast::<Box<dyn Workload<S>>>() {
            Ok(own) => *own,
            Err(other) => Box::new(Member(*other.downcast::<Box<dyn Workload<Any>>>().expect(of_service))),
        }
    }
}

fn sample<S: Service>(workload: &WorkloadType, mix: &Args) -> Vec<(ClientId, Op)> {
    const CLIENTS: usize = 2;
    const OPERATIONS: usize = 60;
    let (workload, rng) = (workload.of::<S>(mix, LongRuns::Bounded, None), &mut Seed(0).stream("sample"));
    let (mut objects, mut last, mut sample) = (Objects::<S>::default(), [const { None }; CLIENTS], Vec::new());
    for step in 0..OPERATIONS {
        let id = OpId { client: ClientId::at(step % CLIENTS), seq: (step / CLIENTS) as u32 + 1 };
        if workload.turn(id) == NextRequest::Over {
            break;
        }
        let op = workload.next(id, last[step % CLIENTS].as_ref(), rng);
        last[step % CLIENTS] = Some((op.clone(), objects.apply(&op)));
        sample.push((id.client, Op::of::<S>(op)));
    }
    sample
}

/// A shipped workload, for nodes that serve one member of [`Any`].
struct Member(Box<dyn Workload<Any>>);

impl<S: Spec> Workload<S> for Member {
    fn next(&self, id: OpId, last: Option<&(S::Op, S::Ret)>, rng: &mut Stream) -> S::Op {
        let last = last.and_then(|(op, ret)| Some((any::Op::of(op)?, any::Ret::of(ret)?)));
        let op = self.0.next(id, last.as_ref(), rng);
        op.member().downcast_ref::<S::Op>().expect("nodes serve what the workload asks for").clone()
    }

    fn turn(&self, id: OpId) -> NextRequest {
        self.0.turn(id)
    }

    fn first(&self, id: OpId) -> Option<NodeId> {
        self.0.first(id)
    }
}
