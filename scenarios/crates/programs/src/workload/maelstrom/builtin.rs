//! Adapts the built-in workloads `kv` and `lists`, which are `lin-kv` and `txn-list-append`.

use shaketable_sim::base::time::Instant;
use shaketable_sim::check::Verdict;
use shaketable_sim::plan::workload::hosted::{FinalRead, HostedWorkload};
use shaketable_sim::protocol::Setting;
use shaketable_sim::spec::any::{self, Any};
use shaketable_sim::spec::history::{History, Operation};
use shaketable_sim::spec::kv;

use super::small_values::SmallValues;
use super::{availability, codec};
use crate::spec::maelstrom::Options;
use crate::workload::descriptor::shipped_workload;

pub(super) fn hosted(setting: &Setting<'_>) -> Box<dyn HostedWorkload<Any>> {
    let options = availability::options_of(setting);
    Box::new(Builtin {
        inner: shipped_workload(setting, true),
        options,
        scripted: setting.script.is_some(),
        small: SmallValues::of(setting),
        has_final_reads: options.checks_liveness || setting.plan.level().is_some(),
    })
}

struct Builtin {
    inner: Box<dyn HostedWorkload<Any>>,
    options: Options,
    scripted: bool,
    small: Option<SmallValues>,
    has_final_reads: bool,
}

impl HostedWorkload<Any> for Builtin {
    fn adapt(&self, mut op: any::Op, now: Instant, history: &History<Any>) -> any::Op {
        // Maelstrom has no delete.
        if let (false, any::Op::Kv(kv::Op { action: action @ kv::Action::Delete, .. })) = (self.scripted, &mut op) {
            *action = kv::Action::Get;
        }
        if let Some(small) = self.small {
            small.rewrite_builtin(&mut op, history);
        }
        self.inner.adapt(op, now, history)
    }

    fn missing_reads(&self, history: &History<Any>, since: Instant) -> Option<Vec<FinalRead<Any>>> {
        self.has_final_reads.then(|| self.inner.missing_reads(history, since)).flatten()
    }

    fn judge(&self, history: &History<Any>) -> Option<Verdict> {
        self.inner.judge(history)
    }

    fn review(&self, completed: &[&Operation<Any>]) -> Option<Verdict> {
        availability::review(completed, self.options, codec::SHIPPED.encode).err().map(|verdict| *verdict)
    }
}
