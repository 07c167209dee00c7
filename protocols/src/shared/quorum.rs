//! The highest value that enough servers have reached: the arithmetic behind every acknowledgement.

/// Up to this number of servers, each value is compared with all, which needs no branch. Beyond it,
/// selecting is faster.
const FEW: usize = 8;

/// Returns the highest value that at least `enough` of these have reached. None if there are fewer
/// values.
pub fn reached(values: impl ExactSizeIterator<Item = u64>, enough: usize) -> Option<u64> {
    let count = values.len();
    let enough = enough.max(1);
    let place = count.checked_sub(enough)?;
    if count > FEW {
        return Some(*values.collect::<Vec<u64>>().select_nth_unstable(place).1);
    }
    let mut few = [0; FEW]; // The rest stays at 0, which raises nothing.
    few.iter_mut().zip(values).for_each(|(place, value)| *place = value);
    let reached = |bar: u64| few.iter().map(|&value| usize::from(value >= bar)).sum::<usize>() >= enough;
    Some(few.iter().fold(0, |highest, &bar| if reached(bar) { highest.max(bar) } else { highest }))
}

#[cfg(test)]
mod tests {
    use shaketable_sim::base::rng::Seed;

    use super::*;

    #[test]
    fn so_many_have_reached_it_and_fewer_anything_higher() {
        let mut rng = Seed(1).stream("values");
        for count in 0..3 * FEW {
            let values: Vec<u64> = (0..count).map(|_| rng.below(20)).collect();
            for enough in 1..=count + 1 {
                let slow = (0..20).rev().find(|bar| values.iter().filter(|value| *value >= bar).count() >= enough);
                assert_eq!(reached(values.iter().copied(), enough), slow, "{enough} of {values:?}");
            }
        }
    }
}
