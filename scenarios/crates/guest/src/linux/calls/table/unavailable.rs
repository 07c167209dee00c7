//! The calls that always fail, as in a container on Linux 6.1 with few optional features.

use syscalls::Sysno;

use super::entry::{Entry, refused};
use crate::model::abi::{ENOSYS, EPERM};

macro_rules! refuse_all {
    ($errno:ident: $($name:ident),*) => { &[$(refused(Sysno::$name, $errno)),*] };
}

pub(super) const PRIVILEGED: &[Entry] = refuse_all! { EPERM:
    acct, bpf, delete_module, finit_module, fsconfig, fsmount, fsopen, fspick, init_module, ioperm, iopl,
    kexec_file_load, kexec_load, mount, mount_setattr, move_mount, open_tree, perf_event_open, pidfd_getfd,
    pivot_root, ptrace, reboot, setdomainname, sethostname, setns, settimeofday, swapoff, swapon, syslog, umount2,
    vhangup
};

pub(super) const OPTIONAL: &[Entry] = refuse_all! { ENOSYS:
    add_key, futex_waitv, kcmp, keyctl, landlock_add_rule, landlock_create_ruleset, landlock_restrict_self,
    mq_getsetattr, mq_notify, mq_open, mq_timedreceive, mq_timedsend, mq_unlink, quotactl, quotactl_fd, request_key,
    rseq, seccomp
};

pub(super) const OBSOLETE: &[Entry] = refuse_all! { ENOSYS:
    _sysctl, afs_syscall, create_module, epoll_ctl_old, epoll_wait_old, get_kernel_syms, get_thread_area, getpmsg,
    lookup_dcookie, nfsservctl, putpmsg, query_module, security, set_thread_area, sysfs, tuxcall, uselib, ustat,
    vserver
};

pub(super) const NEWER: &[Entry] = refuse_all! { ENOSYS:
    cachestat, file_getattr, file_setattr, futex_requeue, futex_wait, futex_wake, getxattrat, listmount,
    listxattrat, lsm_get_self_attr, lsm_list_modules, lsm_set_self_attr, map_shadow_stack, mseal, open_tree_attr,
    removexattrat, setxattrat, statmount, uprobe, uretprobe
};
