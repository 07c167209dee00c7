//! The store that locks protect: a register for each key, on one disk. It knows nothing of the
//! registry but that tokens grow (Chubby §2.4).

use shaketable_sim::base::id::{Key, NodeId};
use shaketable_sim::base::sorted::Map;

use super::types::{Msg, Object, Record, Token};
use super::{Ctx, Recipe, Settings, milestones};

/// How many records that were replaced the journal may hold.
const GARBAGE: usize = 64;

/// The store.
#[derive(Clone, Debug)]
pub struct Store {
    pub(super) config: Settings,
    /// Each object with the highest token that was seen for it. `None` if they were lost with the
    /// disk: then the store serves no more.
    objects: Option<Map<Key, (Token, Box<Object>)>>,
    /// Number of records in the journal.
    records: usize,
}

impl Store {
    pub(super) fn boot(config: Settings, records: Option<Vec<Record>>, ctx: &mut Ctx<'_, '_>) -> Store {
        let Some(records) = records else {
            ctx.compact(vec![Record::Lost]);
            return Store { config, objects: None, records: 1 };
        };
        let stored = |record| match record {
            Record::Stored(key, token, object) => Some((key, (token, object))),
            Record::Lost => None,
        };
        Store { config, records: records.len(), objects: records.into_iter().map(stored).collect() }
    }

    pub(super) fn on_message(&mut self, from: NodeId, msg: Msg, ctx: &mut Ctx<'_, '_>) {
        let (key, token, new) = match msg {
            Msg::Read(key, token) => (key, token, None),
            Msg::Write(key, token, object) => (key, token, Some(object)),
            _ => return,
        };
        let Some(objects) = &mut self.objects else { return };
        let (highest, object) = objects.get_or_default(key);
        if self.config.recipe == (Recipe::Lock { tokens: true }) && (new.is_some() || self.config.rules.fences_reads())
        {
            if token < *highest {
                ctx.send(from, Msg::Fenced(key, token));
                return ctx.reached(milestones::FENCED);
            }
            *highest = token;
        }
        let answer = match new {
            Some(new) => {
                *object = new;
                Msg::Written(key, token)
            }
            None => Msg::Value(key, token, object.clone()),
        };
        ctx.write(Record::Stored(key, *highest, object.clone()));
        self.records += 1;
        if self.records > objects.len() + GARBAGE {
            ctx.compact(
                objects.iter().map(|(key, (token, object))| Record::Stored(*key, *token, object.clone())).collect(),
            );
            self.records = objects.len();
        }
        ctx.send_after_sync(from, answer);
    }
}
