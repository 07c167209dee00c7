//! Models of services that users define: their operations and results, as they are printed.
//!
//! `{"f": "deposit", "value": "k1 7"}` is the operation `deposit k1 7`, and so is
//! `{"f": "deposit", "key": "k1", "value": 7}`. Only the specification knows which object it is
//! about.

use shaketable_sim::base::id::Key;
use shaketable_sim::base::sorted::Set;
use shaketable_sim::protocol::{AnyService, Op, Ret, WorkloadType};
use shaketable_sim::spec::Spec;
use shaketable_text::Findings;

use super::ordered;
use crate::calls::{Call, History};
use crate::check::custom::{rest, text, words};
use crate::check::model::{CheckOptions, Initial, Model, Verb, optional};
use crate::check::translate::{Translate, each};
use crate::event::Mistake;
use crate::value::{Names, Value};

static ANY: &[Verb] =
    &[optional("any", "the rest of the operation, as the service prints it", "a result, as the service prints it")];

/// Creates the model for the operations of a workload.
pub(super) fn model(workload: &'static WorkloadType) -> Model {
    Model {
        name: workload.name,
        doc: workload.doc,
        verbs: ANY,
        levels: ordered::LEVELS,
        judge,
        // Report an impossible result as such, instead of saying that no model fits.
        fits: |model, history| history.calls.iter().all(|call| reads(model.service, history, call)),
        initial: Initial::Implicit,
        service: Some(workload),
    }
}

fn judge(model: &'static Model, history: &History, options: &CheckOptions) -> Result<Findings, Vec<Mistake>> {
    let mut keys = Set::new();
    each::<Words>(model, history, &mut |_, translated| {
        keys.insert(AnyService::key(&translated.op));
    })?;
    Ok(Findings { keys: keys.len() as u64, ..ordered::judge::<Words>(model, history, options)? })
}

struct Words;

impl Translate for Words {
    type Spec = AnyService;
    const VERBATIM: bool = false;

    fn op(verb: &str, _: Key, argument: &Value, names: &mut Names) -> Option<Op> {
        names.service?.read(&text(verb, argument)).ok()
    }

    fn ret(_: &Op, answer: &Value, names: &mut Names) -> Option<Ret> {
        names.service?.read_ret(&words(answer))
    }

    fn shown(ret: &Ret, _: &Names) -> Option<String> {
        Some(ret.to_string())
    }

    fn object(_: &History, _: u32, key: Key) -> Option<String> {
        Some(key.to_string())
    }
}

fn reads(service: Option<&WorkloadType>, history: &History, call: &Call) -> bool {
    service.is_some_and(|service| service.read(&text(history.f(call), &rest(history, call))).is_ok())
}
