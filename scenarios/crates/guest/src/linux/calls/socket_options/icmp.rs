//! The options that only ICMP sockets have.

use nix::libc::{self, AF_INET, IPPROTO_ICMP, IPPROTO_ICMPV6, SOCK_RAW, SOL_IP, SOL_RAW};

use crate::model::abi::{EINVAL, Result};
use crate::model::options::Options;

/// `ICMP_FILTER` and `ICMP6_FILTER`.
const FILTER: i32 = 1;
const CHECKSUM_OFFSET: [u8; 4] = 2_i32.to_le_bytes();

pub(super) enum Setting {
    /// The message types to block, as a bit set of this many bytes.
    Filter(usize),
    ChecksumOffset,
    /// It has no effect, because packets have no IP options.
    ReturnOptions,
}

impl Setting {
    /// `socket` has the family, the type and the protocol.
    pub(super) fn find(socket: [i32; 3], level: i32, name: i32) -> Option<Setting> {
        match (socket, level, name) {
            ([_, SOCK_RAW, IPPROTO_ICMP], SOL_RAW, FILTER) => Some(Setting::Filter(4)),
            ([_, SOCK_RAW, IPPROTO_ICMPV6], IPPROTO_ICMPV6, FILTER) => Some(Setting::Filter(32)),
            ([_, SOCK_RAW, IPPROTO_ICMPV6], SOL_RAW, libc::IPV6_CHECKSUM) => Some(Setting::ChecksumOffset),
            ([AF_INET, _, IPPROTO_ICMP], SOL_IP, libc::IP_RETOPTS) => Some(Setting::ReturnOptions),
            _ => None,
        }
    }

    pub(super) fn set(self, options: &mut Options, bytes: &[u8]) -> Result<()> {
        match self {
            Setting::Filter(len) => options.icmp_filter[..len].iter_mut().zip(bytes).for_each(|(old, new)| *old = *new),
            Setting::ChecksumOffset if bytes == CHECKSUM_OFFSET => {}
            Setting::ChecksumOffset => return Err(EINVAL),
            Setting::ReturnOptions => {
                options.values.insert((SOL_IP, libc::IP_RETOPTS), bytes.iter().any(|byte| *byte != 0).into());
            }
        }
        Ok(())
    }

    pub(super) fn get(self, options: &Options) -> Vec<u8> {
        match self {
            Setting::Filter(len) => options.icmp_filter[..len].to_vec(),
            Setting::ChecksumOffset => CHECKSUM_OFFSET.to_vec(),
            Setting::ReturnOptions => i32::from(options.is_on(SOL_IP, libc::IP_RETOPTS)).to_le_bytes().to_vec(),
        }
    }
}
