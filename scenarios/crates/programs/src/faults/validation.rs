//! Checks that a fault of programs can take effect in its scenario.

use shaketable_core::runtime::keys::{MAELSTROM, PROGRAM};
use shaketable_sim::param::{Entry, ParamError, Raw, RawKind, suggest};

/// Checks a fault. `root` is its scenario, if that runs programs.
pub(crate) fn validate(fault: &Entry, root: Option<&Raw>) -> Result<(), ParamError> {
    let setting = |key| root?.get(PROGRAM)?.get(key);
    let error = |message: String| ParamError::new(fault.at.clone(), message);
    if fault.key == "preempt" {
        let error = error("the fault `preempt` applies only to programs".to_owned());
        return if root.is_some() { Ok(()) } else { Err(error.help("`pause` stalls any node")) };
    }
    if root.is_none() || setting("interface").and_then(text) == Some(MAELSTROM) {
        let error = error(format!("the fault `{}` applies only to programs that use sockets", fault.key));
        return Err(error.help("`crash` stops and restarts any node"));
    }
    let Some((raw, name)) = fault.value.get("command").and_then(|raw| Some((raw, text(raw)?))) else { return Ok(()) };
    let commands = setting("commands").filter(|table| table.get("each").is_none()).map_or(&[][..], Raw::entries);
    if commands.iter().any(|command| command.key == name) {
        return Ok(());
    }
    let help = match commands {
        [] => "name the command in `[program.commands]`, and write its name here".to_owned(),
        _ => suggest(name, commands.iter().map(|command| command.key.as_str())),
    };
    Err(raw.error(format!("unknown command `{name}`")).help(help))
}

fn text(raw: &Raw) -> Option<&str> {
    if let RawKind::Text(text) = &raw.kind { Some(text) } else { None }
}
