use super::*;
use crate::export::{Limit, mermaid};
use crate::scale::scaled;

#[test]
fn a_long_run_is_cut_to_what_its_reader_takes_and_keeps_its_violation_sampled() {
    let mut violated = 0;
    let seeds = scaled(2, 6);
    for seed in 0..seeds as u64 {
        let recording = random::recording(seed, 1_500);
        let all: Vec<Place> = recording.placed().map(|(place, _)| place).collect();
        let telling = recording.telling();
        violated += usize::from(!telling.is_empty());
        let [diagram, log, graph] = [Limit::Mermaid, Limit::Shiviz, Limit::Graphviz].map(|limit| {
            let fit = limit.fit(&recording, &all);
            assert!(!limit.allows(&recording, &all) && fit.is_sorted());
            assert!(telling.iter().all(|place| fit.contains(place)), "{limit:?}, seed {seed}");
            assert_eq!(all.starts_with(&fit), telling.is_empty(), "{limit:?}, seed {seed}");
            assert_eq!(limit.fit(&recording, &all[..3]), all[..3]);
            fit
        });
        let length = mermaid(&recording, &diagram).encode_utf16().count();
        assert!((49_500..=50_000).contains(&length), "{length} characters");
        assert_eq!((log.len(), graph.len()), (1_000, 300));
    }
    assert!((1..seeds).contains(&violated), "{violated} runs with a violation");
}
