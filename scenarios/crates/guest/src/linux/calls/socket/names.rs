//! The names of Unix sockets. A path is a real inode, so that it can be renamed and removed.

use nix::libc;
use syscalls::Sysno;

use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure};
use crate::linux::state::sockets::Key;
use crate::linux::tracing::identity::file_id;
use crate::linux::x86_64::vdso::SCRATCH_ADDRESS;
use crate::model::abi::{EACCES, EADDRINUSE, ECONNREFUSED, EEXIST, EINVAL};
use crate::model::unix::{Endpoint, UnixSocket};

impl Kernel {
    /// Returns `false` if the name is taken.
    fn claim_name(&mut self, key: Key, socket: &UnixSocket, name: Vec<u8>) -> bool {
        let is_free = match self.shared_names(&key) {
            Some((shared, machine)) => shared.claim(key, machine, socket.endpoint()),
            None => self.sockets.names.claim(key, socket.endpoint()),
        };
        if is_free {
            socket.set_name(name);
        }
        is_free
    }

    fn autobind(&mut self, socket: &UnixSocket) {
        while socket.name().is_empty() {
            let names = &mut self.sockets.names;
            names.autobinds = names.autobinds.wrapping_add(1);
            let name = format!("\0{:05x}", names.autobinds).into_bytes();
            self.claim_name(self.abstract_key(socket, &name), socket, name);
        }
    }

    fn abstract_key(&self, socket: &UnixSocket, name: &[u8]) -> Key {
        Key::Abstract(self.config.network.namespace_owner, socket.framing(), name.to_vec())
    }

    /// Returns the key of a name, and whether the user may connect to it.
    fn unix_key(&mut self, call: &Call, socket: &UnixSocket, name: &[u8]) -> Result<(Key, bool), Failure> {
        if *name.first().ok_or(EINVAL)? == 0 {
            return Ok((self.abstract_key(socket, name), true));
        }
        call.memory.write(SCRATCH_ADDRESS, &[name, &[0]].concat())?;
        self.execute(call, Sysno::stat, &[SCRATCH_ADDRESS, SCRATCH_ADDRESS])?;
        let [device, inode, _, mode] = call.memory.read_words(SCRATCH_ADDRESS)?;
        call.memory.write(SCRATCH_ADDRESS, &[0; size_of::<libc::stat>()])?; // These are host values.
        Ok((
            Key::Path(device, file_id(device, inode)),
            mode as u32 & libc::S_IWUSR != 0 || self.socket_credentials(call).user == 0,
        ))
    }

    pub(super) fn bind_unix(&mut self, call: &Call, socket: &UnixSocket, name: Vec<u8>) -> Result<(), Failure> {
        if name.is_empty() {
            self.autobind(socket);
            return Ok(());
        } else if !socket.name().is_empty() {
            return Err(EINVAL.into());
        } else if name[0] != 0 {
            call.memory.write(SCRATCH_ADDRESS, &[&name[..], &[0]].concat())?;
            match self.execute(call, Sysno::mknod, &[SCRATCH_ADDRESS, (libc::S_IFSOCK | 0o777).into()]) {
                Err(Failure::Errno(EEXIST)) => return Err(EADDRINUSE.into()),
                other => other?,
            };
            self.record_socket(call, &name)?;
            self.note_created(call, &name);
        }
        let (key, _) = self.unix_key(call, socket, &name)?;
        if self.claim_name(key, socket, name) { Ok(()) } else { Err(EADDRINUSE.into()) }
    }

    /// Looks up the destination of a socket, which `SO_PASSCRED` makes take a name of its own.
    pub(super) fn find_unix(&mut self, call: &Call, socket: &UnixSocket, name: &[u8]) -> Result<Endpoint, Failure> {
        if socket.options().pass_credentials {
            self.autobind(socket);
        }
        let (key, true) = self.unix_key(call, socket, name)? else { return Err(EACCES.into()) };
        if matches!(key, Key::Path(..)) && self.shared_names(&key).is_some() {
            self.check_writable(call, name)?;
        }
        let endpoint = match self.shared_names(&key) {
            Some((shared, machine)) => shared.find(&key, machine),
            None => self.sockets.names.bound.get(&key).cloned(),
        };
        Ok(endpoint.filter(Endpoint::is_open).ok_or(ECONNREFUSED)?)
    }
}
