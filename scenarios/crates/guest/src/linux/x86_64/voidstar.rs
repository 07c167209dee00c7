//! `libvoidstar.so`, which the Antithesis SDKs and instrumented programs load. It is assembled
//! here, so that a build needs no C compiler, and it depends on no C library.

use super::tracee::Tracee;
use super::vdso::SCRATCH_ADDRESS;
use crate::linux::tracing::memory::to_bytes;
use crate::linux::tracing::sys::PAGE;
use crate::{OUTPUT, STOP_FAULTS_FILE};

pub(in crate::linux) const PATH: &str = crate::container::VOIDSTAR;

/// A word of the clock page: the number of edges until the library traps, or 0 for never. At the
/// trap, `rax` holds this address.
pub(in crate::linux) const COUNTDOWN_ADDRESS: u64 = SCRATCH_ADDRESS - 8;

/// The file in [`OUTPUT`] that the library writes to.
pub(in crate::linux) const RECORDS: &str = "sdk.jsonl";

/// Returns whether the breakpoint at which a thread has stopped is the library's.
pub(in crate::linux) fn has_trapped(tracee: &Tracee) -> bool {
    tracee.regs.rax == COUNTDOWN_ADDRESS
}

/// Returns a function of a text and its length, which appends a line to a file in [`OUTPUT`].
fn append_line(file: &str) -> Vec<u8> {
    let append: &[&[u8]] = &[
        &[0xbe, 0x41, 0x04, 0x08, 0],     // mov esi, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC
        &[0xba, 0xb6, 1, 0, 0],           // mov edx, 0666
        &[0xb8, 2, 0, 0, 0, 0x0f, 0x05],  // open()
        &[0x89, 0xc7, 0x48, 0x89, 0xe6],  // mov edi, eax; mov rsi, rsp
        &[0xba, 2, 0, 0, 0],              // mov edx, 2
        &[0xb8, 20, 0, 0, 0, 0x0f, 0x05], // writev()
        &[0xb8, 3, 0, 0, 0, 0x0f, 0x05],  // close()
        &[0x48, 0x83, 0xc4, 40, 0xc3],    // add rsp, 40; ret
    ];
    let append = append.concat();
    let path = format!("{OUTPUT}/{file}\0");
    let record: &[&[u8]] = &[
        &[0x6a, b'\n', 0x48, 0x89, 0xe0],                 // push '\n'; mov rax, rsp
        &[0x6a, 1, 0x50, 0x56, 0x57],                     // push 1; push rax; push rsi; push rdi
        &[0x48, 0x8d, 0x3d, append.len() as u8, 0, 0, 0], // lea rdi, [path]
        &append,
        path.as_bytes(),
    ];
    record.concat()
}

/// Returns the executable [`crate::STOP_FAULTS`]. A script would not run in an image without a
/// shell.
pub(in crate::linux) fn stop_faults() -> Vec<u8> {
    const BASE: u64 = 0x40_0000;
    const HEADERS: u64 = 64 + 56;
    // The sleep lets the faults end before the caller continues.
    let finish: &[&[u8]] = &[
        &[0x68, 0x40, 0x42, 0x0f, 0, 0x6a, 0],         // push 1000000; push 0
        &[0x48, 0x89, 0xe7, 0x31, 0xf6],               // mov rdi, rsp; xor esi, esi
        &[0xb8, 35, 0, 0, 0, 0x0f, 0x05],              // nanosleep()
        &[0x31, 0xff, 0xb8, 231, 0, 0, 0, 0x0f, 0x05], // exit_group(0)
    ];
    let finish = finish.concat();
    let code: &[&[u8]] = &[
        &[0x48, 0x8b, 0x7c, 0x24, 16, 0x31, 0xf6], // mov rdi, argv[1]; xor esi, esi
        &[0x48, 0x85, 0xff, 0x74, 10],             // test rdi, rdi; jz 1f
        &[0x80, 0x3c, 0x37, 0, 0x74, 4],           // 0: cmp byte [rdi + rsi], 0; je 1f
        &[0xff, 0xc6, 0xeb, 0xf6],                 // inc esi; jmp 0b
        &[0xe8, finish.len() as u8, 0, 0, 0],      // 1: call append_line
        &finish,
        &append_line(STOP_FAULTS_FILE),
    ];
    let code = code.concat();
    let size = HEADERS + code.len() as u64;
    #[rustfmt::skip]
    let headers = [
        u64::from_le_bytes(*b"\x7fELF\x02\x01\x01\0"), 0,
        2 | 62 << 16 | 1 << 32, BASE + HEADERS, 64, 0,       // ET_EXEC, x86-64, version; entry; offsets
        64 << 32 | 56 << 48, 1 | 64 << 16,                   // header sizes and counts
        1 | 5 << 32, 0, BASE, BASE, size, size, PAGE as u64, // PT_LOAD, readable and executable
    ];
    [to_bytes(&headers), code].concat()
}

