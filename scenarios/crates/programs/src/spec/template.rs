//! Expands `{name}` and the other placeholders in commands, environment variables and files.

/// Replaces each `{word}` by its value, and each `{{word}}` by `{word}`. Other braces, and
/// `${word}`, stay as they are.
///
/// # Errors
/// If a word has no value. Returns the word.
pub(crate) fn expand(template: &str, value: &dyn Fn(&str) -> Option<String>) -> Result<String, String> {
    let mut text = String::new();
    for token in tokens(template, is_name) {
        match token {
            Token::Literal(literal) => text += literal,
            Token::Placeholder(word) => text += &value(word).ok_or(word)?,
        }
    }
    Ok(text)
}

/// A part of a template.
pub(super) enum Token<'a> {
    Literal(&'a str),
    /// The text between the braces.
    Placeholder(&'a str),
}

/// Splits a template. `is_placeholder` decides about the text between two braces.
pub(super) fn tokens(mut rest: &str, is_placeholder: fn(&str) -> bool) -> Vec<Token<'_>> {
    let mut tokens = Vec::new();
    while let Some((before, after)) = rest.split_once('{') {
        tokens.push(Token::Literal(before));
        let escaped = after.strip_prefix('{').and_then(|inner| enclosed(inner, is_placeholder));
        // `${name}` is a shell's variable, but `${value|length}` begins a string of Redis.
        let is_variable = |inside: &str| before.ends_with('$') && !inside.ends_with("|length");
        let placeholder = enclosed(after, is_placeholder).filter(|(inside, _)| !is_variable(inside));
        let (token, tail) = match (escaped.filter(|(_, tail)| tail.starts_with('}')), placeholder) {
            (Some((inside, tail)), _) => (Token::Literal(&after[..inside.len() + 2]), &tail[1..]),
            (None, Some((inside, tail))) => (Token::Placeholder(inside), tail),
            (None, None) => (Token::Literal("{"), after),
        };
        tokens.push(token);
        rest = tail;
    }
    tokens.push(Token::Literal(rest));
    tokens
}

/// Returns the template that expands to this text.
pub(crate) fn escape(text: &str) -> String {
    let mut parts = text.split('{');
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |template, part| match enclosed(part, is_name) {
        Some((word, tail)) => format!("{template}{{{{{word}}}}}{tail}"),
        None => format!("{template}{{{part}"),
    })
}

/// Returns the text of a template, unless it has placeholders.
pub(crate) fn unescape(template: &str) -> Option<String> {
    expand(template, &|_| None).ok()
}

/// Splits `inside}tail`.
fn enclosed(text: &str, is_placeholder: fn(&str) -> bool) -> Option<(&str, &str)> {
    let (inside, tail) = text.split_at(text.find(['{', '}'])?);
    is_placeholder(inside).then_some((inside, tail.strip_prefix('}')?))
}

fn is_name_letter(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || "-_".contains(letter)
}

/// Returns whether a text can name a port, a list, a group or a milestone.
pub(crate) fn is_name(text: &str) -> bool {
    text.starts_with(|letter: char| letter.is_ascii_alphabetic()) && text.chars().all(is_name_letter)
}

#[derive(Clone, Default)]
pub(crate) struct CommandLine {
    /// Replaces the first word.
    pub(crate) executable: String,
    pub(crate) template: String,
}

impl CommandLine {
    /// Returns the command with exactly these words.
    pub(crate) fn literal(words: &[String]) -> CommandLine {
        let line = shlex::Quoter::new().allow_nul(true).join(words.iter().map(String::as_str));
        CommandLine {
            executable: words.first().cloned().unwrap_or_default(),
            template: escape(&line.expect("only null characters cannot be quoted")),
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn an_escaped_text_expands_to_itself() {
        for text in ["{ip}", "{{ip}}", "${HOME}", r#"{"a":{b}} {} {"#] {
            assert_eq!(super::expand(&super::escape(text), &|_| None).as_deref(), Ok(text));
        }
    }

    #[test]
    fn only_words_in_braces_are_placeholders() {
        let expand = |template| super::expand(template, &|word| (word == "ip").then(|| "{ip}!".to_owned()));
        assert_eq!(expand("{ip}:{ip}").as_deref(), Ok("{ip}!:{ip}!"));
        assert_eq!(
            expand(r#"{"a":{"b":{ip}}} ${HOME} {} { x } {1} {"#).as_deref(),
            Ok(r#"{"a":{"b":{ip}!}} ${HOME} {} { x } {1} {"#)
        );
        assert_eq!(expand("{{name}}").as_deref(), Ok("{name}"));
        assert_eq!(expand("a {nmae}"), Err("nmae".to_owned()));
    }
}
