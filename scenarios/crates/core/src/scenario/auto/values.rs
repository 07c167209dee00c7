//! Samples the values of parameters.

use shaketable_sim::base::rng::Stream;
use shaketable_sim::base::time::{Ppm, Span};
use shaketable_sim::param::{Args, DefaultValue, Param, Shape, Value};
use shaketable_sim::plan::swarm::TunableParam;

use super::sample::{log_uniform, percent, scale};

/// Sets each key to one of its values.
pub(super) fn choose(args: &mut Args, choices: &[(&'static str, Vec<Value>)], rng: &mut Stream) {
    for (name, values) in choices {
        rng.pick(values).into_iter().for_each(|value| args.set(name, value.clone()));
    }
}

/// Samples a value at the end of a parameter's range. Minimal quorums and thresholds expose bugs
/// only together, and independent samples seldom choose them all.
pub(super) fn boundary(param: &Param, args: &Args, heals: bool, rng: &mut Stream) -> Option<Value> {
    match (param.shape, args.get(param.name)?) {
        (Shape::Count(low, high), _) => Some(Value::Count(low.saturating_add(u64::from(percent(rng, 35))).min(high))),
        (Shape::Odds, _) => Some(Value::Odds(Ppm::percent(50))),
        (Shape::Spans, &Value::Spans(low, high)) if !heals => Some(Value::Spans(low, low + scale(high - low, 20))),
        _ => None,
    }
}

/// Samples a value near a parameter's default. Flags are never sampled, because they usually
/// disable a safeguard.
pub(super) fn value(
    param: &Param,
    listed: Option<&TunableParam>,
    args: &Args,
    timeout: Span,
    heals: bool,
    rng: &mut Stream,
) -> Option<Value> {
    if let Some(listed) = listed
        && (!matches!(param.shape, Shape::Count(..)) || percent(rng, 70))
    {
        return DefaultValue::Value(*rng.pick(listed.values)?).value(&param.shape);
    }
    let factor = if heals { log_uniform(rng, 70, 200) } else { log_uniform(rng, 10, 400) };
    Some(match (param.shape, args.get(param.name)) {
        (Shape::Choice(words), _) => Value::Choice(rng.pick(words)?.0),
        (Shape::Count(low, high), Some(Value::Count(usual))) => {
            Value::Count(log_uniform(rng, low, usual.saturating_mul(2).max(4).min(high)))
        }
        (Shape::Count(low, high), _) => Value::Count(log_uniform(rng, low, high.min(15))),
        (Shape::Decimal(low, high), _) => Value::Decimal(rng.between(low, high.min(low.saturating_add(500)))),
        (Shape::Integers(low, high), _) => {
            let high = high.min(low.saturating_add(7));
            Value::Integers((0..rng.between(2, 5)).map(|_| log_uniform(rng, low, high)).collect())
        }
        (Shape::Odds, _) => Value::Odds(Ppm::percent(rng.between(1, 50) as u32)),
        (Shape::Span, Some(Value::Span(usual))) => Value::Span(scale(*usual, factor)),
        (Shape::Span, _) => Value::Span(scale(timeout, factor)),
        (Shape::Spans, Some(Value::Spans(low, high))) => {
            // A narrow range makes nodes act at the same time.
            let narrow = !heals && percent(rng, 50);
            let high = if narrow { *low + scale(*high - *low, 20) } else { *high };
            Value::Spans(scale(*low, factor), scale(high, factor))
        }
        (Shape::ChoiceOrTable(_, params), _) => {
            let mut table = Args::defaults(params);
            for inner in params.iter().filter(|inner| matches!(inner.default, DefaultValue::Required)) {
                table.set(inner.name, value(inner, None, &Args::default(), timeout, heals, rng)?);
            }
            Value::Table(table)
        }
        _ => return None,
    })
}