/// Returns the name and the machine code of each function.
fn functions() -> [(&'static str, Vec<u8>); 9] {
    let edge: &[&[u8]] = &[
        &[0x48, 0xb8],                      // movabs rax, COUNTDOWN_ADDRESS
        &COUNTDOWN_ADDRESS.to_le_bytes(),   //
        &[0x48, 0x83, 0x38, 0, 0x74, 6],    // cmp qword [rax], 0; je 1f
        &[0x48, 0xff, 0x08, 0x75, 1, 0xcc], // dec qword [rax]; jnz 1f; int3
        &[0xb8, 1, 0, 0, 0, 0xc3],          // 1: return true, to be called again
    ];
    let init_guards: &[&[u8]] = &[
        &[0x48, 0x39, 0xf7, 0x73, 12],      // 0: cmp rdi, rsi; jae 1f
        &[0xc7, 0x07, 1, 0, 0, 0],          // mov dword [rdi], 1
        &[0x48, 0x83, 0xc7, 4, 0xeb, 0xef], // add rdi, 4; jmp 0b
        &[0xc3],                            // 1: ret
    ];
    let random: &[&[u8]] = &[
        &[0x6a, 0, 0x48, 0x89, 0xe7],       // push 0; mov rdi, rsp
        &[0xbe, 8, 0, 0, 0, 0x31, 0xd2],    // mov esi, 8; xor edx, edx
        &[0xb8, 0x3e, 1, 0, 0, 0x0f, 0x05], // getrandom()
        &[0x58, 0xc3],                      // pop rax; ret
    ];
    let zero = vec![0x31, 0xc0, 0xc3]; // return 0
    [
        ("fuzz_json_data", append_line(RECORDS)),
        ("fuzz_flush", zero.clone()),
        ("fuzz_get_random", random.concat()),
        // Edges are counted but not told apart, so all modules have the offset 0.
        ("init_coverage_module", zero),
        ("notify_coverage", edge.concat()),
        ("__sanitizer_cov_trace_pc_guard_init", init_guards.concat()),
        ("__sanitizer_cov_trace_pc_guard_internal", edge.concat()),
        ("__sanitizer_cov_trace_pc_guard", edge.concat()),
        ("__sanitizer_cov_trace_pc", edge.concat()),
    ]
}

/// Returns the file. Its one page is mapped twice, because older loaders write to `PT_DYNAMIC`.
pub(in crate::linux) fn image() -> Vec<u8> {
    const DYNAMIC: u64 = 0x140;
    const HASH: u64 = 0x200;
    const SYMBOLS: u64 = 0x300;
    const STRINGS: u64 = 0x500;
    const CODE: u64 = 0x800;
    let (mut strings, mut symbols, mut code) = (b"\0libvoidstar.so\0".to_vec(), vec![0; 3], Vec::new());
    for (name, body) in functions() {
        // A global function in section 1.
        symbols.extend([strings.len() as u64 | 0x12 << 32 | 1 << 48, CODE + code.len() as u64, body.len() as u64]);
        strings.extend(name.bytes().chain([0]));
        code.extend(body);
    }
    let (page, count) = (PAGE as u64, symbols.len() as u32 / 3);
    #[rustfmt::skip]
    let headers = [
        u64::from_le_bytes(*b"\x7fELF\x02\x01\x01\0"), 0,
        3 | 62 << 16 | 1 << 32, 0, 64, 0,             // ET_DYN, x86-64, version; entry; offsets
        64 << 32 | 56 << 48, 4 | 64 << 16,            // header sizes and counts
        1 | 5 << 32, 0, 0, 0, page, page, page,       // PT_LOAD, readable and executable
        1 | 6 << 32, 0, page, page, page, page, page, // PT_LOAD, readable and writable
        2 | 6 << 32, DYNAMIC, page + DYNAMIC, page + DYNAMIC, 112, 112, 8, // PT_DYNAMIC
        0x6474_e551 | 6 << 32, 0, 0, 0, 0, 0, 16,     // PT_GNU_STACK, not executable
    ];
    // DT_HASH, DT_STRTAB, DT_SYMTAB, DT_STRSZ, DT_SYMENT, DT_SONAME
    let dynamic = [4, HASH, 5, STRINGS, 6, SYMBOLS, 10, strings.len() as u64, 11, 24, 14, 1];
    // One bucket, whose chain holds all symbols.
    let hash = [1, count, 1, 0].into_iter().chain(2..count).chain([0]).flat_map(u32::to_le_bytes).collect();
    let mut image = vec![0; PAGE];
    for (offset, bytes) in [
        (0, to_bytes(&headers)),
        (DYNAMIC, to_bytes(&dynamic)),
        (HASH, hash),
        (SYMBOLS, to_bytes(&symbols)),
        (STRINGS, strings),
        (CODE, code),
    ] {
        image[offset as usize..][..bytes.len()].copy_from_slice(&bytes);
    }
    image
}
