//! The root file system of a machine: an image or the host's read-only directories, and private
//! ones in memory.

mod etc;
mod host;
pub(in crate::linux) mod members;
mod mounts;
mod opaque;
mod overlay;
pub(in crate::linux) mod paths;
mod project;
mod shared;
mod volatile;
mod volumes;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use nix::libc;
use nix::unistd::Pid;
use syscalls::Sysno;

use self::host::resolve;
pub(in crate::linux) use self::opaque::DirectoryChange;
pub(crate) use self::overlay::index_image;
pub(in crate::linux) use self::overlay::{Overlay, image_inode, project_id};
use self::paths::set_mode;
pub(crate) use self::shared::SharedDisk;
pub(in crate::linux) use self::volumes::Store;
use super::Arg::{Data, Number};
use super::refusal::refusal;
use super::{Sandbox, path};
use crate::container::{Source, Volume};
use crate::linux::tracing::memory::to_bytes;
use crate::linux::x86_64::vdso::{self, ClockPage};
use crate::linux::x86_64::voidstar;
use crate::model::metadata::{FIXED_TIME, Inode, Owner};
use crate::{Config, Error, HOST_COMMANDS, SCENARIO};

/// Where the host's root is during the set-up. Afterwards it holds the targets of some links in
/// `/proc`, and cannot be listed.
pub(in crate::linux) const HOST: &str = "/.host";

/// The mount point for the host's `/proc/PID` of one guest process.
pub(in crate::linux) const HOST_PROCESS: &str = "/.host/process";

/// The host's `/etc`. The machine's own links to its entries, except for those that it replaces.
const HOST_ETC: &str = "/.etc";

/// Where the machine's disk is during the set-up.
const DISK: &str = "/.disk";

/// The directories that a reboot empties. With an image, only those in `/dev` exist.
const TEMPORARY: [&str; 5] = ["/tmp", "/run", "/dev/shm", "/var/tmp", crate::OUTPUT];

/// The symbolic links that lead into `/proc`.
pub(in crate::linux) const PROC_LINKS: [(&str, &str); 5] = [
    ("/dev/fd", "/proc/self/fd"),
    ("/dev/stdin", "/proc/self/fd/0"),
    ("/dev/stdout", "/proc/self/fd/1"),
    ("/dev/stderr", "/proc/self/fd/2"),
    ("/etc/mtab", "/proc/self/mounts"),
];

pub(in crate::linux) const KERNEL_RELEASE: &str = "6.1.0";

pub(in crate::linux) struct Root {
    pub(in crate::linux) clock: ClockPage,
    /// The devices of the file systems in memory.
    pub(in crate::linux) devices: Vec<u64>,
    /// The device of `/dev`. Without an image, it is that of the root.
    pub(in crate::linux) dev_device: u64,
    pub(in crate::linux) mounts: Vec<Mount>,
    /// The directory `/`.
    pub(in crate::linux) top: Handle,
    pub(in crate::linux) proc: Handle,
    pub(in crate::linux) sys: Handle,
    /// The directory [`HOST`].
    pub(in crate::linux) hidden: Handle,
    temporary: Vec<(PathBuf, Handle)>,
    /// Those of `temporary` that a container has as a tmpfs.
    container_tmpfs: Vec<PathBuf>,
    /// An image's `/dev`, and its initial entries.
    dev: Option<(Handle, Vec<PathBuf>)>,
    /// The volumes that follow the durability model.
    pub(in crate::linux) disk: Store,
    /// The inodes of `disk` that are mounted or are mount points, and so cannot be replaced.
    pub(in crate::linux) mounted_inodes: BTreeSet<u64>,
    pub(in crate::linux) shared: Option<Rc<RefCell<Store>>>,
    /// The volumes that start as layers, unless they are shared.
    pub(in crate::linux) layered: Option<Store>,
    /// The device of the scenario's files, if they are writable.
    pub(in crate::linux) project_device: Option<u64>,
    /// The device of the home directory, likewise.
    pub(in crate::linux) home_device: Option<u64>,
    /// Those of the image, the project, `layered` and `shared` that exist and are overlays.
    pub(in crate::linux) overlays: Vec<Rc<Overlay>>,
    /// The targets of the container's read-only binds.
    pub(in crate::linux) binds: Vec<PathBuf>,
}

/// An entry of the mount table that guests see.
pub(in crate::linux) struct Mount {
    pub(in crate::linux) path: PathBuf,
    pub(in crate::linux) file_system: &'static str,
    /// The index in [`Root::devices`], or `None` for the host's files.
    pub(in crate::linux) device: Option<usize>,
    pub(in crate::linux) is_read_only: bool,
}

