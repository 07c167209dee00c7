//! A replacement for the kernel's vDSO, which reads simulated time without a system call.
//!
//! Guests map two pages of one file: the library, and the clock page that the supervisor shares.

use std::fs::File;
use std::sync::atomic::Ordering::Relaxed;

use crate::linux::tracing::memory::to_bytes;
use crate::linux::tracing::sys::{PAGE, SharedPage};
use crate::model::abi::Nanos;
use crate::model::clock::{Clock, Time};

pub(in crate::linux) const PATH: &str = "/.vdso";
pub(in crate::linux) const LIBRARY_ADDRESS: u64 = 0x70_0000_0000;
pub(in crate::linux) const CLOCK_ADDRESS: u64 = LIBRARY_ADDRESS + PAGE as u64;

/// The second half of the clock page holds arguments of the calls that the supervisor substitutes.
pub(in crate::linux) const SCRATCH_ADDRESS: u64 = CLOCK_ADDRESS + PAGE as u64 / 2;

/// A private area for the arguments of `io_uring` operations, which a process gets on demand.
pub(in crate::linux) const STAGING_ADDRESS: u64 = LIBRARY_ADDRESS + STAGING_SIZE;
pub(in crate::linux) const STAGING_SIZE: u64 = 16 * PAGE as u64;

/// The two bytes of the instruction `syscall`.
pub(super) const SYSCALL: u16 = 0x050f;

/// A `syscall` instruction for the supervisor's own use.
pub(in crate::linux) const SYSCALL_ADDRESS: u64 = CLOCK_ADDRESS - 8;

/// The time that a reading of the clock takes, so that a loop on the clock ends.
pub(in crate::linux) const READING_COST: Nanos = 100;

/// The cost doubles with each reading until the thread stops, up to this. A program that lengthens
/// a computation until it takes a microsecond would otherwise never finish.
const MAX_READING_COST: u32 = 1_600;

/// The words of the clock page. The offset of each clock id follows.
const NOW: usize = 0;
const LIMIT: usize = 1;
const COST: usize = 2;
const OFFSETS: usize = 3;
const CLOCK_IDS: i32 = 10;

/// Returns whether an instruction is in the library.
pub(in crate::linux) fn contains(address: u64) -> bool {
    (LIBRARY_ADDRESS..CLOCK_ADDRESS).contains(&address)
}

pub(in crate::linux) struct ClockPage(SharedPage);

impl ClockPage {
    pub(in crate::linux) fn map(file: &File) -> nix::Result<ClockPage> {
        SharedPage::map(file, PAGE as i64).map(ClockPage)
    }

    /// A thread that reads the clock after `limit` yields.
    pub(in crate::linux) fn start_slice(&self, time: Time, limit: Nanos) {
        let words = self.0.words();
        words[LIMIT].store(limit, Relaxed);
        for id in 0..CLOCK_IDS {
            words[OFFSETS + id as usize].store(Clock::from_id(id).map_or(0, |clock| time.offset(clock)), Relaxed);
        }
    }

    pub(in crate::linux) fn set(&self, now: Nanos) {
        self.0.words()[NOW].store(now, Relaxed);
        self.0.words()[COST].store(READING_COST, Relaxed);
    }

    pub(in crate::linux) fn save(&self) -> Vec<u64> {
        self.0.words().iter().map(|word| word.load(Relaxed)).collect()
    }

    pub(in crate::linux) fn restore(&self, saved: &[u64]) {
        self.0.words().iter().zip(saved).for_each(|(word, &value)| word.store(value, Relaxed));
    }

    pub(in crate::linux) fn get(&self) -> Nanos {
        self.0.words()[NOW].load(Relaxed)
    }
}

