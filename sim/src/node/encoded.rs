//! Values of types that can be written, but not hashed.

use std::hash::{Hash, Hasher};

use serde::{Deserialize, Serialize};

use crate::base::size::feed_json;

/// A value of somebody else's type, as content of messages and records: [`Data`](crate::spec::Data)
/// must be hashed, and most published types only implement `Serialize`.
///
/// ```
/// # use shaketable_sim::node::{Encoded, Message};
/// # #[derive(Clone, Debug, serde::Serialize)] struct Heartbeat { term: u64 }
/// /// `Heartbeat` comes from another crate, and does not implement `Hash`.
/// #[derive(Clone, Debug, Hash, serde::Serialize)]
/// enum Msg {
///     Heartbeat(Encoded<Heartbeat>),
/// }
///
/// impl Message for Msg {
///     fn kind(&self) -> &'static str {
///         match self {
///             Msg::Heartbeat(_) => "Heartbeat",
///         }
///     }
/// }
/// ```
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Encoded<T>(pub T);

impl<T: Serialize> Hash for Encoded<T> {
    /// Hashes the value as it is written in a trace.
    ///
    /// # Panics
    /// If it cannot be written as JSON.
    fn hash<H: Hasher>(&self, state: &mut H) {
        feed_json(&self.0, &mut |bytes| state.write(bytes))
            .expect("the content of a message or record can be written as JSON");
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::digest::digest_of;

    #[test]
    fn values_that_differ_have_other_hashes() {
        let of = |ticks: f64, name: &'static str| digest_of(&Encoded((ticks, name)));
        assert_eq!(of(1.5, "a"), of(1.5, "a"));
        assert_ne!(of(1.5, "a"), of(1.25, "a"));
        assert_ne!(of(1.5, "a"), of(1.5, "b"));
    }
}