/// An open directory of the machine. Later mounts and a guest's symbolic links cannot redirect it.
#[derive(Clone)]
pub(in crate::linux) struct Handle {
    directory: Rc<File>,
    pub(in crate::linux) device: u64,
}

impl Handle {
    pub(in crate::linux) fn directory(&self) -> &File {
        &self.directory
    }

    pub(in crate::linux) fn path(&self) -> PathBuf {
        format!("/proc/self/fd/{}", self.directory.as_raw_fd()).into()
    }
}

impl Root {
    /// Creates the namespaces and the file system of a machine, and `shared` at its first use.
    pub(in crate::linux) fn create(config: &Config, shared: &mut Option<SharedDisk>) -> Result<(Sandbox, Root), Error> {
        let mut sources = config.container.mounts.iter().map(|mount| &mount.source);
        let shares = sources.any(|source| matches!(source, Source::Volume(Volume { is_shared: true, .. })));
        if shares && shared.is_none() {
            *shared = Some(SharedDisk::new(config)?);
        }
        let mut shared = shared.as_mut().filter(|_| shares);
        let inherited = shared.as_mut().map(|shared| shared.detached_mount()).transpose()?;
        let mut sandbox = Sandbox::new(config, inherited)?;
        let root = sandbox.build_root(config, shared.map(|shared| Rc::clone(&shared.store)))?;
        Ok((sandbox, root))
    }

    pub(in crate::linux) fn is_shared(&self, device: u64) -> bool {
        self.shared.as_ref().is_some_and(|shared| shared.borrow().root.device == device)
    }

    /// Returns the `statfs` type of a host device, if it holds `/proc` or `/sys`.
    pub(in crate::linux) fn pseudo_file_system(&self, device: u64) -> Option<u64> {
        let types = [(&self.proc, libc::PROC_SUPER_MAGIC), (&self.sys, libc::SYSFS_MAGIC)];
        types.into_iter().find(|(handle, _)| handle.device == device).map(|(_, magic)| magic as u64)
    }
}

pub(in crate::linux) fn sorted_entries(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let mut entries = fs::read_dir(directory)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    entries.sort();
    Ok(entries)
}

impl Sandbox {
    fn build_root(&mut self, config: &Config, shared: Option<Rc<RefCell<Store>>>) -> Result<Root, Error> {
        self.leave_host_root().map_err(|error| refusal("mounting", error))?;
        let image = config.container.image.as_deref();
        let overlays = Vec::from_iter(image.map(|image| self.enter_image(image, config.limits.disk)).transpose()?);
        self.create_devices()?;
        self.restrict(HOST, libc::MOUNT_ATTR_NODEV)?;
        let locate = |path: &str| if image.is_some() { path.into() } else { resolve(path) };
        let temporary = TEMPORARY.into_iter().filter(|path| image.is_none() || path.starts_with("/dev/"));
        let temporary: Vec<PathBuf> = temporary.map(locate).collect();
        let writable: Vec<PathBuf> = config.writable.iter().map(|path| locate(path)).collect();
        let mut read_only = Vec::new();
        if image.is_none() {
            let targets = config.container.mounts.iter().map(|mount| resolve(&mount.target));
            let library = config.container.has_voidstar.then(|| resolve(voidstar::PATH));
            let targets: Vec<PathBuf> = targets.filter(|path| !path.exists()).chain(library).collect();
            let missing = temporary.iter().chain(&writable).filter(|path| !path.is_dir()).chain(&targets);
            read_only.extend(["/", "/etc", "/dev", HOST_COMMANDS].map(PathBuf::from));
            self.show_host(&missing.collect::<Vec<_>>(), &mut read_only)?;
            self.link_commands(config)?;
        }
        let mut root = Root { shared, overlays, ..self.mount_private(config, temporary)? };
        self.show_mounts(&mut root, config)?;
        self.write_etc(config)?;
        if config.container.process.emulates_docker {
            self.write("/.dockerenv", b"")?;
        }
        if config.container.has_voidstar {
            self.unlink(voidstar::PATH)?;
            self.write(voidstar::PATH, &voidstar::image())?;
        }
        if config.container.supports_harness {
            self.write(crate::STOP_FAULTS, &voidstar::stop_faults())?;
            set_mode(&self.host_path(crate::STOP_FAULTS), 0o755)?;
        }
        config.container.files.iter().try_for_each(|(path, content)| self.write(path, content.as_bytes()))?;
        for (link, target) in PROC_LINKS {
            symlink(target, self.unlink(link)?)?;
        }
        // These are opened first, because a volume may cover one.
        let read_only = read_only.iter().map(|directory| self.handle(directory)).collect::<io::Result<Vec<_>>>()?;
        self.mount_all(&mut root, config, &writable)?;
        if image.is_some() {
            let dev = self.handle("/dev")?;
            let entries = sorted_entries(&dev.path())?;
            root.dev = Some((dev, entries));
        }
        self.unmount(HOST)?;
        root.hidden = self.handle(HOST)?;
        fs::create_dir(self.host_path(HOST_PROCESS))?;
        root.hidden.directory.set_permissions(Permissions::from_mode(0o311))?;
        self.create_directory(Path::new(&config.working_directory));
        let parents = Path::new(&config.working_directory).ancestors();
        let is_read_only = image.is_none() && root.project_device.is_none();
        for directory in parents.filter(|path| is_read_only && path.starts_with(SCENARIO)) {
            // This fails for a directory of the host, which is read-only already.
            let _ = set_mode(&self.host_path(self.resolve(directory)?), 0o555);
        }
        read_only.iter().try_for_each(|directory| set_mode(&directory.path(), 0o555))?;
        Ok(root)
    }

