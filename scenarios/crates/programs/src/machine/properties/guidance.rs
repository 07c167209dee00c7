//! Turns the guidance records of the Antithesis SDKs into states for the guided search.

use serde_json::Value;
use shaketable_sim::base::digest::digest_of;
use shaketable_sim::check::CheckKind;
use shaketable_sim::result::properties::{PropertyEvent, PropertyKind, PropertyState};

/// The bits of a difference that are ignored. Its sign, its exponent and one more bit remain, so
/// the classes get finer as the operands approach each other.
const IGNORED_BITS: u32 = f64::MANTISSA_DIGITS - 2;

/// Returns the report for a record, if it is guidance with values.
pub(crate) fn read(record: &Value) -> Option<PropertyEvent> {
    let guidance = record.get("antithesis_guidance").filter(|guidance| guidance["hit"] == true)?;
    let data = &guidance["guidance_data"];
    let class = match guidance["guidance_type"].as_str()? {
        "numeric" => (data["left"].as_f64()? - data["right"].as_f64()?).to_bits() >> IGNORED_BITS,
        "boolean" => {
            let holding = data.as_object()?.iter().filter(|(_, value)| **value == true);
            holding.fold(0, |class, (name, _)| class ^ digest_of(name))
        }
        _ => return None,
    };
    let state = PropertyState::Guidance(class);
    Some(PropertyEvent::new(CheckKind::Assertion, guidance["id"].as_str()?, PropertyKind::Sometimes, "", state))
}
