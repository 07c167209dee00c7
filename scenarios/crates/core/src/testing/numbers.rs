//! Generates the numbers of round-trip tests, as JSON tokens. Other crates include this file.

use shaketable_sim::base::rng::Seed;

/// Returns integers of 64 bits, and doubles in their shortest form.
pub(crate) fn machine_numbers(count: u64) -> Vec<String> {
    let mut rng = Seed(0).stream("machine numbers");
    let token = |index: u64| {
        let bits = rng.next();
        match index % 5 {
            0 => (bits >> rng.below(64)).to_string(),
            1 => (bits.cast_signed() >> rng.below(64)).to_string(),
            2 => format!("{:?}", index as f64 * 1.1),
            3 => format!("{:?}", bits as f64 / u64::MAX as f64),
            // Without the lowest bit of its exponent, a double is finite.
            _ => format!("{:?}", f64::from_bits(bits & !(1 << 52))),
        }
    };
    (0..count).map(token).collect()
}

/// Adds as many integers and decimals that have more digits than a double.
pub(crate) fn all_numbers(count: u64) -> Vec<String> {
    let mut rng = Seed(0).stream("long numbers");
    let token = |index: u64| {
        let (sign, point) = (["", "-"][index as usize % 2], ["", "."][index as usize / 2 % 2]);
        format!("{sign}{}{point}{:017}1", 1 + rng.below(1 << 60), rng.below(1 << 56))
    };
    machine_numbers(count).into_iter().chain((0..count).map(token)).collect()
}