    /// Mounts the file systems that every machine has.
    fn mount_private(&mut self, config: &Config, temporary: Vec<PathBuf>) -> Result<Root, Error> {
        let has_image = config.container.image.is_some();
        self.unlink(DISK)?;
        self.mount_tmpfs(&self.make_directory(DISK)?, config.limits.disk)?;
        let mut disk = Store::new(self.handle(DISK)?);
        let top = self.handle("/")?;
        let mut devices = vec![top.device, disk.root.device];
        let mut mounts = vec![Mount { path: "/".into(), file_system: "ext4", device: Some(0), is_read_only: false }];
        let mut mount = |path: &Path, file_system, size| {
            self.create_directory(path);
            self.mount_tmpfs(path, size)?;
            let handle = self.handle(path)?;
            mounts.push(Mount { path: path.to_owned(), file_system, device: Some(devices.len()), is_read_only: false });
            devices.push(handle.device);
            Ok::<_, Error>(handle)
        };
        let temporary = temporary.into_iter().map(|path| {
            let file_system = if path.ends_with("tmp") { "ext4" } else { "tmpfs" };
            mount(&path, file_system, config.limits.disk).map(|handle| (path, handle))
        });
        let temporary: Vec<_> = temporary.collect::<Result<_, _>>()?;
        let (proc, sys) = (mount(Path::new("/proc"), "proc", 1 << 30)?, mount(Path::new("/sys"), "sysfs", 16 << 20)?);
        for directory in ["/proc", "/sys"] {
            // The handles still refer to the writable mounts below.
            self.call(Sysno::mount, &[path(directory), path(directory), Number(0), Number(libc::MS_BIND)])?;
            self.restrict(directory, libc::MOUNT_ATTR_RDONLY)?;
        }
        if has_image {
            // Overlayfs need not give its root the inode number of the image's.
            let key = (top.device, top.directory.metadata()?.ino());
            disk.inodes.insert(key, Inode::new(FIXED_TIME, Owner { user: 0, group: 0 }));
            devices.push(self.handle("/dev")?.device);
            temporary.iter().try_for_each(|(_, handle)| set_mode(&handle.path(), 0o1777))?;
        }
        let library = self.unlink(vdso::PATH)?;
        self.write(vdso::PATH, &vdso::image())?;
        let clock = ClockPage::map(&File::options().read(true).write(true).open(library)?)?;
        let (hidden, (mounted_inodes, shared, binds)) = (self.handle(HOST)?, Default::default());
        let dev_device = self.handle("/dev")?.device;
        Ok(Root {
            clock,
            devices,
            dev_device,
            mounts,
            top,
            proc,
            sys,
            hidden,
            temporary,
            container_tmpfs: vec!["/dev/shm".into()],
            dev: None,
            disk,
            mounted_inodes,
            shared,
            binds,
            layered: None,
            project_device: None,
            home_device: None,
            overlays: Vec::new(),
        })
    }

