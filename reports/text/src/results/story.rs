//! The lead of a violation's story: the decisive facts, which summaries and pages show first.
//!
//! A story begins with a one-line summary. If it has a lead, that follows, and an empty line
//! separates it from the details, such as logs.

/// An empty line after more lines than this belongs to the details.
const MAX_LINES: usize = 12;

/// Returns the lines of the lead.
pub(crate) fn lead(story: &[String]) -> &[String] {
    let rest = story.get(1..).unwrap_or_default();
    let length = rest.iter().take(MAX_LINES + 1).position(String::is_empty);
    &rest[..length.unwrap_or(0)]
}

/// Returns the summary and the lead.
pub fn beginning(story: &[String]) -> &[String] {
    story.get(..1 + lead(story).len()).unwrap_or_default()
}

/// Returns the lines that belong into the block of a finding, and the details that do not. A short
/// story without a lead has no details.
pub(crate) fn split(story: &[String]) -> (&[String], &[String]) {
    match lead(story).len() {
        0 if story.len() <= 1 + MAX_LINES => (story, &[]),
        0 => story.split_at(1),
        lines => (&story[..=lines], &story[lines + 2..]),
    }
}

/// Appends lines to the lead.
pub fn extend_lead(story: &mut Vec<String>, mut lines: Vec<String>) {
    if story.is_empty() || lines.is_empty() {
        return;
    }
    let end = 1 + lead(story).len();
    if story.get(end).is_none_or(|line| !line.is_empty()) {
        lines.push(String::new());
    }
    story.splice(end..end, lines);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lead_grows_between_the_summary_and_the_details() {
        let mut story = vec!["it hangs".to_owned(), "its log:".to_owned()];
        assert!(lead(&story).is_empty());
        extend_lead(&mut story, vec!["in read".to_owned()]);
        extend_lead(&mut story, vec!["after a clock step".to_owned()]);
        assert_eq!(story, ["it hangs", "in read", "after a clock step", "", "its log:"]);
        assert_eq!(lead(&story), ["in read", "after a clock step"]);
        assert_eq!(split(&story), (&story[..3], &story[4..]));
    }
}
