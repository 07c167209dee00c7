//! Serializes digests as 16 hexadecimal digits, because many programs read JSON numbers as floats.

use serde::de::Error;
use serde::{Deserialize, Deserializer, Serializer};

/// Writes a digest.
///
/// # Errors
/// If the serializer fails.
pub fn serialize<S: Serializer>(digest: &u64, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(&format_args!("{digest:016x}"))
}

/// Reads a digest.
///
/// # Errors
/// If the text is not 16 hexadecimal digits.
pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    let text = String::deserialize(deserializer)?;
    let digest = u64::from_str_radix(&text, 16).ok().filter(|digest| format!("{digest:016x}") == text);
    digest.ok_or_else(|| D::Error::custom("a digest has 16 hexadecimal digits"))
}
