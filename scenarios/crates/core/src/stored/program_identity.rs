//! The identity of a Compose scenario in hunt states and shards.

use shaketable_sim::param::{Args, Value};

use crate::runtime::keys::{CONTAINER, START_DATE, WAIT_FOR_WORKLOAD};

/// Returns the keys of `[program]` by which hunt states and shards identify a scenario. They must
/// not change with a rebuild of the programs, or with a new default.
pub(crate) fn identifying_keys(config: &Args) -> Args {
    let mut keys = Args::default();
    for (name, value) in config.iter().filter(|(name, _)| !["discovery", START_DATE, WAIT_FOR_WORKLOAD].contains(name))
    {
        keys.set(name, if name == "groups" { identifying_groups(value) } else { value.clone() });
        if name == "timer-slack" {
            // Stored identities have this former default here. A stated value replaces it.
            keys.set("libvoidstar", Value::Flag(false));
        }
    }
    keys
}

/// Omits the keys for Compose settings that were ignored when older identities were stored. The
/// identity of the tested system covers them.
fn identifying_groups(groups: &Value) -> Value {
    const OMITTED: &[&str] =
        &["container-name", "networks", "publish", "restart-after-outage", "process", "ipam", "hostname", CONTAINER];
    let Value::Table(groups) = groups else { return groups.clone() };
    let mut kept = Args::default();
    for (name, _) in groups.iter() {
        let mut group = Args::default();
        for (key, value) in groups.table(name).iter().filter(|(key, _)| !OMITTED.contains(key)) {
            group.set(key, value.clone());
        }
        kept.set(name, Value::Table(group));
    }
    Value::Table(kept)
}
