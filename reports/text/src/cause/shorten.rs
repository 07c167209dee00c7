//! Shortens values and sentences by their structure.

/// Shortens a text to `longest` characters. It omits whole fields within brackets, or else whole
/// words, and closes the open brackets: `accepted(slot 36, …)`. If further items or sentences
/// follow those brackets, another ellipsis stands for them.
pub fn cut(text: &str, longest: usize) -> String {
    if text.len() <= longest || text.chars().count() <= longest {
        return text.to_owned();
    }
    let parts = |longest| {
        let (end, closers) = boundary(text, longest);
        let mut depth = closers.len();
        let mut is_open = |letter: char| {
            let was_open = depth > 0;
            depth = (depth + usize::from("([{".contains(letter))).saturating_sub(usize::from(")]}".contains(letter)));
            was_open
        };
        let rest = String::from_iter(text[end..].chars().skip_while(|letter| is_open(*letter)));
        let continues = !closers.is_empty() && [";", ". ", " and "].iter().any(|next| rest.starts_with(next));
        (format!("{}…{closers}", &text[..end]), continues)
    };
    match parts(longest) {
        (_, true) => match parts(longest.saturating_sub(2)) {
            (short, true) => short + " …",
            (short, false) => short,
        },
        (short, false) => short,
    }
}

/// Returns the end of what is kept, and the brackets that are open there.
fn boundary(text: &str, longest: usize) -> (usize, String) {
    let (mut closers, mut previous) = (Vec::new(), ' ');
    // The last position that fits after a field, after a word, and anywhere.
    let mut candidates = [None, None, None];
    for (kept, (at, letter)) in (1..longest).zip(text.char_indices()) {
        let opens = follow_brackets(&mut closers, letter);
        let rank = match letter {
            // An early boundary before one long word would leave nothing to read.
            _ if kept < longest / 4 => 2,
            ' ' if closers.is_empty() || matches!(previous, ',' | ';') => 0,
            _ if letter == ' ' || opens => 1,
            _ => 2,
        };
        if kept + closers.len() < longest {
            candidates[rank] = Some(at + letter.len_utf8());
        }
        previous = letter;
    }
    let end = candidates.into_iter().flatten().next().unwrap_or_default();
    closers.clear();
    for letter in text[..end].chars() {
        follow_brackets(&mut closers, letter);
    }
    (end, closers.iter().rev().collect())
}

/// Updates the closers of the open brackets, the outermost first. Returns whether one has opened.
fn follow_brackets(closers: &mut Vec<char>, letter: char) -> bool {
    let depth = closers.len();
    match letter {
        '(' => closers.push(')'),
        '[' => closers.push(']'),
        '{' => closers.push('}'),
        ')' | ']' | '}' if closers.last() == Some(&letter) => closers.truncate(depth - 1),
        _ => {}
    }
    closers.len() > depth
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
        assert_eq!(cut(&format!("{record}; chosen(slot 36)"), 30), "accepted(slot 36, …) …");
        for longest in 1..70 {
            let short = cut(record, longest);
            assert!(short.chars().count() <= longest, "{short}");
            assert_eq!(short.matches(['(', '[']).count(), short.matches([')', ']']).count(), "{short}");
        }
    }
}
