//! Reads `model` and `level` in `[program.test]`.

use shaketable_histories::models;
use shaketable_sim::param::{ParamError, Raw, suggest};

use super::{setting, text};
use crate::spec::model_check::ModelCheck;

/// Returns the check of the recorded history, if `[program]` has one.
pub(super) fn read(program: &Raw) -> Result<Option<ModelCheck>, ParamError> {
    let value = |key| setting(program, "test")?.get(key).and_then(|raw| Some((raw, text(Some(raw))?)));
    let Some((place, name)) = value("model") else {
        return value("level").map_or(Ok(None), |(place, _)| Err(place.error("`level` needs a `model`")));
    };
    let model = models::named(name).map_err(|help| place.error(format!("unknown model `{name}`")).help(help))?;
    let levels = || model.levels.iter().copied();
    let level = value("level").map(|(place, level)| {
        let unknown = || place.error(format!("the model `{name}` has no level `{level}`"));
        levels().find(|known| *known == level).ok_or_else(|| unknown().help(suggest(level, levels())))
    });
    Ok(Some(ModelCheck { model, level: level.transpose()? }))
}
