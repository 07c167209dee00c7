//! The keys of `[program]` for nodes that form a consensus group.

use shaketable_sim::param::{Param, Shape};

use super::params::{optional, required};

pub(crate) const CONSENSUS: Param = optional(
    "consensus",
    Shape::Flag,
    "whether the nodes form one consensus group; by default, they do if their log patterns capture epochs or indexes",
);

pub(crate) const MEMBERSHIP: Param = optional(
    "membership",
    Shape::Table(COMMANDS),
    "the commands with which the fault `reconfigure` changes the members",
);

static COMMANDS: &[Param] = &[
    required(
        "add",
        Shape::Text,
        "the command that adds the node {member}; it runs on a member, and must exit with 0 only once {member} \
         votes",
    ),
    required(
        "remove",
        Shape::Text,
        "the command that removes the node {member}, whose machine is powered off once the command exits with 0",
    ),
    optional(
        "join",
        Shape::Text,
        "the command that starts a re-added node on an empty disk; without this key, the node restarts with its \
         data",
    ),
];
