//! The syntax of `--set KEY=VALUE,…`, and the combinations of its values.

use std::fmt;
use std::str::FromStr;

/// The most combinations of one command. A longer table is unreadable, and probably a mistake.
const MAX_COMBINATIONS: usize = 64;

/// The deepest nesting of brackets or of keys. It bounds the recursion of the loader.
const MAX_DEPTH: usize = 16;

/// A key of a scenario with its alternative values, as the user wrote them.
#[derive(Clone, PartialEq, Debug)]
pub struct Override {
    pub key: String,
    /// Not empty. In the name of a scenario, there is exactly one.
    pub values: Vec<String>,
}

/// Splits a text at each separator outside brackets and quotes, and trims the parts.
///
/// # Errors
/// If a bracket or a quote is not closed.
pub(crate) fn split(text: &str, separator: char) -> Result<Vec<&str>, String> {
    let (mut parts, mut start, mut closers, mut previous) = (Vec::new(), 0, Vec::new(), ' ');
    let mut letters = text.char_indices();
    while let Some((at, letter)) = letters.next() {
        match (closers.last(), letter) {
            (Some('"'), '\\') => drop(letters.next()),
            (Some(&closer), _) if closer == letter => drop(closers.pop()),
            (Some('"' | '\''), _) => {}
            (_, '"' | '\'') if !previous.is_alphanumeric() => closers.push(letter),
            (_, '(') => closers.push(')'),
            (_, '[') => closers.push(']'),
            (_, '{') => closers.push('}'),
            (None, _) if letter == separator => parts.push(text[std::mem::replace(&mut start, at + 1)..at].trim()),
            _ => {}
        }
        if closers.len() > MAX_DEPTH {
            return Err("the value is nested too deeply".to_owned());
        }
        previous = letter;
    }
    parts.push(text[start..].trim());
    closers
        .last()
        .map_or(Ok(parts), |closer| Err(format!("missing `{closer}`; quote the whole argument for the shell")))
}

/// Returns the items between two brackets. As in TOML, a comma may follow the last one.
pub(crate) fn items(text: &str, open: char, close: char) -> Option<Vec<&str>> {
    let mut items = split(text.strip_prefix(open)?.strip_suffix(close)?, ',').ok()?;
    items.pop_if(|item| item.is_empty());
    Some(items)
}

/// Returns the keys and values of an inline table. A placeholder such as `{data}` is none.
pub(crate) fn fields(text: &str) -> Option<Vec<(&str, &str)>> {
    let fields = items(text, '{', '}')?.into_iter().map(|item| item.split_once('='));
    fields.map(|field| field.map(|(key, value)| (key.trim(), value.trim()))).collect()
}

/// Returns the parts of a dotted key, without their quotes.
pub(crate) fn key_parts(key: &str) -> Result<Vec<&str>, String> {
    let parts = Vec::from_iter(split(key, '.')?.into_iter().map(unquoted));
    if parts.len() > MAX_DEPTH || parts.contains(&"") {
        return Err("expected a key such as `nodes` or `network.delay` before `=`".to_owned());
    }
    Ok(parts)
}

fn unquoted(text: &str) -> &str {
    text.trim_matches(['"', '\''])
}

impl FromStr for Override {
    type Err = String;

    fn from_str(text: &str) -> Result<Override, String> {
        let (key, values) = text.split_once('=').ok_or("expected KEY=VALUE, such as `nodes=5` or `nodes=3,5`")?;
        // The text becomes part of names, comments and commands, which have one line each.
        if text.trim().contains(char::is_control) {
            return Err("write a control character as an escape in double quotes, such as \"\\n\"".to_owned());
        }
        if key_parts(key)?[0] == "recorded" {
            return Err("only a saved case has `[recorded]`".to_owned());
        }
        let values = split(values, ',')?;
        if values.contains(&"") {
            return Err("a value is missing; write an empty string as \"\"".to_owned());
        }
        let key = if let [only] = key_parts(key)?[..]
            && !only.contains('.')
        {
            only
        } else {
            key.trim()
        };
        let is_key = |text: &str| text.chars().all(|letter| letter.is_ascii_lowercase() || ".-".contains(letter));
        let assigns = |value: &str| value.split_once('=').is_some_and(|(key, _)| is_key(key) && !key.starts_with('-'));
        if let Some(other) = values.iter().find(|value| assigns(value) && !values[0].contains('=')) {
            return Err(format!("repeat the option for each key, as in `--set {other}`, or quote this value"));
        }
        if key == "seeds" && values.len() > 1 {
            return Err("all rows of a comparison have the same seeds".to_owned());
        }
        let mut all = Vec::new();
        for value in values {
            // The value of `seeds` is a range itself.
            let range = if key == "seeds" { None } else { super::ranges::values(value, MAX_COMBINATIONS)? };
            all.extend(range.unwrap_or_else(|| vec![value.to_owned()]));
        }
        Ok(Override { key: key.to_owned(), values: all })
    }
}