    fn create_devices(&mut self) -> Result<(), Error> {
        // A read of these devices that escapes the supervisor is still deterministic.
        for (name, source) in
            [("null", "null"), ("zero", "zero"), ("full", "full"), ("random", "zero"), ("urandom", "zero")]
        {
            self.write(&format!("/dev/{name}"), b"")?;
            self.bind(Path::new(&format!("/dev/{source}")), Path::new(&format!("/dev/{name}")))?;
        }
        // Guests have their own session, so this is never the user's terminal.
        let terminal = Path::new("/dev/tty");
        if terminal.exists() {
            self.show(terminal, terminal)?;
        }
        fs::create_dir(self.host_path("/dev/pts"))?;
        let options = path("newinstance,ptmxmode=666,mode=620,max=256");
        self.call(Sysno::mount, &[path("devpts"), path("/dev/pts"), path("devpts"), Number(0), options])?;
        Ok(symlink("pts/ptmx", self.host_path("/dev/ptmx"))?)
    }

    /// Creates a directory and its parents, with symbolic links resolved inside the machine. The
    /// first use of the directory reports a failure.
    fn create_directory(&mut self, directory: &Path) {
        for directory in directory.ancestors().collect::<Vec<_>>().into_iter().rev().skip(1) {
            let _ = self.call(Sysno::mkdir, &[path(directory), Number(0o755)]);
        }
    }

    fn handle(&self, directory: impl AsRef<Path>) -> io::Result<Handle> {
        let directory = File::open(self.host_path(directory))?;
        Ok(Handle { device: directory.metadata()?.dev(), directory: Rc::new(directory) })
    }

    /// Mounts the host's `/proc/PID` of a guest at [`HOST_PROCESS`], in place of the previous one.
    pub(in crate::linux) fn mount_process(&mut self, process: Pid) -> Result<(), Error> {
        let _ = self.unmount(HOST_PROCESS);
        let source = process.to_string();
        self.call(Sysno::mount, &[path(&source), path(HOST_PROCESS), Number(0), Number(libc::MS_BIND)]).map(drop)
    }

    fn leave_host_root(&mut self) -> Result<(), Error> {
        let private = Number(libc::MS_REC | libc::MS_PRIVATE);
        self.call(Sysno::mount, &[Number(0), path("/"), Number(0), private])?;
        self.mount_tmpfs(Path::new("/tmp"), 64 << 20)?;
        let old_root = format!("/tmp{HOST}");
        self.call(Sysno::mkdir, &[path(&old_root), Number(0o755)])?;
        self.call(Sysno::pivot_root, &[path("/tmp"), path(&old_root)])?;
        // The machine's own `/proc` will cover the host's. Only `init` keeps it, as its directory.
        self.show(Path::new("/proc"), Path::new("/proc"))?;
        self.call(Sysno::chdir, &[path("/proc")])?;
        self.restrict(HOST, libc::MOUNT_ATTR_RDONLY | libc::MOUNT_ATTR_NOSUID)
    }

    /// Sets attributes on all mounts in a directory. Later bind mounts inherit them.
    fn restrict(&mut self, directory: &str, attributes: u64) -> Result<(), Error> {
        self.set_attributes(Path::new(directory), attributes, libc::AT_RECURSIVE)
    }

    fn set_attributes(&mut self, mount: &Path, attributes: u64, flags: i32) -> Result<(), Error> {
        let (attributes, flags) = (to_bytes(&[attributes, 0, 0, 0]), Number(flags as u64));
        self.call(Sysno::mount_setattr, &[Number(0), path(mount), flags, Data(&attributes), Number(32)]).map(drop)
    }

    fn mount_tmpfs(&mut self, target: &Path, size: u64) -> Result<(), Error> {
        let options = format!("size={size},nr_inodes={},mode=755", size / 4096 + 1024);
        self.call(Sysno::mount, &[path("tmpfs"), path(target), path("tmpfs"), Number(0), path(&options)]).map(drop)
    }

    fn unmount(&mut self, target: &str) -> Result<(), Error> {
        self.call(Sysno::umount2, &[path(target), Number(libc::MNT_DETACH as u64)]).map(drop)
    }

    fn bind_inside(&mut self, source: &Path, target: &Path) -> Result<(), Error> {
        self.call(Sysno::mount, &[path(source), path(target), Number(0), Number(libc::MS_BIND | libc::MS_REC)])
            .map(drop)
    }

    fn bind(&mut self, source: &Path, target: &Path) -> Result<(), Error> {
        let bound = self.bind_inside(&Path::new(HOST).join(source.strip_prefix("/").unwrap_or(source)), target);
        bound.map_err(|error| Error(format!("cannot show {} to guests: {error}", source.display())))
    }

    /// Mounts a file or directory of the host.
    fn show(&mut self, source: &Path, target: &Path) -> Result<(), Error> {
        self.bind(source, &self.make_mount_point(target, source.is_dir())?)
    }
}
