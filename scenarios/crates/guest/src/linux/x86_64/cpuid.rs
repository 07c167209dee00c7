//! The processor that guests see. Programs choose their code by its features, so it is the same on
//! every host: x86-64-v3 with AES, and without sources of randomness.

use std::arch::x86_64::__cpuid_count;
use std::sync::LazyLock;

use super::sys::allow_cpuid;

/// SSE3 to SSE4.2, PCLMULQDQ, FMA, CMPXCHG16B, MOVBE, POPCNT, AES, XSAVE, AVX and F16C.
const FEATURES: u32 = 0x3ed8_3203;
/// BMI1, AVX2 and BMI2.
const STRUCTURED_FEATURES: u32 = 0x128;
/// LAHF and LZCNT.
const EXTENDED_FEATURES: u32 = 0x21;
/// The x87 unit to SSE2. This is also `AT_HWCAP`.
pub(in crate::linux) const BASE_FEATURES: u32 = 0x078b_fbff;

/// `xsave` stores the host's registers, so this has room for those of AVX-512 and AMX.
const XSAVE_SIZE: u32 = 11_008;

/// `AT_MINSIGSTKSZ`.
pub(in crate::linux) const SIGNAL_FRAME_SIZE: u64 = 12_288;

const BRAND: &[u8; 48] = b"Shaketable virtual processor @ 2.00GHz\0\0\0\0\0\0\0\0\0\0";

/// The three sets of features, without those that the host lacks.
static AVAILABLE: LazyLock<[u32; 3]> = LazyLock::new(|| {
    let [basic, structured, extended] = [1, 7, 0x8000_0001].map(|leaf| __cpuid_count(leaf, 0));
    [basic.ecx & FEATURES, structured.ebx & STRUCTURED_FEATURES, extended.ecx & EXTENDED_FEATURES]
});

/// Returns whether the host can make `cpuid` fault. Tests deny it through the environment.
pub(in crate::linux) fn can_trap() -> bool {
    static CAN_TRAP: LazyLock<bool> =
        LazyLock::new(|| std::env::var_os("SHAKETABLE_INTERNAL_NO_CPUID_TRAP").is_none() && allow_cpuid(true));
    *CAN_TRAP
}

/// Reads the host's features, which must happen before `cpuid` is forbidden.
pub(in crate::linux) fn prepare() {
    LazyLock::force(&AVAILABLE);
    can_trap();
}

/// Returns `eax` to `edx`. The layout is AMD's, whose cache description is the simplest.
pub(in crate::linux) fn cpuid(leaf: u32, subleaf: u32) -> [u32; 4] {
    let word = |text: &[u8], index: usize| u32::from_le_bytes(std::array::from_fn(|byte| text[4 * index + byte]));
    let vendor = |highest_leaf| [highest_leaf, word(b"Auth", 0), word(b"cAMD", 0), word(b"enti", 0)];
    let (signature, [basic, structured, extended]) = (0x0080_0f12, *AVAILABLE);
    match (leaf, subleaf) {
        (0, _) => vendor(0xd),
        (1, _) => [signature, 0x0001_0800, basic, BASE_FEATURES],
        (7, 0) => [0, structured, 0, 0],
        (0xd, 0) => [7, XSAVE_SIZE, XSAVE_SIZE, 0],
        (0xd, 2) => [256, 576, 0, 0],
        (0x8000_0000, _) => vendor(0x8000_0008),
        (0x8000_0001, _) => [signature, 0, extended, 0x2810_0800], // SYSCALL, NX, RDTSCP and long mode.
        (0x8000_0002..=0x8000_0004, _) => std::array::from_fn(|index| word(BRAND, 4 * (leaf as usize % 8 - 2) + index)),
        (0x8000_0005, _) => [0, 0, 0x2008_0140, 0x4004_0140], // Level 1 caches of 32 and 64 KiB.
        (0x8000_0006, _) => [0, 0, 0x0200_6140, 0x0040_8140], // 512 KiB and 8 MiB.
        (0x8000_0007, _) => [0, 0, 0, 0x100],                 // An invariant time-stamp counter.
        (0x8000_0008, _) => [0x3030, 0, 0, 0],
        _ => [0; 4],
    }
}

/// Describes the processor that guests see on this host.
pub(crate) fn describe() -> String {
    let [basic, structured, extended] = *AVAILABLE;
    if !can_trap() {
        let leaves = (0x8000_0002..=0x8000_0004).map(|leaf| __cpuid_count(leaf, 0));
        let words = leaves.flat_map(|leaf| [leaf.eax, leaf.ebx, leaf.ecx, leaf.edx]);
        let brand: Vec<u8> = words.flat_map(u32::to_le_bytes).take_while(|&byte| byte != 0).collect();
        format!("{}, which cannot hide all its features", String::from_utf8_lossy(&brand).trim())
    } else if *AVAILABLE == [FEATURES, STRUCTURED_FEATURES, EXTENDED_FEATURES] {
        "x86-64-v3+aes".to_owned()
    } else {
        format!("a subset of x86-64-v3+aes: {basic:x} {structured:x} {extended:x}")
    }
}
