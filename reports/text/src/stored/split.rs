//! Where two runs diverge, in shards and hunt states.

use serde::Deserialize;

use crate::results::nondeterminism::{Split, SplitPoint};

/// Every form of a [`Split`]. In the older two, each cause follows the second trace line after a
/// newline, and a hidden split with causes is an event without trace lines.
#[derive(Deserialize)]
#[serde(untagged, expecting = "the point at which two runs diverge")]
pub(crate) enum StoredSplit {
    Current { point: SplitPoint, causes: Vec<String> },
    Shard(SplitPoint),
    Hunt(HuntSplit),
}

#[derive(Deserialize)]
pub(crate) enum HuntSplit {
    Event(u64, Option<String>, Option<String>),
    Hidden(u64),
}

impl From<StoredSplit> for Split {
    fn from(stored: StoredSplit) -> Split {
        let point = match stored {
            StoredSplit::Current { point, causes } => return Split { point, causes },
            StoredSplit::Shard(point) => point,
            StoredSplit::Hunt(HuntSplit::Event(event, first, second)) => SplitPoint::Event { event, first, second },
            StoredSplit::Hunt(HuntSplit::Hidden(lines)) => SplitPoint::Hidden { lines },
        };
        let SplitPoint::Event { event, first, second: Some(second) } = &point else { return point.into() };
        let Some((second, causes)) = second.split_once('\n') else { return point.into() };
        let point = match (first.clone(), (!second.is_empty()).then(|| second.to_owned())) {
            (None, None) => SplitPoint::Hidden { lines: *event },
            (first, second) => SplitPoint::Event { event: *event, first, second },
        };
        Split { point, causes: causes.lines().map(str::to_owned).collect() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_form_keeps_its_point_and_its_causes() {
        let event = |second: Option<&str>| SplitPoint::Event {
            event: 3,
            first: Some("{}".to_owned()),
            second: second.map(str::to_owned),
        };
        let hidden = || SplitPoint::Hidden { lines: 9 };
        for (text, point, causes) in [
            (r#"{"event":{"event":3,"first":"{}","second":"[]"}}"#, event(Some("[]")), &[][..]),
            (r#"{"event":{"event":3,"first":"{}","second":"[]\none\ntwo"}}"#, event(Some("[]")), &["one", "two"]),
            (r#"{"event":{"event":9,"first":null,"second":"\none"}}"#, hidden(), &["one"]),
            (r#"{"hidden":{"lines":9}}"#, hidden(), &[]),
            (r#"{"Event":[3,"{}","\none"]}"#, event(None), &["one"]),
            (r#"{"Hidden":9}"#, hidden(), &[]),
        ] {
            let split: Split = serde_json::from_str(text).unwrap();
            assert!(split.point == point && split.causes == causes, "{text} gives {split:?}");
            assert_eq!(serde_json::from_str::<Split>(&serde_json::to_string(&split).unwrap()).unwrap(), split);
        }
    }
}
