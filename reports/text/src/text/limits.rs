//! The values of a number that meet the bounds, in a sentence.

use super::mark::Mark;
use super::report_block::{Block, Next};
use super::{Style, visible};
use crate::results::curves::{Answer, Curve, reliable};

/// Returns the settings that distinguish a curve from the others. It is empty for a single one.
pub(crate) fn name(curve: &Curve<'_>, all: &[Curve<'_>]) -> String {
    let scenario = all.iter().any(|other| other.scenario() != curve.scenario()).then(|| curve.scenario().to_owned());
    let own = curve.others().filter(|setting| all.iter().any(|other| other.others().all(|it| it != *setting)));
    visible(&Vec::from_iter(scenario.into_iter().chain(own.map(|(key, value)| format!("{key}={value}")))).join(" "))
}

/// Returns a sentence for each curve that has bounds.
pub fn sentences(all: &[Curve<'_>]) -> Vec<String> {
    let one = |curve: &Curve<'_>| {
        let values = Vec::from_iter(curve.points.iter().map(|point| point.text));
        let text = visible(&sentence(curve.key, &values, &curve.answers()));
        if all.len() == 1 { text } else { format!("{}: {text}", name(curve, all)) }
    };
    all.iter().filter(|curve| curve.has_bounds()).map(one).collect()
}

/// Returns the block with those sentences, and the command that shows the first miss.
pub(super) fn block(all: &[Curve<'_>], style: Style) -> Option<Block> {
    let first = all.iter().find(|curve| curve.has_bounds())?;
    let bounds = Vec::from_iter(first.points[0].configuration.bounds.iter().map(ToString::to_string));
    let mut block = Block::finding(Mark::Limit, &visible(&bounds.join(", ")), style);
    block.support(&sentences(all), "limit");
    let mut misses = all.iter().filter(|curve| curve.has_bounds()).filter_map(Curve::nearest_miss);
    if let Some(found) = misses.find_map(|tested| tested.violations.first()) {
        block.next(Next { purpose: "see a miss", command: found.example.reproduce.clone() });
    }
    Some(block)
}

fn sentence(key: &str, values: &[&str], answers: &[Answer]) -> String {
    let list = |indexes: &[usize]| Vec::from_iter(indexes.iter().map(|&index| values[index])).join(", ");
    let with = |answer| Vec::from_iter((0..values.len()).filter(|&index| answers[index] == answer));
    let Some(met) = reliable(answers) else {
        return match with(Answer::Undecided) {
            open if open.is_empty() => format!("no value of `{key}` meets the bounds"),
            open => format!("no value of `{key}` is known to meet the bounds; undecided: {}", list(&open)),
        };
    };
    let (lowest, highest) = (values[met.start], values[met.end - 1]);
    let (below, above) = (met.start.checked_sub(1), Some(met.end).filter(|end| *end < values.len()));
    let mut text = match (below, above) {
        (None, None) => format!("all values of `{key}` meet the bounds, up to the highest tried, {highest}"),
        (None, Some(_)) => format!("the highest `{key}` that meets the bounds is {highest}"),
        (Some(_), None) => {
            format!("the lowest `{key}` that meets the bounds is {lowest}, and the highest tried is {highest}")
        }
        (Some(_), Some(_)) => {
            format!("the lowest `{key}` that meets the bounds is {lowest}, and the highest is {highest}")
        }
    };
    for next in below.into_iter().chain(above) {
        let state = if answers[next] == Answer::Missed { "misses them" } else { "is undecided" };
        text += &format!("; {} {state}", values[next]);
    }
    let beyond = Vec::from_iter(with(Answer::Met).into_iter().filter(|index| !met.contains(index)));
    if !beyond.is_empty() {
        text += &format!("; beyond that, they hold again at {}, so confirm the limit with more seeds", list(&beyond));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_is_only_what_all_values_up_to_it_support() {
        let highest = "the highest `rate` that meets the bounds is";
        let lowest = "the lowest `rate` that meets the bounds is";
        let again = "beyond that, they hold again at";
        for (signs, expected) in [
            ("++--", format!("{highest} 2; 3 misses them")),
            ("+?--", format!("{highest} 1; 2 is undecided")),
            ("+-++", format!("{highest} 1; 2 misses them; {again} 3, 4, so confirm the limit with more seeds")),
            ("--++", format!("{lowest} 3, and the highest tried is 4; 2 misses them")),
            ("-++?", format!("{lowest} 2, and the highest is 3; 1 misses them; 4 is undecided")),
            ("++++", "all values of `rate` meet the bounds, up to the highest tried, 4".to_owned()),
            ("----", "no value of `rate` meets the bounds".to_owned()),
            ("?---", "no value of `rate` is known to meet the bounds; undecided: 1".to_owned()),
        ] {
            let answer = |sign| [Answer::Met, Answer::Missed, Answer::Undecided]["+-?".find(sign).unwrap()];
            assert_eq!(sentence("rate", &["1", "2", "3", "4"], &Vec::from_iter(signs.chars().map(answer))), expected);
        }
    }
}
