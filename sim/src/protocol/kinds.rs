//! Node kinds: consecutive ranges of nodes with the same job, such as servers and agents.

use super::Misfits;
use crate::base::id::NodeId;
use crate::node::groups::{Duty, GroupRules, NodeGroup};
use crate::param::{Args, ParamError};

/// A declared node kind.
#[derive(Clone, Copy)]
pub(super) struct Kind {
    pub(super) name: &'static str,
    pub(super) size: Size,
    pub(super) duty: Duty,
    pub(super) rules: GroupRules,
}

#[derive(Clone, Copy)]
pub(super) enum Size {
    /// Both bounds are inclusive.
    Between(usize, usize),
    FromParams(fn(&Args) -> usize),
}

impl Kind {
    fn bounds(&self, args: &Args) -> (usize, usize) {
        match self.size {
            Size::Between(min, max) => (min, max),
            Size::FromParams(count) => (count(args), count(args)),
        }
    }
}

fn cluster_bounds(kinds: &[Kind], args: &Args) -> (usize, usize) {
    let bounds = kinds.iter().map(|kind| kind.bounds(args));
    bounds.fold((0, 0), |sum, (min, max)| (sum.0.saturating_add(min), sum.1.saturating_add(max)))
}

/// Assigns nodes to kinds, in order. Each kind gets its minimum, and the remaining nodes go to the
/// first kinds that have room.
pub(super) fn assign(kinds: &[Kind], args: &Args, nodes: usize) -> Vec<NodeGroup> {
    let mut spare = nodes.saturating_sub(cluster_bounds(kinds, args).0);
    let mut ids = NodeId::all(nodes);
    let group = |kind: &Kind| {
        let (min, max) = kind.bounds(args);
        let extra = spare.min(max - min);
        spare -= extra;
        NodeGroup {
            name: kind.name,
            duty: kind.duty,
            rules: kind.rules,
            members: ids.by_ref().take(min + extra).collect(),
        }
    };
    kinds.iter().map(group).collect()
}

/// Extends a protocol's parameter check with a check of the cluster size. The size is checked
/// first, unless it depends on the parameters.
pub(super) fn with_size_check(kinds: Vec<Kind>, check: Box<Misfits>) -> Box<Misfits> {
    let needs_params = kinds.iter().any(|kind| matches!(kind.size, Size::FromParams(_)));
    let size: Box<Misfits> = Box::new(move |args, plan| size_errors(&kinds, args, plan.nodes));
    let (first, second) = if needs_params { (check, size) } else { (size, check) };
    Box::new(move |args, plan| {
        let errors = first(args, plan);
        if errors.is_empty() { second(args, plan) } else { errors }
    })
}

fn size_errors(kinds: &[Kind], args: &Args, nodes: usize) -> Vec<(&'static str, ParamError)> {
    let (min, max) = cluster_bounds(kinds, args);
    if kinds.is_empty() || (min..=max).contains(&nodes) {
        return Vec::new();
    }
    let range = |(min, max): (usize, usize)| match max {
        usize::MAX => format!("at least {min}"),
        _ if max == min => format!("{min}"),
        _ => format!("{min} to {max}"),
    };
    let parts: Vec<String> =
        kinds.iter().map(|kind| format!("`{}`: {}", kind.name, range(kind.bounds(args)))).collect();
    let error = ParamError::new(0..0, format!("the protocol's node kinds cannot form a cluster of size {nodes}"));
    vec![("nodes", error.help(format!("write {}: {}", range((min, max)), parts.join(", "))))]
}
