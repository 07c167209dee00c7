//! The tables of a protocol: its planted bugs, its milestones and its type of node.

/// Joins tables of one type, as `joined!(Property: OWN, RAFT)`: a protocol that rests on another
/// has the other's entries after its own.
macro_rules! joined {
    ($type:ty: $($part:expr),+ $(,)?) => {
        &{
            const PARTS: &[&[$type]] = &[$($part),+];
            $crate::shared::tables::join::<$type, { $crate::shared::tables::length(PARTS) }>(PARTS)
        }
    };
}

/// Returns the number of entries of all parts.
pub(crate) const fn length<T>(parts: &[&[T]]) -> usize {
    let (mut length, mut part) = (0, 0);
    while part < parts.len() {
        length += parts[part].len();
        part += 1;
    }
    length
}

/// Returns the entries of all parts, which are `N`.
pub(crate) const fn join<T: Copy, const N: usize>(parts: &[&[T]]) -> [T; N] {
    let mut all = [parts[0][0]; N];
    let (mut next, mut part) = (0, 0);
    while part < parts.len() {
        let mut place = 0;
        while place < parts[part].len() {
            all[next] = parts[part][place];
            (next, place) = (next + 1, place + 1);
        }
        part += 1;
    }
    all
}

/// Declares the milestones of a protocol, and `ALL` of them in this order.
macro_rules! milestones {
    ($($(#[$meta:meta])* $milestone:ident = $name:literal, $doc:literal;)*) => {
        /// All milestones of the protocol.
        pub(super) const ALL: &[shaketable_sim::node::Milestone] = &[$($milestone),*];

        $($(#[$meta])*
        pub(super) const $milestone: shaketable_sim::node::Milestone =
            shaketable_sim::node::Milestone { name: $name, doc: $doc };)*
    };
}

/// Declares the planted bugs of a protocol, whose nodes have this type.
macro_rules! bugs {
    ($node:ty; $($name:literal: $planted:expr, doc: $doc:literal, source: $source:literal, caught_by: $caught_by:literal;)*) => {
        /// How a bug is planted.
        pub type Planted = $crate::tamper::Planted<dyn Rules, $node>;

        /// All planted bugs of the protocol.
        pub static BUGS: &[$crate::Bug] =
            &[$($crate::Bug { name: $name, doc: $doc, source: $source, caught_by: $caught_by }),*];

        /// Returns how the bug of this name is planted. None if there is no such bug.
        pub fn planted(name: &str) -> Option<Planted> {
            match name {
                $($name => Some($planted),)*
                _ => None,
            }
        }
    };
}

/// Describes a protocol with the public builder, and declares its constant for the catalogue. Its
/// folder has `PARAMS`, `PROPERTIES`, `BUGS`, `planted` and `swarm`.
///
/// `config` reads the configuration of a node from the parameters and the plan; `misfits` are
/// errors in the parameters that it does not find. `kinds` and `guarantees` are calls of the
/// builder.
macro_rules! protocol {
    ($(#[$meta:meta])* $protocol:ident = $name:literal,
     doc: $doc:literal, tolerates: $tolerates:literal, notation: $notation:literal, milestones: $milestones:expr,
     nodes: $node:ty, config: |$args:ident, $plan:ident| $config:expr, misfits: $misfits:expr
     $(, kinds: [$($kind:ident($($argument:expr),*)),* $(,)?])?
     $(, guarantees: [$($guarantee:ident($($value:expr),*)),* $(,)?])? $(,)?) => {
        $(#[$meta])*
        pub const $protocol: $crate::Protocol = $crate::Protocol {
            name: $name,
            doc: $doc,
            tolerates: $tolerates,
            notation: $notation,
            bears: swarm::fault_model,
            params: PARAMS,
            dials: swarm::DIALS,
            messages: swarm::MESSAGES,
            properties: PROPERTIES,
            milestones: $milestones,
            bugs: BUGS,
            check: |$args, $plan| {
                let _ = $plan; // Few protocols look at it.
                let mut errors = $config.err().unwrap_or_default();
                errors.extend($misfits);
                errors
            },
            run: |plan, args, bug, seed, trace| {
                builder().recipe().run_with(&$crate::run::inputs(plan, args, BUGS, bug, seed), trace)
            },
            fork: |plan, args, bug, seed, events, then| {
                builder().recipe().fork_with(&$crate::run::inputs(plan, args, BUGS, bug, seed), events, then)
            },
        };

        /// Returns the protocol's descriptor.
        pub(crate) fn descriptor() -> shaketable_sim::protocol::ProtocolType {
            // Protocols that share a node type may reach only some of its milestones.
            let mut protocol = shaketable_sim::protocol::ProtocolType::from(builder()).milestones($milestones);
            protocol.lists_all_messages = true;
            protocol
        }

        #[cold]
        fn builder() -> shaketable_sim::protocol::Protocol<$crate::tamper::Tampered<$node>> {
            let mut protocol = shaketable_sim::protocol::Protocol::<$crate::tamper::Tampered<$node>>::with_plan(
                $name,
                $doc,
                |$args, $plan| {
                    let _ = $plan;
                    $crate::tamper::Setup::right($config.expect("the loader has checked the parameters"))
                },
            )
            .built_in()
            .params(PARAMS)
            .check($protocol.check)
            .tunable(swarm::DIALS)
            .messages(swarm::MESSAGES)
            .fault_model_by($tolerates, swarm::fault_model)
            .notation($notation)
            $($(.$kind($($argument),*))*)?
            $($(.$guarantee($($value),*))*)?;
            for bug in BUGS {
                protocol = protocol
                    .bug(bug.name, bug.doc, bug.caught_by, |setup| {
                        *setup = $crate::tamper::Setup::planted(setup.inner.clone(), planted(bug.name), Config::with_rules);
                    })
                    .bug_source(bug.source);
            }
            protocol
        }
    };
}

pub(crate) use {bugs, joined, milestones, protocol};
