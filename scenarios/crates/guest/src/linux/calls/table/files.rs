//! The entries for files and directories.

use nix::libc::{AT_FDCWD, AT_SYMLINK_NOFOLLOW, O_CREAT, O_TRUNC, O_WRONLY};
use syscalls::Sysno::*;

use super::entry::{Entry, call, native, refused};
use crate::linux::calls::files::Layout::{Dirent, Dirent64};
use crate::linux::calls::files::Target::{self, At, Descriptor};
use crate::linux::calls::files::TimeFormat::{Seconds, Timespec, Timeval};
use crate::linux::state::call::{Fd, Pointer};
use crate::model::abi::ENOSYS;

const DIRECT_IO: &str = "`O_DIRECT` needs no alignment on the host's files. `F_GETFL` does not report `O_NOATIME`.";
const STATUS: &str = "Mappings, FIFOs and reads of symbolic links do not update times.";
const FREE_SPACE: &str = "Space that `fallocate` has reserved counts as free.";
const OWNER: &str = "The owner affects access to the file only in an image.";
const ATTRIBUTES: &str = "Only `user.` attributes can be set.";

#[rustfmt::skip]
pub(super) const FILES: &[Entry] = &[
    call!(open(path: Pointer, flags: i32) => open(AT_FDCWD, path, flags)).opens_file().trace("sx").partial(DIRECT_IO),
    call!(openat(directory: Fd, path: Pointer, flags: i32) => open(directory, path, flags)).opens_file().trace("nsx")
        .partial(DIRECT_IO),
    call!(openat2(directory: Fd, path: Pointer, how: Pointer, size: usize) => openat2(directory, path, how, size))
        .opens_file().trace("nsxn")
        .partial("As `openat`. `RESOLVE_CACHED` fails with `EAGAIN`. The links in `/proc` may not count as magic."),
    call!(creat(path: Pointer) => open(AT_FDCWD, path, O_CREAT | O_TRUNC | O_WRONLY)).opens_file().trace("sx"),
    call!(stat(path: Pointer, status: Pointer) => stat(Target::path(path), status)).free().trace("sx").partial(STATUS),
    call!(lstat(path: Pointer, status: Pointer) => stat(Target::link(path), status)).free().trace("sx").partial(STATUS),
    call!(fstat(fd: Fd, status: Pointer) => stat(Descriptor(fd), status)).free().trace("nx").partial(STATUS),
    call!(newfstatat(directory: Fd, path: Pointer, status: Pointer, flags: i32)
        => stat(At(directory, path, flags), status)).free().trace("nsx").partial(STATUS),
    call!(statx(directory: Fd, path: Pointer, flags: i32, mask: u32, status: Pointer)
        => statx(directory, path, flags, mask, status)).free().trace("nsxx")
        .partial("As `stat`. Reports no mount id and no `STATX_ATTR_` flags."),
    call!(statfs(path: Pointer, status: Pointer) => statfs(Target::path(path), status)).free().trace("sx")
        .partial(FREE_SPACE),
    call!(fstatfs(fd: Fd, status: Pointer) => statfs(Descriptor(fd), status)).free().trace("nx").partial(FREE_SPACE),
    call!(readlink(path: Pointer) => look_up(Target::link(path))).free().trace("sx"),
    call!(readlinkat(directory: Fd, path: Pointer) => look_up(At(directory, path, AT_SYMLINK_NOFOLLOW))).free()
        .trace("nsx"),
    call!(truncate(path: Pointer, len: u64) => set_size(Target::path(path), len)).trace("sn"),
    call!(ftruncate(fd: Fd, len: u64) => set_size(Descriptor(fd), len)).trace("nn"),
    call!(fallocate(fd: Fd, mode: i32, offset: u64, len: u64) => reserve(fd, mode, offset, len)).trace("nxnn")
        .partial("Reserves no space. `FALLOC_FL_COLLAPSE_RANGE` and `FALLOC_FL_INSERT_RANGE` fail with `EOPNOTSUPP`."),
    call!(access(path: Pointer, mode: i32) => access(AT_FDCWD, path, mode, 0)).free().trace("sx"),
    call!(faccessat(directory: Fd, path: Pointer, mode: i32) => access(directory, path, mode, 0)).free()
        .trace("nsx"),
    call!(faccessat2(directory: Fd, path: Pointer, mode: i32, flags: i32) => access(directory, path, mode, flags))
        .free().trace("nsxx"),
    native(umask),
    call!(chmod(path: Pointer) => chmod(Target::path(path))).trace("sx"),
    call!(fchmod(fd: Fd) => chmod(Descriptor(fd))).trace("nx"),
    call!(fchmodat(directory: Fd, path: Pointer) => chmod(At(directory, path, 0))).trace("nsx"),
    call!(chown(path: Pointer, user: u32, group: u32) => chown(Target::path(path), user, group)).trace("snn")
        .partial(OWNER),
    call!(lchown(path: Pointer, user: u32, group: u32) => chown(Target::link(path), user, group)).trace("snn")
        .partial(OWNER),
    call!(fchown(fd: Fd, user: u32, group: u32) => chown(Descriptor(fd), user, group)).trace("nnn").partial(OWNER),
    call!(fchownat(directory: Fd, path: Pointer, user: u32, group: u32, flags: i32)
        => chown(At(directory, path, flags), user, group)).trace("nsnnx").partial(OWNER),
    call!(utime(path: Pointer, new: Pointer) => set_times(Target::path(path), new, Seconds)).trace("sx"),
    call!(utimes(path: Pointer, new: Pointer) => set_times(Target::path(path), new, Timeval)).trace("sx"),
    call!(futimesat(directory: Fd, path: Pointer, new: Pointer) => set_times(At(directory, path, 0), new, Timeval))
        .trace("nsx"),
    call!(utimensat(directory: Fd, path: Pointer, new: Pointer, flags: i32)
        => set_times(At(directory, path, flags), new, Timespec)).trace("nsxx"),
    call!(getxattr(path: Pointer, name: Pointer, value: Pointer, len: usize)
        => getxattr(Target::path(path), name, value, len)).free().trace("ssxn"),
    call!(lgetxattr(path: Pointer, name: Pointer, value: Pointer, len: usize)
        => getxattr(Target::link(path), name, value, len)).free().trace("ssxn"),
    call!(fgetxattr(fd: Fd, name: Pointer, value: Pointer, len: usize)
        => getxattr(Descriptor(fd), name, value, len)).free().trace("nsxn"),
    call!(listxattr(path: Pointer, names: Pointer, len: usize)
        => listxattr(Target::path(path), names, len)).free().trace("sxn"),
    call!(llistxattr(path: Pointer, names: Pointer, len: usize)
        => listxattr(Target::link(path), names, len)).free().trace("sxn"),
    call!(flistxattr(fd: Fd, names: Pointer, len: usize)
        => listxattr(Descriptor(fd), names, len)).free().trace("nxn"),
    call!(setxattr(path: Pointer, name: Pointer, value: Pointer, len: usize, flags: i32)
        => setxattr(Target::path(path), name, value, len, flags)).trace("ssbnx").partial(ATTRIBUTES),
    call!(lsetxattr(path: Pointer, name: Pointer, value: Pointer, len: usize, flags: i32)
        => setxattr(Target::link(path), name, value, len, flags)).trace("ssbnx").partial(ATTRIBUTES),
    call!(fsetxattr(fd: Fd, name: Pointer, value: Pointer, len: usize, flags: i32)
        => setxattr(Descriptor(fd), name, value, len, flags)).trace("nsbnx").partial(ATTRIBUTES),
    call!(removexattr(path: Pointer, name: Pointer) => removexattr(Target::path(path), name)).trace("ss"),
    call!(lremovexattr(path: Pointer, name: Pointer) => removexattr(Target::link(path), name)).trace("ss"),
    call!(fremovexattr(fd: Fd, name: Pointer) => removexattr(Descriptor(fd), name)).trace("ns"),
    call!(inotify_init() => inotify_init(0)).trace(""),
    call!(inotify_init1(flags: i32) => inotify_init(flags)).trace("x"),
    call!(inotify_add_watch(fd: Fd, path: Pointer, mask: u32) => add_watch(fd, path, mask)).trace("nsx")
        .partial("`execve` and the use of FIFOs cause no events. A mapping does not delay a close event."),
    call!(inotify_rm_watch(fd: Fd, id: i32) => remove_watch(fd, id)).trace("nn"),
    refused(fanotify_init, ENOSYS),
    refused(fanotify_mark, ENOSYS),
    refused(fchmodat2, ENOSYS),
    refused(name_to_handle_at, ENOSYS),
    refused(open_by_handle_at, ENOSYS),
];

