//! Adds a harmless fault of each type to the directed scenario of each planted bug.

use shaketable_sim::faults::{FAULTS, FaultType};
use shaketable_sim::param::{DefaultValue, Param, Shape};
use shaketable_sim::protocol::ProtocolType;

use crate::common::ROOT;

/// Returns the file name and text of each variant. Each still expects its bug to be caught.
pub(crate) fn variants() -> Vec<(String, String)> {
    let mut variants = Vec::new();
    for protocol in shaketable_all_protocols::all() {
        for bug in &protocol.bugs {
            let name = format!("{}-{}", protocol.name, bug.name);
            let path = format!("{ROOT}/scenarios/negative/directed/{name}.toml");
            let text = std::fs::read_to_string(path).expect("each bug has a directed scenario");
            for kind in FAULTS {
                let Some(faults) = harmless(kind, &protocol, &text) else { continue };
                let faults: String = faults.iter().map(|fault| format!("\n[[fault]]\n{fault}\n")).collect();
                variants.push((format!("{name}+{}.toml", kind.name), format!("{text}{faults}")));
            }
        }
    }
    variants
}

/// Returns the weakest value of a parameter that sets the strength of a fault.
fn weakest(param: &Param) -> Option<&'static str> {
    match (param.shape, param.name) {
        (_, "keep" | "place" | "epoch" | "nth") => None,
        (Shape::Odds, _) => Some("\"1ppm\""),
        (Shape::Span | Shape::Delay, _) => Some("\"1ns\""),
        (Shape::Shifts, _) => Some("[\"-1ns\", \"+1ns\"]"),
        (Shape::Count(..) | Shape::Bandwidth(..), _) => Some("1_000_000_000_000"),
        _ => None,
    }
}

/// Returns the lines of a harmless fault of this type. `None` for a wipe in a cluster without
/// stateless nodes, where no wipe is harmless; `unrelated_faults.rs` adds a node for that.
fn harmless(kind: &FaultType, protocol: &ProtocolType, scenario: &str) -> Option<Vec<String>> {
    let mut keys: Vec<String> = Vec::new();
    let mut nodes = "all";
    if kind.name == "wipe" {
        nodes = protocol.target_names().find(|name| *name == "agent")?;
    }
    for param in kind.params {
        match (weakest(param), param.default) {
            (Some(value), _) => keys.push(format!("{} = {value}", param.name)),
            (None, DefaultValue::Required) => keys.push(format!("{} = \"{nodes}\"", param.name)),
            (None, _) if param.name == "max-down" => keys.push("max-down = \"any\"".to_owned()),
            (None, _) => {}
        }
    }
    let fault = |when: &str| format!("{} = {{ {}, {when} }}", kind.name, keys.join(", ")).replace("{ , ", "{ ");
    let restarts = ["crash", "wipe", "fail-sync", "full-disk", "upgrade"]
        .iter()
        .any(|kind| scenario.contains(&format!("\n{kind} ")));
    let has_strength = kind.params.iter().any(|param| weakest(param).is_some());
    let damages_disk = matches!(kind.name, "rot" | "misdirected-write" | "ignore-sync");
    Some(match (has_strength || (damages_disk && !restarts), kind.instantaneous) {
        // A negligible fault lasts throughout, as does disk damage that no restart ever reads.
        (true, true) => vec![fault("every = \"150ms\"")],
        (true, false) => vec![fault("at = \"0s\", permanent = true")],
        // So does a fault on messages that no node sends.
        (false, false) if kind.params.iter().any(|param| param.name == "epoch") => {
            vec![fault("epoch = 1_000_000, at = \"0s\", permanent = true")]
        }
        // Any other fault is over before the nodes boot.
        (false, instantaneous) => {
            let down = "crash = { node = \"all\", max-down = \"any\", at = \"0s\", for = \"2ns\" }";
            vec![down.to_owned(), fault(if instantaneous { "at = \"0s\"" } else { "at = \"0s\", for = \"1ns\"" })]
        }
    })
}
