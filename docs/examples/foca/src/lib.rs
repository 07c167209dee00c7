//! `foca`, and all that Shaketable needs to know of it.

use std::num::NonZeroU32;

use foca::Config;
use shaketable::{Duty, Program, Protocol, Tasks};

mod node;
mod packet;
mod promises;
mod service;

use node::Member;
use service::Question;

/// A mistake in the use of `foca`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Mistake {
    None,
    /// A node announces itself only until it has joined.
    AnnouncesOnce,
}

/// Returns what `foca` recommends for a local network.
fn config(nodes: usize) -> Config {
    Config::new_lan(NonZeroU32::new(nodes as u32).expect("a cluster has nodes"))
}

/// Every command of Shaketable, for this crate.
pub fn program() -> Program {
    let foca = Protocol::<Tasks<Member>>::new("foca", "members of a cluster, by foca 2.0", |_| Mistake::None)
        .kind("member", "all nodes", 2.., Duty::CatchUp)
        .workload("joined", "whether nodes have joined the cluster", &[], |_, _, _, _| Question::Joined)
        .bug("announces-once", "announces itself only until it has joined", "liveness/service", |mistake| {
            *mistake = Mistake::AnnouncesOnce
        });
    Program::new().protocol(foca)
}
