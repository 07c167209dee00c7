//! Parses the formats inside strings: numbers, durations and commands.

const UNITS: [(&str, u128); 9] = [
    ("ns", 1),
    ("us", 1_000),
    ("µs", 1_000),
    ("ms", 1_000_000),
    ("s", SECOND),
    ("m", 60 * SECOND),
    ("h", 3600 * SECOND),
    ("d", 86_400 * SECOND),
    ("w", 604_800 * SECOND),
];
const SECOND: u128 = 1_000_000_000;

/// Returns whether a word processor has replaced the quotes of an unquoted value.
pub(super) fn has_curly_quotes(text: &str) -> bool {
    text.starts_with(|letter| matches!(letter, '\u{2018}'..='\u{201f}'))
}

/// Returns the text that Compose makes of an unquoted boolean or number: `010` becomes `8`.
pub(super) fn canonical(text: &str) -> Option<String> {
    if ["True", "TRUE", "False", "FALSE"].contains(&text) {
        return Some(text.to_lowercase());
    }
    let sign = if text.starts_with('-') { "-" } else { "" };
    let number = text.strip_prefix(['-', '+']).unwrap_or(text);
    if number.starts_with('_') || number.contains('+') {
        return None;
    }
    let number = number.replace('_', "");
    if let Some((whole, fraction)) = number.split_once('.') {
        let whole: u64 = format!("0{whole}").parse().ok()?;
        fraction.parse::<u64>().ok()?;
        return Some(format!("{sign}{whole}.{fraction}").trim_end_matches('0').trim_end_matches('.').to_owned());
    }
    let mut bases = [("0x", 16), ("0o", 8), ("0b", 2), ("0", 8), ("", 10)].into_iter();
    let value = bases.find_map(|(prefix, base)| u64::from_str_radix(number.strip_prefix(prefix)?, base).ok())?;
    Some(format!("{sign}{value}"))
}

/// Returns the nanoseconds of a duration such as `1m30.5s`.
pub(super) fn duration(text: &str) -> Option<u64> {
    let is_numeric = |letter: char| letter.is_ascii_digit() || letter == '.';
    let (mut total, mut rest) = (0_u64, if text == "0" { "0s" } else { text });
    loop {
        let (number, tail) = rest.split_at(rest.find(|letter| !is_numeric(letter))?);
        let (unit, tail) = tail.split_at(tail.find(is_numeric).unwrap_or(tail.len()));
        let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
        let digits: u64 = format!("{whole}{fraction}").parse().ok()?;
        let scaled = u128::from(digits) * UNITS.iter().find(|(name, _)| *name == unit)?.1;
        let nanos = scaled / 10_u128.checked_pow(fraction.len().try_into().ok()?)?;
        (total, rest) = (total.checked_add(nanos.try_into().ok()?)?, tail);
        if rest.is_empty() {
            return Some(total);
        }
    }
}

/// Splits a command as Compose does, which differs from a shell: `#` is no comment, `\n` is a
/// newline, and an operator ends the command. Returns that operator too; `None` if a quote is open.
pub(super) fn words(text: &str) -> Option<(Vec<String>, Option<char>)> {
    let (mut words, mut word, mut letters) = (Vec::new(), None::<String>, text.chars());
    let mut closing = None;
    while let Some(letter) = letters.next() {
        match (letter, closing) {
            ('\\', _) if closing != Some('\'') => word.get_or_insert_default().push(match letters.next()? {
                'n' => '\n',
                't' => '\t',
                other => other,
            }),
            (' ' | '\t' | '\r' | '\n', None) => words.extend(word.take()),
            (';' | '&' | '|' | '<' | '>', None) => {
                words.extend(word.filter(|word| letter != '>' || word.parse::<u32>().is_err()));
                return Some((words, Some(letter)));
            }
            _ if closing == Some(letter) || (closing.is_none() && "'\"`(".contains(letter)) => {
                closing = closing.is_none().then_some(if letter == '(' { ')' } else { letter });
                word.get_or_insert_default().extend(Some(letter).filter(|letter| !"'\"".contains(*letter)));
            }
            _ => word.get_or_insert_default().push(letter),
        }
    }
    words.extend(word);
    closing.is_none().then_some((words, None))
}
