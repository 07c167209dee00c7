//! Shortens values and sentences by their structure.

/// Shortens a text to `longest` characters. It omits whole fields within brackets, or else whole
/// words, and closes the open brackets: `accepted(slot 36, …)`.
pub(crate) fn cut(text: &str, longest: usize) -> String {
    if text.chars().count() <= longest {
        return text.to_owned();
    }
    let (mut closers, mut previous) = (String::new(), ' ');
    // The last position that fits after a field, after a word, and anywhere.
    let mut candidates = [None, None, None];
    for (kept, (at, letter)) in (1..longest).zip(text.char_indices()) {
        let opened = "([{".find(letter).map(|index| [')', ']', '}'][index]);
        match opened {
            Some(closer) => closers.insert(0, closer),
            None if closers.starts_with(letter) => drop(closers.remove(0)),
            None => {}
        }
        let rank = match letter {
            // An early boundary before one long word would leave nothing to read.
            _ if kept < longest / 4 => 2,
            ' ' if closers.is_empty() || matches!(previous, ',' | ';') => 0,
            _ if letter == ' ' || opened.is_some() => 1,
            _ => 2,
        };
        if kept + closers.len() < longest {
            candidates[rank] = Some((at + letter.len_utf8(), closers.clone()));
        }
        previous = letter;
    }
    let (end, closers) = candidates.into_iter().flatten().next().unwrap_or_default();
    format!("{}…{closers}", &text[..end])
}

#[cfg(test)]
mod tests {
    use super::cut;

    #[test]
    fn fields_and_words_are_omitted_whole() {
        let record = "accepted(slot 36, vote(ballot 2.n1, value(id c1#7, [k1, 5])))";
        assert_eq!(cut(record, 30), "accepted(slot 36, …)");
        assert_eq!(cut(record, 45), "accepted(slot 36, vote(ballot 2.n1, …))");
        assert_eq!(cut("n1 becomes leader", 14), "n1 becomes …");
        assert_eq!(cut("ääääää", 4), "äää…");
        for longest in 1..70 {
            let short = cut(record, longest);
            assert!(short.chars().count() <= longest, "{short}");
            assert_eq!(short.matches(['(', '[']).count(), short.matches([')', ']']).count(), "{short}");
        }
    }
}
