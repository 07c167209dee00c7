//! Socket options. The placeholder checks and stores them; those that change behaviour are copied
//! to the model.

use nix::libc::{self, IPPROTO_TCP, SOL_SOCKET};

use crate::linux::call::{Call, Fd, OK, Outcome, Pointer, Reply};
use crate::linux::kernel::Kernel;
use crate::linux::memory::time_bytes;
use crate::model::abi::{EINVAL, MICROSECOND, MILLISECOND, SECOND};
use crate::model::file::Kind;
use crate::model::options::Options;

/// Linux doubles the size that is asked for, within these bounds.
fn buffer_size(value: i32) -> usize {
    2 * (value as u32 as usize).clamp(2304, 212_992)
}

impl Kernel {
    pub(super) fn setsockopt(&mut self, call: &Call, fd: Fd, level: i32, name: i32, pointer: Pointer) -> Reply {
        let file = self.socket_of(call, fd)?;
        self.forward(call)?;
        let option = (level, name);
        if let (SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO) = option {
            let timeout = call.memory.read_time(pointer, MICROSECOND).ok().filter(|&timeout| timeout > 0);
            if name == libc::SO_RCVTIMEO { &file.receive_timeout } else { &file.send_timeout }.set(timeout);
        }
        let (Kind::Inet(socket), Ok(value)) = (&file.kind, call.memory.read_i32(pointer)) else { return OK };
        let options = &mut socket.borrow_mut().options;
        match option {
            (SOL_SOCKET, libc::SO_REUSEADDR) => options.reuse_address = value != 0,
            (SOL_SOCKET, libc::SO_REUSEPORT) => options.reuse_port = value != 0,
            (SOL_SOCKET, libc::SO_KEEPALIVE) => options.keepalive = value != 0,
            (SOL_SOCKET, libc::SO_SNDBUF) => options.send_buffer = buffer_size(value),
            (SOL_SOCKET, libc::SO_RCVBUF) => options.receive_buffer = buffer_size(value),
            (SOL_SOCKET, libc::SO_LINGER) => {
                options.reset_on_close = value != 0 && call.memory.read_i32(pointer + 4)? == 0
            }
            (IPPROTO_TCP, libc::TCP_KEEPIDLE) => options.keepalive_idle = value as u64 * SECOND,
            (IPPROTO_TCP, libc::TCP_KEEPINTVL) => options.keepalive_interval = value as u64 * SECOND,
            (IPPROTO_TCP, libc::TCP_KEEPCNT) => options.keepalive_count = value as u32,
            (IPPROTO_TCP, libc::TCP_USER_TIMEOUT) => {
                options.user_timeout = (value > 0).then(|| value as u64 * MILLISECOND)
            }
            _ => {}
        }
        OK
    }

    pub(super) fn getsockopt(
        &mut self,
        call: &Call,
        fd: Fd,
        level: i32,
        name: i32,
        pointer: Pointer,
        len_pointer: Pointer,
    ) -> Reply {
        let file = self.socket_of(call, fd)?;
        let inet = if let Kind::Inet(socket) = &file.kind { Some(socket) } else { None };
        let options = inet.map_or_else(Options::default, |socket| socket.borrow().options);
        let int = |value: i32| value.to_le_bytes().to_vec();
        let value = match (level, name) {
            (SOL_SOCKET, libc::SO_ERROR) => {
                int(inet.and_then(|socket| socket.borrow_mut().take_error()).map_or(0, |errno| errno.0))
            }
            (SOL_SOCKET, libc::SO_ACCEPTCONN) => int(match &file.kind {
                Kind::Inet(socket) => socket.borrow().is_listening().into(),
                Kind::Unix(socket) => socket.borrow().is_listening().into(),
                _ => 0,
            }),
            // These depend on the host's settings, or are inherited from a listener.
            (SOL_SOCKET, libc::SO_SNDBUF) => int(options.send_buffer as i32),
            (SOL_SOCKET, libc::SO_RCVBUF) => int(options.receive_buffer as i32),
            (SOL_SOCKET, libc::SO_KEEPALIVE) => int(options.keepalive.into()),
            (SOL_SOCKET, libc::SO_RCVTIMEO) => time_bytes(file.receive_timeout.get().unwrap_or(0), MICROSECOND),
            (SOL_SOCKET, libc::SO_SNDTIMEO) => time_bytes(file.send_timeout.get().unwrap_or(0), MICROSECOND),
            (IPPROTO_TCP, libc::TCP_INFO) => vec![0; 104],
            _ => return Ok(Outcome::Pass),
        };
        let len = usize::try_from(call.memory.read_i32(len_pointer)?).map_err(|_| EINVAL)?.min(value.len());
        call.memory.write(pointer, &value[..len])?;
        call.memory.write(len_pointer, &(len as u32).to_le_bytes())?;
        OK
    }
}
