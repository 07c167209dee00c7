//! The tables of a protocol: its planted bugs, its milestones and its type of node.

/// Joins tables of one type, as `joined!(Property: OWN, RAFT)`: a protocol that rests on another
/// has the other's entries after its own.
#[macro_export]
macro_rules! joined {
    ($type:ty: $($part:expr),+ $(,)?) => {
        &{
            const PARTS: &[&[$type]] = &[$($part),+];
            $crate::shared::tables::join::<$type, { $crate::shared::tables::length(PARTS) }>(PARTS)
        }
    };
}

/// Returns the number of entries of all parts.
pub const fn length<T>(parts: &[&[T]]) -> usize {
    let (mut length, mut part) = (0, 0);
    while part < parts.len() {
        length += parts[part].len();
        part += 1;
    }
    length
}

/// Returns the entries of all parts, which are `N`.
pub const fn join<T: Copy, const N: usize>(parts: &[&[T]]) -> [T; N] {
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
#[macro_export]
macro_rules! milestones {
    ($($(#[$meta:meta])* $milestone:ident = $name:literal, $doc:literal;)*) => {
        /// All milestones of the protocol.
        #[allow(unreachable_pub, reason = "other crates build on some protocols")]
        pub const ALL: &[shaketable_sim::facts::Milestone] = &[$($milestone),*];

        $($(#[$meta])*
        pub(super) const $milestone: shaketable_sim::facts::Milestone =
            shaketable_sim::facts::Milestone { name: $name, doc: $doc };)*
    };
}

/// Declares the planted bugs of a protocol, whose nodes have this type.
#[macro_export]
macro_rules! bugs {
    ($node:ty; $($name:literal: $planted:expr, doc: $doc:literal, source: $source:literal, caught_by: $caught_by:literal;)*) => {
        /// How a bug is planted.
        pub type Planted = $crate::tamper::Planted<dyn Rules, $node>;

        /// All planted bugs of the protocol.
        pub static BUGS: &[shaketable_sim::protocol::Bug] =
            &[$(shaketable_sim::protocol::Bug { name: $name, doc: $doc, source: $source, caught_by: $caught_by }),*];

        /// Returns how the bug of this name is planted. None if there is no such bug.
        pub fn planted(name: &str) -> Option<Planted> {
            match name {
                $($name => Some($planted),)*
                _ => None,
            }
        }
    };
}

/// Declares the function `descriptor`, which describes a protocol with the public builder. Its
/// folder has `PARAMS`, `BUGS`, `planted` and `swarm`.
///
/// `config` reads the configuration of a node from the parameters and the plan; `misfits` are
/// errors in the parameters that it does not find. `kinds` and `guarantees` are calls of the
/// builder.
#[macro_export]
macro_rules! protocol {
    (name: $name:literal,
     doc: $doc:literal, tolerates: $tolerates:literal, notation: $notation:literal, milestones: $milestones:expr,
     nodes: $node:ty, config: |$args:ident, $plan:ident| $config:expr, misfits: $misfits:expr
     $(, kinds: [$($kind:ident($($argument:expr),*)),* $(,)?])?
     $(, guarantees: [$($guarantee:ident($($value:expr),*)),* $(,)?])? $(,)?) => {
        /// Returns the contradictions between values that are each valid by themselves.
        #[allow(unreachable_pub, reason = "other crates build on some protocols")]
        pub fn contradictions(
            $args: &shaketable_sim::param::Args,
            $plan: &shaketable_sim::plan::Plan,
        ) -> Vec<(&'static str, shaketable_sim::param::ParamError)> {
            let _ = $plan; // Few protocols look at it.
            let mut errors = $config.err().unwrap_or_default();
            errors.extend($misfits);
            errors
        }

        /// Returns the protocol, as scenarios see it.
        #[cold]
        pub fn descriptor() -> shaketable_sim::protocol::ProtocolType {
            let mut protocol = shaketable_sim::protocol::Protocol::<$crate::tamper::Tampered<$node>>::with_plan(
                $name,
                $doc,
                |$args, $plan| {
                    let _ = $plan;
                    $crate::tamper::Setup::right($config.expect("the loader has checked the parameters"))
                },
            )
            .built_in()
            .debug_fields()
            .params(PARAMS)
            .check(contradictions)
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
            let mut protocol = shaketable_sim::protocol::ProtocolType::from(protocol);
            // Protocols that share a node type may reach only some of its milestones.
            (protocol.milestones, protocol.lists_all_messages) = ($milestones, true);
            protocol
        }
    };
}

pub use {bugs, joined, milestones, protocol};
