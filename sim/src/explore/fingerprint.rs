//! Fingerprints: 128 bits that stand for a state.

use std::fmt::{self, Debug, Write};
use std::hash::Hasher;

use crate::base::digest::Digest;

/// The fingerprint of a value, stored in place of the value.
pub(super) type Fingerprint = u128;

/// Returns the fingerprint of a value's [`Debug`] text. Values with different texts have different
/// fingerprints.
pub(super) fn fingerprint_of(value: &impl Debug) -> Fingerprint {
    let mut fingerprinter = Fingerprinter::new();
    write!(fingerprinter, "{value:?}").expect("a fingerprint takes any text");
    fingerprinter.fingerprint()
}

/// Returns the fingerprint of several fingerprints, in order.
pub(super) fn fingerprint_of_all(fingerprints: impl IntoIterator<Item = Fingerprint>) -> Fingerprint {
    let mut fingerprinter = Fingerprinter::new();
    fingerprints.into_iter().for_each(|fingerprint| fingerprinter.add(fingerprint));
    fingerprinter.fingerprint()
}

/// Two digests with different initial values, so that a collision in one is none in the other.
struct Fingerprinter(Digest, Digest);

impl Fingerprinter {
    fn new() -> Fingerprinter {
        let mut other = Digest::new();
        other.fold(0x5bd1_e995_9d2c_5680);
        Fingerprinter(Digest::new(), other)
    }

    fn add(&mut self, fingerprint: Fingerprint) {
        for digest in [&mut self.0, &mut self.1] {
            digest.fold(fingerprint as u64);
            digest.fold((fingerprint >> 64) as u64);
        }
    }

    fn fingerprint(&self) -> Fingerprint {
        u128::from(self.0.value()) << 64 | u128::from(self.1.value())
    }
}

impl Write for Fingerprinter {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.0.write(text.as_bytes());
        self.1.write(text.as_bytes());
        Ok(())
    }
}
