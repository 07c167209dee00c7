//! Substitutes `$NAME`, `${NAME}` and the forms with a default, an alternative or an error.

const MAX_DEPTH: usize = 32;

/// The limit on one value. Linux has the same for an argument or a variable.
const MAX_BYTES: usize = 128 << 10;

/// The substitution of one value.
pub(super) struct Substitution<'a> {
    pub(super) lookup: &'a dyn Fn(&str) -> Option<String>,
    /// The variables that had neither a value nor a default, each with whether it is defined as
    /// empty.
    pub(super) unset: Vec<(String, bool)>,
}

impl Substitution<'_> {
    pub(super) fn expand(&mut self, mut rest: &str, depth: usize) -> Result<String, String> {
        if depth > MAX_DEPTH {
            return Err(format!("variables are nested more than {MAX_DEPTH} levels deep"));
        }
        let mut text = String::new();
        while let Some((before, after)) = rest.split_once('$').filter(|_| text.len() <= MAX_BYTES) {
            text += before;
            let (name, tail) = split_name(after);
            rest = if let Some(inner) = after.strip_prefix('{') {
                let end = closing_brace(inner).ok_or("`${` is not closed; write `$$` for a literal `$`")?;
                text += &self.braced(&inner[..end], depth)?;
                &inner[end + 1..]
            } else if name.is_empty() {
                text.push('$');
                after.strip_prefix('$').unwrap_or(after)
            } else {
                text += &self.value(name);
                tail
            };
        }
        if text.len() + rest.len() > MAX_BYTES {
            return Err(format!("a value is limited to {} KiB", MAX_BYTES >> 10));
        }
        Ok(text + rest)
    }

    fn value(&mut self, name: &str) -> String {
        let value = (self.lookup)(name);
        self.unset.extend(value.as_ref().is_none_or(String::is_empty).then(|| (name.to_owned(), value.is_some())));
        value.unwrap_or_default()
    }

    fn braced(&mut self, inner: &str, depth: usize) -> Result<String, String> {
        let (name, modifier) = split_name(inner);
        if !name.is_empty() && modifier.is_empty() {
            return Ok(self.value(name));
        }
        let after_colon = modifier.strip_prefix(':');
        let value = (self.lookup)(name).filter(|value| after_colon.is_none() || !value.is_empty());
        match (after_colon.unwrap_or(modifier).split_at_checked(1).filter(|_| !name.is_empty()), value) {
            (Some(("-" | "?", _)), Some(value)) => Ok(value),
            (Some(("-", word)), None) | (Some(("+", word)), Some(_)) => self.expand(word, depth + 1),
            (Some(("+", _)), None) => Ok(String::new()),
            (Some(("?", reason)), None) => {
                let separator = if reason.is_empty() { "" } else { ": " };
                let reason = self.expand(reason, depth + 1)?;
                Err(format!("the required variable `{name}` has no value{separator}{reason}"))
            }
            _ => Err(format!("invalid substitution `${{{inner}}}`; write `$$` for a literal `$`")),
        }
    }
}

/// Splits a text after the variable name at its start, which may be empty.
fn split_name(text: &str) -> (&str, &str) {
    let tail = text.trim_start_matches(|letter: char| letter.is_ascii_alphanumeric() || letter == '_');
    text.split_at(if text.starts_with(|letter: char| letter.is_ascii_digit()) { 0 } else { text.len() - tail.len() })
}

/// Returns the offset of the brace that matches one before the text, or else of the last one.
fn closing_brace(text: &str) -> Option<usize> {
    let mut depth = 1;
    let matching = text.bytes().position(|byte| {
        depth += i32::from(byte == b'{') - i32::from(byte == b'}');
        depth == 0
    });
    matching.or_else(|| text.rfind('}'))
}
