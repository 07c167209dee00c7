//! The order of directory entries.
//!
//! As on ext4, the position of an entry is a hash of its name. A directory offset therefore stays
//! valid while other entries are created and deleted.

/// The offset after the last entry. Offsets have 31 bits, which every file system can seek to.
pub(crate) const END: u32 = i32::MAX as u32;

/// The positions below this one are for the dot entries and for numbers.
const FIRST_HASH: u32 = 1 << 23;

#[derive(Clone, Copy)]
pub(crate) enum Order {
    /// By a hash with this salt.
    Hashed(u64),
    /// Numbers ascend, as processes and descriptors do in `/proc`. Other names follow.
    Numeric,
}

impl Order {
    pub(crate) fn position(self, name: &[u8]) -> u32 {
        match (name, self) {
            (b".", _) => 0,
            (b"..", _) => 1,
            (_, Order::Hashed(salt)) => {
                let mix = |hash: u64, byte: &u8| {
                    let product = (hash ^ u64::from(*byte)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
                    product ^ product >> 32
                };
                FIRST_HASH + (name.iter().chain(&[0]).fold(salt, mix) % u64::from(END - FIRST_HASH)) as u32
            }
            (_, Order::Numeric) => {
                let position = str::from_utf8(name).ok().and_then(|name| name.parse::<u32>().ok()?.checked_add(2));
                position.filter(|&position| position < FIRST_HASH).unwrap_or_else(|| Order::Hashed(0).position(name))
            }
        }
    }
}
