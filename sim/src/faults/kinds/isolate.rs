//! Isolation of single nodes: the most common of all partitions that break systems (Alquraan et
//! al., OSDI 2018: 88 %).
//!
//! ```toml
//! [[fault]]
//! isolate = { node = "leader", every = ["300ms", "2s"], for = ["300ms", "1s"] }
//! ```

use crate::base::id::{ClientId, Endpoint, NodeId};
use crate::faults::settle::{ends, links, settle_node, switch, whom};
use crate::faults::{Action, FaultType, LinkRule, MessageFilter};
use crate::param::{DefaultValue, Literal, Param, Shape};

pub(super) const ISOLATE: FaultType = FaultType {
    name: "isolate",
    doc: "isolates nodes from all other nodes; clients can still reach them unless `clients` is true",
    params: &[
        whom("node", "the target nodes"),
        Param {
            name: "direction",
            shape: Shape::Choice(&[
                ("both", "drop incoming and outgoing messages"),
                ("in", "drop incoming messages"),
                ("out", "drop outgoing messages"),
            ]),
            default: DefaultValue::Value(Literal::Text("both")),
            doc: "the direction in which messages are dropped",
        },
        switch("clients", "also isolate the nodes from clients"),
    ],
    instantaneous: false,
    resolve: settle_node,
    action: |args, view| {
        let isolated = ends(args, "node");
        let mut others: Vec<Endpoint> = NodeId::all(view.nodes.len()).map(Endpoint::Node).collect();
        if args.flag("clients") {
            others.extend((0..view.clients).map(|index| Endpoint::Client(ClientId::at(index))));
        }
        let links = match args.choice("direction") {
            "in" => links(&others, &isolated, false),
            "out" => links(&isolated, &others, false),
            _ => links(&isolated, &others, true),
        };
        Action::Links { rule: LinkRule::Cut, about: MessageFilter::default(), links }
    },
};