#[rustfmt::skip]
pub(super) const DIRECTORIES: &[Entry] = &[
    native(getcwd),
    call!(chdir(path: Pointer) => look_up(Target::path(path))).free().trace("s"),
    native(fchdir),
    call!(chroot(path: Pointer) => chroot(Target::path(path))).trace("s")
        .partial("Fails with `EPERM`, except for user 0 and the root of an image."),
    call!(getdents(fd: Fd, entries: Pointer, len: u32) => getdents(fd, entries, len, Dirent)).free().trace("nxn"),
    call!(getdents64(fd: Fd, entries: Pointer, len: u32) => getdents(fd, entries, len, Dirent64)).free().trace("nxn"),
    call!(mknod(path: Pointer, mode: u32) => make_node((AT_FDCWD, path), mode)).trace("sx"),
    call!(mknodat(directory: Fd, path: Pointer, mode: u32) => make_node((directory, path), mode)).trace("nsx"),
    call!(mkdir(path: Pointer) => make_directory((AT_FDCWD, path))).trace("sx"),
    call!(mkdirat(directory: Fd, path: Pointer) => make_directory((directory, path))).trace("nsx"),
    call!(rmdir(path: Pointer) => remove_entry((AT_FDCWD, path))).trace("s"),
    call!(unlink(path: Pointer) => remove_entry((AT_FDCWD, path))).trace("s"),
    call!(unlinkat(directory: Fd, path: Pointer) => remove_entry((directory, path))).trace("nsx"),
    call!(link(from: Pointer, to: Pointer) => make_hard_link((AT_FDCWD, from), (AT_FDCWD, to), 0)).trace("ss"),
    call!(linkat(from_directory: Fd, from: Pointer, to_directory: Fd, to: Pointer, flags: i32)
        => make_hard_link((from_directory, from), (to_directory, to), flags)).trace("nsns"),
    call!(symlink(_target: Pointer, path: Pointer) => make_link((AT_FDCWD, path))).trace("ss"),
    call!(symlinkat(_target: Pointer, directory: Fd, path: Pointer) => make_link((directory, path))).trace("sns"),
    call!(rename(from: Pointer, to: Pointer) => move_entry((AT_FDCWD, from), (AT_FDCWD, to), 0)).trace("ss"),
    call!(renameat(from_directory: Fd, from: Pointer, to_directory: Fd, to: Pointer)
        => move_entry((from_directory, from), (to_directory, to), 0)).trace("nsns"),
    call!(renameat2(from_directory: Fd, from: Pointer, to_directory: Fd, to: Pointer, flags: u32)
        => move_entry((from_directory, from), (to_directory, to), flags)).trace("nsnsx")
        .partial("`RENAME_WHITEOUT` fails with `EINVAL`."),
];