impl fmt::Display for Override {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.key, self.values.join(","))
    }
}

impl Override {
    pub(crate) fn single(key: &str, value: &str) -> Override {
        Override { key: key.to_owned(), values: vec![value.to_owned()] }
    }

    /// Selects one value. A table for a whole section sets only its own keys, so that they can
    /// vary together.
    fn select(&self, value: &str) -> Result<Vec<Override>, String> {
        match fields(value).filter(|fields| !fields.is_empty() && !self.key.contains('.')) {
            Some(fields) => {
                let field = |(key, value): &(&str, &str)| match format!("{}.{key}={value}", self.key).parse()? {
                    Override { key, values } if values.len() > 1 => {
                        Err(format!("write the range as `--set {key}={value}`"))
                    }
                    single => Ok(single),
                };
                fields.iter().map(field).collect()
            }
            None => Ok(vec![Override::single(&self.key, value)]),
        }
    }
}

/// Returns the protocols that some overrides select, without their planted bugs.
pub(crate) fn protocols(overrides: &[Override]) -> Vec<String> {
    let values = overrides.iter().filter(|it| it.key == "protocol").flat_map(|it| &it.values);
    values.filter_map(|value| unquoted(value).split('/').next()).map(str::to_owned).collect()
}

/// Returns the distinct combinations of values. The last key varies fastest.
///
/// # Errors
/// If there are too many, or one value would replace another.
pub(crate) fn combinations(overrides: &[Override]) -> Result<Vec<Vec<Override>>, String> {
    let count = overrides.iter().fold(1, |count: usize, it| count.saturating_mul(it.values.len()));
    if count > MAX_COMBINATIONS {
        return Err(format!(
            "error: `--set` gives {count} combinations, and the limit is {MAX_COMBINATIONS}\n  \
             help: vary fewer keys at a time\n"
        ));
    }
    let mut rows = Vec::new();
    for index in 0..count {
        let (mut row, mut period) = (Vec::new(), count);
        for one in overrides {
            period /= one.values.len();
            let value = &one.values[index / period % one.values.len()];
            row.extend(one.select(value).map_err(|why| format!("error: `--set {one}`: {why}\n"))?);
        }
        // The parameters of one compared protocol do not apply to the others.
        let own = protocols(&row);
        for other in protocols(overrides).iter().filter(|name| !own.contains(name)) {
            row.retain(|it| !is_within(&it.key, other));
        }
        for (place, Override { key, .. }) in row.iter().enumerate() {
            if row[place + 1..].iter().any(|later| is_within(key, &later.key)) {
                return Err(format!(
                    "error: `{key}` is set twice\n  help: to compare values, write `--set {key}=A,B`\n"
                ));
            }
        }
        if !rows.contains(&row) {
            rows.push(row);
        }
    }
    Ok(rows)
}

fn is_within(key: &str, table: &str) -> bool {
    key_parts(key).is_ok_and(|key| key_parts(table).is_ok_and(|table| key.starts_with(&table)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rows(arguments: &[&str]) -> Vec<String> {
        let overrides = Vec::from_iter(arguments.iter().map(|text| text.parse().expect("an override")));
        let line = |row: &Vec<Override>| Vec::from_iter(row.iter().map(Override::to_string)).join(" ");
        combinations(&overrides).expect("combinations").iter().map(line).collect()
    }

    #[test]
    fn only_commas_outside_brackets_and_quotes_separate_values() {
        let values = ["[1ms, 2ms]", "not(n1,n2)", r#""a,\"[""#, "it's", "'b,c'", "{x=[1,2]}"];
        assert_eq!(split(&values.join(" , "), ',').unwrap(), values);
    }

    #[test]
    fn keys_multiply_unless_they_share_a_table_or_belong_to_another_protocol() {
        assert_eq!(rows(&["a=1,2", "b=3,4"]), ["a=1 b=3", "a=1 b=4", "a=2 b=3", "a=2 b=4"]);
        assert_eq!(rows(&["t={r=1,w=3},{r=2,w=2}"]), ["t.r=1 t.w=3", "t.r=2 t.w=2"]);
        assert_eq!(rows(&["protocol=p,r/b", "r.x=1,2"]), ["protocol=p", "protocol=r/b r.x=1", "protocol=r/b r.x=2"]);
    }
}
