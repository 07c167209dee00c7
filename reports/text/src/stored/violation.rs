//! A violation in a trace or a shard, whose subject was once a line of its story.

use serde_json::{Value, json};
use shaketable_sim::facts::view::Subject;

/// Moves the line with the subject from the `story` of a violation to its key `subject`.
pub fn upgrade_violation(violation: &mut Value) {
    let Some(story) = violation.get_mut("story").and_then(Value::as_array_mut) else { return };
    let found = story.iter().enumerate().find_map(|(index, line)| Some((index, subject(line.as_str()?)?)));
    if let Some((index, subject)) = found {
        story.remove(index);
        violation["subject"] = json!(subject);
    }
}

fn subject(line: &str) -> Option<Subject> {
    Some(match line.strip_prefix("subject: ")?.split_once(' ')? {
        ("key", key) => Subject::Key(key.to_owned()),
        ("node", name) => Subject::Node(name.to_owned()),
        ("index", index) => Subject::Index(index.parse().ok()?),
        ("slot", slot) => Subject::Slot(slot.parse().ok()?),
        ("votes", rest) => Subject::Votes(rest.strip_prefix("in election ")?.parse().ok()?),
        ("promises", rest) => Subject::Promises(rest.strip_prefix("for round ")?.parse().ok()?),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_subject_leaves_the_story_and_no_other_line_does() {
        for (line, subject) in [
            ("subject: index 1", json!({ "index": 1 })),
            ("subject: slot 2", json!({ "slot": 2 })),
            ("subject: key slot 7", json!({ "key": "slot 7" })),
            ("subject: promises for round 4", json!({ "promises": 4 })),
            ("subject: node n3", json!({ "node": "n3" })),
        ] {
            let mut violation = json!({ "story": ["subject: a letter 3", line] });
            upgrade_violation(&mut violation);
            assert_eq!(violation, json!({ "story": ["subject: a letter 3"], "subject": subject }));
        }
    }
}
