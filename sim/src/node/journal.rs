//! Reading a journal back when a node boots.
//!
//! - A crash may tear the record that was being written. It was not durable, so no other node was
//!   told of it, and it is cut off.
//! - Any other damaged record was durable once, as was everything on a disk that was wiped. With
//!   it, promises are lost on which other nodes rely.
//! - A durable record that rots in the last place looks like a torn one. Telling the two apart
//!   takes more than a journal (Alagappan et al., "Protocol-Aware Recovery for Consensus-Based
//!   Storage", FAST 2018, §3.3.3), so no shipped protocol tolerates it.

use super::Recovered;
use crate::machine::Stored;

/// The notes of a node that finds its promises lost.
pub struct Lost {
    /// The journal is empty, and this is not the first boot.
    pub journal: &'static str,
    /// A durable record is damaged.
    pub record: &'static str,
}

/// Passes each record to `replay`, in order. Returns whether a torn record was cut off: then the
/// journal must be rewritten without it, or it would look rotten once others follow it.
///
/// `may_cut(place, behind)` tells whether a damaged record can have been torn: the one at index
/// `place`, with `behind` records after it.
///
/// # Errors
/// Promises are lost; the text says how that shows. An error of `replay` is passed on.
pub fn replay<R>(
    disk: Recovered<R>,
    lost: &Lost,
    may_cut: impl Fn(usize, usize) -> bool,
    mut replay: impl FnMut(R) -> Result<(), &'static str>,
) -> Result<bool, &'static str> {
    let count = disk.records.len();
    if count == 0 && !disk.first_boot {
        return Err(lost.journal);
    }
    for (place, record) in disk.records.into_iter().enumerate() {
        match record {
            Stored::Intact(record) => replay(record)?,
            Stored::Damaged if may_cut(place, count - 1 - place) => return Ok(true),
            Stored::Damaged => return Err(lost.record),
        }
    }
    Ok(false)
}

/// The usual `may_cut` of [`replay`]: only the last record can have been torn.
pub fn is_last(_place: usize, behind: usize) -> bool {
    behind == 0
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOST: Lost = Lost { journal: "empty", record: "damaged" };

    /// Letters are records, `_` is a damaged one. Returns those that were replayed, and whether one
    /// was cut off.
    fn read(first_boot: bool, journal: &str) -> Result<(String, bool), &'static str> {
        let record = |letter| if letter == '_' { Stored::Damaged } else { Stored::Intact(letter) };
        let disk = Recovered { first_boot, records: journal.chars().map(record).collect() };
        let mut replayed = String::new();
        let torn = replay(disk, &LOST, is_last, |letter| {
            replayed.push(letter);
            Ok(())
        })?;
        Ok((replayed, torn))
    }

    #[test]
    fn a_torn_last_record_is_cut_off_and_any_other_damage_means_that_promises_are_lost() {
        assert_eq!(read(true, ""), Ok((String::new(), false)), "a disk just formatted");
        assert_eq!(read(false, ""), Err("empty"), "a disk wiped");
        assert_eq!(read(false, "abc"), Ok(("abc".to_owned(), false)));
        assert_eq!(read(false, "ab_"), Ok(("ab".to_owned(), true)));
        assert_eq!(read(false, "a_c"), Err("damaged"));
        assert_eq!(read(false, "a__"), Err("damaged"), "a rotten record before a torn one");
    }
}
