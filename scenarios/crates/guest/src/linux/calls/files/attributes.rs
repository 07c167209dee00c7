//! Extended attributes. The supervisor stores them, because tmpfs has no `user.` attributes before
//! Linux 6.6, and because the host's labels and ACLs must not reach guests.

use std::os::unix::fs::MetadataExt;

use nix::libc;

use super::lookup::{Handle, Target};
use super::privileges::CAPABILITIES;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, OK, Pointer, Reply, count, fail};
use crate::linux::state::credentials::Capability;
use crate::model::abi::{E2BIG, EACCES, EEXIST, EINVAL, ENAMETOOLONG, ENODATA, EOPNOTSUPP, EPERM, ERANGE, Errno};

const MAX_NAME: usize = 255;
const MAX_VALUE: usize = 65_536;

fn read_name(call: &Call, address: Pointer) -> Result<Vec<u8>, Errno> {
    match call.memory.read_path(address) {
        Ok(name) if name.is_empty() || name.len() > MAX_NAME => Err(ERANGE),
        Err(ENAMETOOLONG) => Err(ERANGE),
        result => result,
    }
}

/// Returns a value or a list of names. A capacity of 0 asks for its size.
fn store(call: &Call, bytes: &[u8], buffer: Pointer, capacity: usize) -> Reply {
    if capacity >= bytes.len() {
        call.memory.write(buffer, bytes)?;
    } else if capacity > 0 {
        return fail(ERANGE);
    }
    count(bytes.len())
}

impl Kernel {
    fn check_attribute(&self, call: &Call, file: &Handle, name: &[u8], writes: bool) -> Result<(), Errno> {
        let (denied, permission) = if writes { (EPERM, libc::S_IWUSR) } else { (ENODATA, libc::S_IRUSR) };
        match name.strip_prefix(b"user.") {
            None if name == CAPABILITIES && self.config.container.process.emulates_docker => {
                if writes && !self.credentials(call.tid).has(Capability::SetFcap) { Err(EPERM) } else { Ok(()) }
            }
            None if name.starts_with(b"trusted.") || name.starts_with(b"security.") => Err(denied),
            None => Err(EOPNOTSUPP),
            Some(_) if !file.metadata.is_file() && !file.metadata.is_dir() => Err(denied),
            Some(_) if file.metadata.mode() & permission == 0 && self.caller(call).user != 0 => Err(EACCES),
            Some(_) if writes && !self.is_writable_device(file.metadata.dev()) => Err(EOPNOTSUPP),
            Some([]) => Err(EINVAL),
            Some(_) => Ok(()),
        }
    }

    fn attribute_to_change(
        &mut self,
        call: &Call,
        target: Target,
        name: Pointer,
    ) -> Result<(Handle, Vec<u8>), Failure> {
        let (file, name) = (self.find_writable(call, target)?, read_name(call, name)?);
        self.check_attribute(call, &file, &name, true)?;
        Ok((file, name))
    }

    pub(in crate::linux::calls) fn getxattr(
        &mut self,
        call: &Call,
        target: Target,
        name: Pointer,
        buffer: Pointer,
        capacity: usize,
    ) -> Reply {
        let (file, name) = (self.find_target(call, target)?, read_name(call, name)?);
        self.check_attribute(call, &file, &name, false)?;
        let value = self.files.inodes.get(&file.key()).and_then(|inode| inode.attributes.get(&name));
        store(call, value.ok_or(ENODATA)?, buffer, capacity)
    }

    pub(in crate::linux::calls) fn listxattr(
        &mut self,
        call: &Call,
        target: Target,
        buffer: Pointer,
        capacity: usize,
    ) -> Reply {
        let file = self.find_target(call, target)?.key();
        let names = self.files.inodes.get(&file).into_iter().flat_map(|inode| inode.attributes.keys());
        store(call, &names.flat_map(|name| name.iter().copied().chain([0])).collect::<Vec<u8>>(), buffer, capacity)
    }

    pub(in crate::linux::calls) fn setxattr(
        &mut self,
        call: &Call,
        target: Target,
        name: Pointer,
        value: Pointer,
        len: usize,
        flags: i32,
    ) -> Reply {
        if flags & !(libc::XATTR_CREATE | libc::XATTR_REPLACE) != 0 {
            return fail(EINVAL);
        } else if len > MAX_VALUE {
            return fail(E2BIG);
        }
        let ((file, name), value) = (self.attribute_to_change(call, target, name)?, call.memory.read(value, len)?);
        let inode = self.file_inode(file.key());
        let old = match inode.attributes.get(&name) {
            Some(_) if flags & libc::XATTR_CREATE != 0 => return fail(EEXIST),
            None if flags & libc::XATTR_REPLACE != 0 => return fail(ENODATA),
            _ => inode.set_attribute(&name, value)?,
        };
        self.data.before_change(&file.host_path(), &file.metadata)?;
        self.data.change_attribute(file.key(), &name, old);
        self.record_change(&file, libc::IN_ATTRIB);
        OK
    }

    pub(in crate::linux::calls) fn removexattr(&mut self, call: &Call, target: Target, name: Pointer) -> Reply {
        let (file, name) = self.attribute_to_change(call, target, name)?;
        let old = self.file_inode(file.key()).attributes.remove(&name).ok_or(ENODATA)?;
        self.data.before_change(&file.host_path(), &file.metadata)?;
        self.data.change_attribute(file.key(), &name, Some(old));
        self.record_change(&file, libc::IN_ATTRIB);
        OK
    }

    /// Undoes the changes that a power loss has lost, before the files get new inodes.
    pub(in crate::linux) fn revert_lost_attributes(&mut self) {
        self.swap_shared_inodes();
        for (inode, name, value) in self.data.take_lost_attributes() {
            let Some(file) = self.data.latest_key(inode) else { continue };
            let attributes = &mut self.file_inode(file).attributes;
            match value {
                Some(value) => attributes.insert(name, value),
                None => attributes.remove(&name),
            };
        }
        self.swap_shared_inodes();
    }
}