/// Returns the machine code, and the offset of each function in it.
fn code() -> (Vec<u8>, [(&'static str, usize); 3]) {
    // Reads the clock `edi`. Returns seconds in `rax` and nanoseconds in `rdx`.
    let read: &[&[u8]] = &[
        &[0x49, 0xb8],                                // movabs r8, CLOCK_ADDRESS
        &CLOCK_ADDRESS.to_le_bytes(),                 //
        &[0x49, 0x8b, 0x40, 8 * COST as u8],          // mov rax, [r8 + COST]
        &[0x49, 0x01, 0x00, 0x3d],                    // add [r8], rax; cmp eax, MAX_READING_COST
        &MAX_READING_COST.to_le_bytes(),              //
        &[0x73, 4, 0x49, 0x01, 0x40, 8 * COST as u8], // jae 0f; add [r8 + COST], rax
        &[0x49, 0x8b, 0x00],                          // 0: mov rax, [r8]
        &[0x49, 0x3b, 0x40, 8 * LIMIT as u8],         // cmp rax, [r8 + LIMIT]
        &[0x76, 10],                                  // jbe 1f
        &[0xb8, 24, 0, 0, 0, 0x0f, 0x05],             // sched_yield()
        &[0x49, 0x8b, 0x00],                          // mov rax, [r8]
        &[0x89, 0xff],                                // 1: mov edi, edi
        &[0x49, 0x03, 0x44, 0xf8, 8 * OFFSETS as u8], // add rax, [r8 + 8 * rdi + OFFSETS]
        &[0x31, 0xd2, 0xb9, 0, 0xca, 0x9a, 0x3b],     // xor edx, edx; mov ecx, 1000000000
        &[0x48, 0xf7, 0xf1, 0xc3],                    // div rcx; ret
    ];
    let mut code = read.concat();
    let mut function = |before: &[&[u8]], after: &[&[u8]]| {
        let start = code.len();
        code.extend(before.concat());
        let back = -(code.len() as i32 + 5);
        code.extend([&[0xe8][..], &back.to_le_bytes(), &after.concat()].concat()); // call read
        start
    };
    let clock_gettime = function(
        &[
            &[0x89, 0xf8, 0xd1, 0xe8, 0xff, 0xc8],   // mov eax, edi; shr eax; dec eax
            &[0x74, 5],                              // jz 0f, for the CPU clocks 2 and 3
            &[0x83, 0xff, CLOCK_IDS as u8, 0x72, 8], // cmp edi, CLOCK_IDS; jb 1f
            &[0xb8, 228, 0, 0, 0, 0x0f, 0x05, 0xc3], // 0: return clock_gettime(); 1:
        ],
        &[
            &[0x48, 0x89, 0x06, 0x48, 0x89, 0x56, 8], // mov [rsi], rax; mov [rsi + 8], rdx
            &[0x31, 0xc0, 0xc3],                      // return 0
        ],
    );
    let keep_pointer: &[u8] = &[0x49, 0x89, 0xf9, 0x31, 0xff]; // mov r9, rdi; xor edi, edi
    let gettimeofday = function(
        &[keep_pointer],
        &[
            &[0x4d, 0x85, 0xc9, 0x74, 18],            // test r9, r9; jz 1f
            &[0x49, 0x89, 0x01, 0x89, 0xd0],          // mov [r9], rax; mov eax, edx
            &[0x31, 0xd2, 0xb9, 0xe8, 3, 0, 0],       // xor edx, edx; mov ecx, 1000
            &[0xf7, 0xf1, 0x49, 0x89, 0x41, 8],       // div ecx; mov [r9 + 8], rax
            &[0x31, 0xc0, 0x48, 0x85, 0xf6, 0x74, 3], // 1: xor eax, eax; test rsi, rsi; jz 2f
            &[0x48, 0x89, 0x06, 0xc3],                // mov [rsi], rax; 2: ret
        ],
    );
    let store: &[u8] = &[0x4d, 0x85, 0xc9, 0x74, 3, 0x49, 0x89, 0x01, 0xc3]; // if r9: mov [r9], rax; ret
    let time = function(&[keep_pointer], &[store]);
    (code, [("__vdso_clock_gettime", clock_gettime), ("__vdso_gettimeofday", gettimeofday), ("__vdso_time", time)])
}

/// Returns the file: a shared object with one read-only segment, as glibc requires, and an empty
/// clock page.
pub(in crate::linux) fn image() -> Vec<u8> {
    const DYNAMIC: u64 = 0x100;
    const HASH: u64 = 0x1a0;
    const VERSIONS: u64 = 0x1c0;
    const SYMBOL_VERSIONS: u64 = 0x200;
    const SYMBOLS: u64 = 0x210;
    const STRINGS: u64 = 0x280;
    const CODE: u64 = 0x300;
    let (code, functions) = code();
    let (mut strings, mut symbols) = (b"\0linux-vdso.so.1\0LINUX_2.6\0".to_vec(), vec![0; 3]);
    for (name, offset) in functions {
        // A global function in section 1.
        symbols.extend([strings.len() as u64 | 0x12 << 32 | 1 << 48, CODE + offset as u64, 0]);
        strings.extend(name.bytes().chain([0]));
    }
    let page = PAGE as u64;
    #[rustfmt::skip]
    let headers = [
        u64::from_le_bytes(*b"\x7fELF\x02\x01\x01\0"), 0,
        3 | 62 << 16 | 1 << 32, 0, 64, 0,          // ET_DYN, x86-64, version; entry; header offsets
        64 << 32 | 56 << 48, 2 | 64 << 16,         // header sizes and counts
        1 | 5 << 32, 0, 0, 0, page, page, page,    // PT_LOAD, readable and executable
        2 | 4 << 32, DYNAMIC, DYNAMIC, DYNAMIC, 160, 160, 8, // PT_DYNAMIC, readable
    ];
    // DT_HASH, DT_STRTAB, DT_SYMTAB, DT_STRSZ, DT_SYMENT, DT_SONAME
    let dynamic = [4, HASH, 5, STRINGS, 6, SYMBOLS, 10, strings.len() as u64, 11, 24, 14, 1];
    // DT_VERSYM, DT_VERDEF, DT_VERDEFNUM. Go's runtime requires them.
    let dynamic = [&dynamic[..], &[0x6fff_fff0, SYMBOL_VERSIONS, 0x6fff_fffc, VERSIONS, 0x6fff_fffd, 2]].concat();
    // The base version and LINUX_2.6: flags, index, hash, offsets, and the offset of the name.
    let versions = [0x1_0001_u32, 0x1_0001, 0x0dee_bfa1, 20, 28, 1, 0, 1, 0x1_0002, 0x03ae_75f6, 20, 0, 17, 0];
    // One bucket, whose chain holds all symbols.
    let hash = [1_u32, 4, 1, 0, 2, 3, 0].map(u32::to_le_bytes).concat();
    let mut image = vec![0; 2 * PAGE];
    for (offset, bytes) in [
        (0, to_bytes(&headers)),
        (DYNAMIC, to_bytes(&dynamic)),
        (HASH, hash),
        (VERSIONS, versions.map(u32::to_le_bytes).concat()),
        (SYMBOL_VERSIONS, [0_u16, 2, 2, 2].map(u16::to_le_bytes).concat()),
        (SYMBOLS, to_bytes(&symbols)),
        (STRINGS, strings),
        (CODE, code),
        (SYSCALL_ADDRESS - LIBRARY_ADDRESS, SYSCALL.to_le_bytes().into()),
    ] {
        image[offset as usize..][..bytes.len()].copy_from_slice(&bytes);
    }
    image
}
