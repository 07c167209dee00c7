//! A store: the primary answers once it and its backup have everything on their disks.

use std::collections::BTreeMap;

use serde::Serialize;
use shaketable::{ClientId, Ctx, Key, NodeId, RequestId, Spec};

use crate::account::{Account, Op, Ret};
use crate::registry::View;
use crate::server::{Config, Msg, REGISTRY, Record, Server, Tick};

/// Which of two books is newer: that of the later view, of the primary's later life, with more operations.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize)]
pub struct Stamp {
    pub view: u64,
    pub life: u64,
    pub version: u64,
}

/// All that a store has.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize)]
pub struct Book {
    pub stamp: Stamp,
    pub balances: BTreeMap<Key, u64>,
    /// The last operation of each client, with its answer: what is asked again is not done again.
    answers: BTreeMap<ClientId, (u32, Ret)>,
}

#[derive(Clone, Debug)]
pub struct Store {
    config: Config,
    me: NodeId,
    life: u64,
    pub view: View,
    pub book: Book,
    /// What this primary has on its disk, and what its backup has.
    kept: Stamp,
    copied: Stamp,
    waiting: Vec<(RequestId, u64, Ret)>,
}

impl Store {
    pub fn boot(config: Config, records: Vec<Record>, ctx: &mut Ctx<'_, Server>) -> Store {
        let (mut life, mut book) = (1, Book::default());
        for record in records {
            match record {
                Record::Life(earlier) => life = earlier + 1,
                Record::Book(last) => book = last,
                Record::View(_) => {}
            }
        }
        ctx.write(Record::Life(life));
        let (kept, copied) = (Stamp::default(), Stamp::default());
        Store { config, me: ctx.me(), life, view: View::default(), book, kept, copied, waiting: Vec::new() }
    }

    pub fn leads(&self) -> bool {
        self.view.primary == Some(self.me)
    }

    /// The last version that nobody can lose any more.
    pub fn settled(&self) -> u64 {
        let of_now = |stamp: Stamp| {
            if (stamp.view, stamp.life) == (self.view.number, self.life) { stamp.version } else { 0 }
        };
        let copied = if self.view.backup.is_some() { of_now(self.copied) } else { u64::MAX };
        of_now(self.kept).min(copied)
    }

    pub fn on_request(&mut self, id: RequestId, op: Op, ctx: &mut Ctx<'_, Server>) {
        if !self.leads() {
            return ctx.reject(id, self.view.primary);
        }
        if self.config.reads_alone && Account::is_read(&op) {
            let mut balance = self.book.balances.get(&Account::key(&op)).copied().unwrap_or(0);
            tracing::debug!(view = self.view.number, balance, "reading without the backup");
            return ctx.reply(id, Account::apply(&mut balance, &op));
        }
        let ret = match self.book.answers.get(&id.op.client) {
            Some((seq, _)) if *seq > id.op.seq => return,
            Some((seq, ret)) if *seq == id.op.seq => ret.clone(),
            _ => Account::apply(self.book.balances.entry(Account::key(&op)).or_default(), &op),
        };
        self.book.answers.insert(id.op.client, (id.op.seq, ret.clone()));
        self.book.stamp.version += 1;
        self.waiting.push((id, self.book.stamp.version, ret));
        self.keep(ctx);
    }

    /// Puts the book onto this disk and onto that of the backup.
    fn keep(&mut self, ctx: &mut Ctx<'_, Server>) {
        let (me, stamp) = (self.me, self.book.stamp);
        ctx.compact(vec![Record::Life(self.life), Record::Book(self.book.clone())]);
        ctx.after_sync(|ctx| ctx.send(me, Msg::Kept(stamp)));
        self.copy(ctx);
    }

    fn copy(&self, ctx: &mut Ctx<'_, Server>) {
        self.view.backup.into_iter().for_each(|backup| ctx.send(backup, Msg::Copy(self.book.clone())));
    }

    pub fn on_message(&mut self, from: NodeId, msg: Msg, ctx: &mut Ctx<'_, Server>) {
        match msg {
            Msg::Current(view) if view.number > self.view.number => self.enter(view, ctx),
            Msg::Copy(book)
                if book.stamp >= self.book.stamp && book.stamp.view >= self.view.number && !self.leads() =>
            {
                let stamp = book.stamp;
                if stamp > self.book.stamp {
                    self.book = book;
                    ctx.compact(vec![Record::Life(self.life), Record::Book(self.book.clone())]);
                }
                ctx.after_sync(|ctx| ctx.send(from, Msg::Copied(stamp)));
            }
            Msg::Copied(stamp) => {
                self.copied = self.copied.max(stamp);
                self.answer(ctx);
            }
            Msg::Kept(stamp) => {
                self.kept = self.kept.max(stamp);
                self.answer(ctx);
            }
            _ => {}
        }
    }

    fn enter(&mut self, view: View, ctx: &mut Ctx<'_, Server>) {
        self.view = view;
        log::info!("entered view {}", view.number);
        if self.leads() {
            self.book.stamp = Stamp { view: view.number, life: self.life, ..self.book.stamp };
            self.waiting.clear(); // They will ask again.
            self.keep(ctx);
        }
    }

    fn answer(&mut self, ctx: &mut Ctx<'_, Server>) {
        let settled = if self.leads() { self.settled() } else { 0 };
        let (done, waiting) =
            std::mem::take(&mut self.waiting).into_iter().partition(|(_, version, _)| *version <= settled);
        self.waiting = waiting;
        let done: Vec<(RequestId, u64, Ret)> = done;
        done.into_iter().for_each(|(id, _, ret)| ctx.reply(id, ret));
    }

    pub fn on_tick(&mut self, ctx: &mut Ctx<'_, Server>) {
        ctx.set_timer(Tick, self.config.tick);
        let backup_has_it = self.view.backup.is_some() && self.copied.view == self.view.number;
        ctx.send(REGISTRY, Msg::Ping { filled: if backup_has_it { self.view.number } else { 0 } });
        if self.leads() && self.copied < self.book.stamp {
            self.copy(ctx);
        }
    }
}
