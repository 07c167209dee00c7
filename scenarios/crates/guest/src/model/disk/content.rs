//! The content of a sparse file.

use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

pub(crate) const PAGE: u64 = 4096;

type Page = [u8; PAGE as usize];

/// Clones share their pages until one is written.
#[derive(Clone, Default, Debug)]
pub(crate) struct Content {
    len: u64,
    pages: BTreeMap<u64, Rc<Page>>,
}

/// Splits a range at each multiple of `unit`.
pub(super) fn pieces(range: Range<u64>, unit: u64) -> impl Iterator<Item = Range<u64>> {
    let units = range.start / unit..if range.is_empty() { 0 } else { range.end.div_ceil(unit) };
    units.map(move |index| (index * unit).max(range.start)..((index + 1) * unit).min(range.end))
}

pub(super) fn intersection(one: &Range<u64>, other: &Range<u64>) -> Range<u64> {
    one.start.max(other.start)..one.end.min(other.end)
}

/// Returns the indices of the pages that a range touches.
pub(super) fn pages_of(range: &Range<u64>) -> Range<u64> {
    if range.is_empty() { 0..0 } else { range.start / PAGE..range.end.div_ceil(PAGE) }
}

/// Widens a range to page boundaries.
pub(super) fn whole_pages(range: &Range<u64>) -> Range<u64> {
    let pages = pages_of(range);
    pages.start * PAGE..pages.end.saturating_mul(PAGE)
}

impl Content {
    pub(crate) fn len(&self) -> u64 {
        self.len
    }

    pub(crate) fn write(&mut self, offset: u64, data: &[u8]) {
        for piece in pieces(offset..offset + data.len() as u64, PAGE) {
            let page = Rc::make_mut(self.pages.entry(piece.start / PAGE).or_insert_with(|| Rc::new([0; _])));
            let source = &data[(piece.start - offset) as usize..(piece.end - offset) as usize];
            page[(piece.start % PAGE) as usize..][..source.len()].copy_from_slice(source);
            self.len = self.len.max(piece.end);
        }
    }

    pub(crate) fn resize(&mut self, len: u64) {
        self.pages.split_off(&len.div_ceil(PAGE));
        if let Some(last) = self.pages.get_mut(&(len / PAGE)) {
            Rc::make_mut(last)[(len % PAGE) as usize..].fill(0);
        }
        self.len = len;
    }

    pub(super) fn grow(&mut self, len: u64) {
        self.len = self.len.max(len);
    }

    pub(super) fn punch(&mut self, range: &Range<u64>) {
        self.pages.extract_if(pages_of(range), |_, _| true).for_each(drop);
    }

    pub(super) fn has_page(&self, index: u64) -> bool {
        self.pages.contains_key(&index)
    }

    /// Returns the size without holes.
    pub(super) fn memory(&self) -> u64 {
        self.pages.len() as u64 * PAGE
    }

    /// Returns the parts of a range that lie between holes.
    pub(super) fn runs(&self, range: &Range<u64>) -> Vec<Range<u64>> {
        let range = intersection(range, &(0..self.len));
        let pages: Vec<u64> = self.pages.range(pages_of(&range)).map(|(index, _)| *index).collect();
        let runs = pages.chunk_by(|one, next| one + 1 == *next);
        runs.map(|run| intersection(&range, &(run[0] * PAGE..(run[0] + run.len() as u64) * PAGE))).collect()
    }

    /// Returns a page, up to the end of the file. A hole reads as zeros.
    pub(crate) fn page(&self, index: u64) -> &[u8] {
        let page = self.pages.get(&index).map_or(&[0; _], |page| &**page);
        &page[..self.len.saturating_sub(index * PAGE).min(PAGE) as usize]
    }

    /// Returns the pages that are no holes, each with its offset.
    pub(crate) fn extents(&self) -> impl Iterator<Item = (u64, &[u8])> {
        self.pages.keys().map(|&index| (index * PAGE, self.page(index)))
    }

    /// Returns whether a write to this range would change neither the size nor the allocation.
    pub(super) fn is_overwrite(&self, range: Range<u64>) -> bool {
        range.end <= self.len && pieces(range, PAGE).all(|piece| self.pages.contains_key(&(piece.start / PAGE)))
    }
}
