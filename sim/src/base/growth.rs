//! Appending to vectors on the hot path.

/// Returns the vector with room for one more element. The compiler can then construct the element
/// in place, instead of copying it from the stack.
#[inline(always)]
pub(crate) fn with_room<T>(items: &mut Vec<T>) -> &mut Vec<T> {
    while items.len() == items.capacity() {
        grow(items);
    }
    items
}

/// Every run starts with empty logs, so they grow fourfold until they have a typical length.
#[cold]
#[inline(never)]
fn grow<T>(items: &mut Vec<T>) {
    items.reserve((3 * items.len()).clamp(1, 4_096));
}
