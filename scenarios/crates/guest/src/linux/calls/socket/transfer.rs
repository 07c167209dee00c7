//! Sends and receives on sockets.

use std::rc::Rc;

use nix::libc::{self, MSG_DONTWAIT, MSG_ERRQUEUE, MSG_OOB, MSG_TRUNC};

use super::wait::Wait;
use crate::Point;
use crate::linux::kernel::Kernel;
use crate::linux::state::call::{Call, Failure, Fd, Outcome, Pointer, Reply, count};
use crate::linux::tracing::memory::{Buffers, Data, time_bytes};
use crate::model::abi::{EAGAIN, EINVAL, EISCONN, EMSGSIZE, EOPNOTSUPP, EPERM, EPIPE, ERR, HUP, IN, OUT, RDHUP};
use crate::model::epoll::Pollable;
use crate::model::file::{File, Kind};
use crate::model::socket::PRI;
use crate::model::socket::message::{Address, Credentials, Incoming, Outgoing};
use crate::model::unix::{Endpoint, Framing};

/// Offsets in `msghdr` and `mmsghdr`.
const NAME_LEN: u64 = 8;
const CONTROL_LEN: u64 = 40;
const TRANSFERRED: u64 = 56;
const MMSGHDR_SIZE: u64 = 64;

/// The most messages of a batch, and the most buffers of a message.
const MAX_VECTOR: usize = 1024;

/// More than a UDP datagram can hold.
const MIN_CHUNK: usize = 1 << 16;

/// How a call passes a message.
#[derive(Clone, Copy)]
pub(in crate::linux::calls) enum Message {
    /// Data with a socket address and its length, as in [`Transfer`].
    Addressed(Data, Pointer, u64),
    /// A `msghdr`.
    Header(Pointer),
}

/// The arguments of a send or receive, whichever call makes it.
struct Transfer {
    /// The part that remains to be transferred.
    buffers: Buffers,
    /// Number of bytes that have been transferred.
    done: usize,
    flags: i32,
    /// The pointer to a socket address, or 0.
    name: Pointer,
    /// Its length for a send, and the pointer to its length for a receive.
    name_len: u64,
    /// The pointer to a `msghdr`, or 0.
    header: Pointer,
    control: (Pointer, u64),
}

/// The result of one attempt at a transfer: what it waits for, unless it is complete.
type Attempt = Result<Option<Wait>, Failure>;

impl Transfer {
    fn of(call: &Call, sends: bool, message: Message, flags: i32) -> Result<Transfer, Failure> {
        let (data, name, name_len, header, control) = match message {
            Message::Addressed(data, name, name_len) => (data, name, name_len, 0, (0, 0)),
            Message::Header(header) => {
                let [name, name_len, iovec, count, control, control_len] = call.memory.read_words(header)?;
                if count > MAX_VECTOR as u64 {
                    return Err(EMSGSIZE.into());
                }
                let name_len = if sends { name_len } else { header + NAME_LEN };
                (Data::Vector(iovec, count), name, name_len, header, (control, control_len))
            }
        };
        Ok(Transfer { buffers: call.memory.buffers(data)?, done: 0, flags, name, name_len, header, control })
    }

    fn has(&self, flag: i32) -> bool {
        self.flags & flag != 0
    }

    fn advance(&mut self, len: usize) {
        self.buffers.skip(len);
        self.done += len;
    }
}

impl Kernel {
    pub(in crate::linux) fn read_socket(&mut self, call: &mut Call, file: &Rc<File>, data: Data, flags: i32) -> Reply {
        let transfer = Transfer::of(call, false, Message::Addressed(data, 0, 0), flags)?;
        if transfer.buffers.len() == 0 { count(0) } else { self.transfer_single(call, file, false, transfer) }
    }

    pub(in crate::linux) fn write_socket(&mut self, call: &mut Call, file: &Rc<File>, data: Data, flags: i32) -> Reply {
        self.send_message(call, file, Message::Addressed(data, 0, 0), flags)
    }

    pub(in crate::linux::calls) fn recvmsg(&mut self, call: &mut Call, fd: Fd, message: Message, flags: i32) -> Reply {
        self.transfer_single(call, &self.socket_of(call, fd)?, false, Transfer::of(call, false, message, flags)?)
    }

    pub(in crate::linux::calls) fn sendmsg(&mut self, call: &mut Call, fd: Fd, message: Message, flags: i32) -> Reply {
        self.send_message(call, &self.socket_of(call, fd)?, message, flags)
    }

    pub(in crate::linux::calls) fn sendmmsg(
        &mut self,
        call: &mut Call,
        fd: Fd,
        batch: (Pointer, u32),
        flags: i32,
    ) -> Reply {
        let file = self.socket_of(call, fd)?;
        self.with_response_points(call, &file, |kernel, call| kernel.transfer_batch(call, &file, true, batch, flags))
    }

    /// As on Linux, the timeout is checked only after a message, and does not end a wait.
    pub(in crate::linux::calls) fn recvmmsg(
        &mut self,
        call: &mut Call,
        fd: Fd,
        (headers, len): (Pointer, u32),
        flags: i32,
        timeout: Pointer,
    ) -> Reply {
        let (file, now) = (self.socket_of(call, fd)?, self.time.now);
        let end = match self.sockets.batch_ends.remove(&call.tid) {
            end if call.retried => end,
            _ => call.memory.read_timeout(timeout, 1)?.map(|timeout| now.saturating_add(timeout)),
        };
        let len = if end.is_some_and(|end| end <= now) { len.min(call.progress as u32 + 1) } else { len };
        let outcome = self.transfer_batch(call, &file, false, (headers, len), flags)?;
        match (&outcome, end) {
            (Outcome::Block(..), Some(end)) => _ = self.sockets.batch_ends.insert(call.tid, end),
            (_, Some(end)) => call.memory.write(timeout, &time_bytes(end.saturating_sub(now), 1))?,
            (_, None) => {}
        }
        Ok(outcome)
    }

    fn send_message(&mut self, call: &mut Call, file: &Rc<File>, message: Message, flags: i32) -> Reply {
        self.with_response_points(call, file, |kernel, call| {
            kernel.transfer_single(call, file, true, Transfer::of(call, true, message, flags)?)
        })
    }

    /// Surrounds a send to a client with its crash points.
    fn with_response_points(
        &mut self,
        call: &mut Call,
        file: &File,
        send: impl FnOnce(&mut Kernel, &mut Call) -> Reply,
    ) -> Reply {
        let peer = if let Kind::Inet(socket) = &file.kind { socket.borrow().peer().ok() } else { None };
        let peer = peer.and_then(|peer| self.config.network.machine_of(peer.ip()));
        let is_response = peer.is_some_and(|peer| self.config.clients.contains(&peer));
        if is_response && !call.announced {
            return self.announce(call, Point::BeforeResponse);
        }
        let reply = send(self, call);
        let is_remote = peer.is_some_and(|peer| peer != self.config.address && !peer.is_loopback());
        if is_remote && matches!(reply, Ok(Outcome::Return(1..))) {
            if is_response {
                self.reach(Point::AfterResponse);
            }
            self.reach_send_sites(is_response);
        }
        reply
    }

    fn attempt_transfer(&mut self, call: &Call, file: &Rc<File>, sends: bool, transfer: &mut Transfer) -> Attempt {
        if sends { self.attempt_send(call, file, transfer) } else { self.attempt_receive(call, file, transfer) }
    }

    fn transfer_single(&mut self, call: &mut Call, file: &Rc<File>, sends: bool, mut transfer: Transfer) -> Reply {
        transfer.advance(call.progress);
        let wait = match self.attempt_transfer(call, file, sends, &mut transfer) {
            Err(Failure::Errno(_)) if call.progress > 0 => None,
            attempt => attempt?,
        };
        call.progress = transfer.done;
        wait.map_or(count(transfer.done), |wait| self.wait_on_socket(call, file, wait, transfer.flags))
    }

    /// The call's progress counts messages. One that is transferred only in part ends the batch.
    fn transfer_batch(
        &mut self,
        call: &mut Call,
        file: &Rc<File>,
        sends: bool,
        (headers, len): (Pointer, u32),
        flags: i32,
    ) -> Reply {
        // After the first message, an error is left to the next call.
        while call.progress < MAX_VECTOR.min(len as usize) && (sends || call.progress == 0 || file.poll() & ERR == 0) {
            let header = headers.wrapping_add(call.progress as u64 * MMSGHDR_SIZE);
            let flags =
                if call.progress > 0 && flags & libc::MSG_WAITFORONE != 0 { flags | MSG_DONTWAIT } else { flags };
            let attempt = Transfer::of(call, sends, Message::Header(header), flags)
                .and_then(|mut transfer| Ok((self.attempt_transfer(call, file, sends, &mut transfer)?, transfer.done)));
            let (wait, done) = match attempt {
                Ok((Some(wait), 0)) => return self.wait_on_socket(call, file, wait, flags),
                Err(Failure::Errno(_)) if call.progress > 0 => break,
                attempt => attempt?,
            };
            call.memory.write(header + TRANSFERRED, &(done as u32).to_le_bytes())?;
            call.progress += 1;
            if wait.is_some() {
                break;
            }
        }
        count(call.progress)
    }

    /// Reads urgent data or the error queue, if the flags ask for it. Neither ever waits.
    fn receive_out_of_band(file: &File, transfer: &Transfer) -> Result<Option<(Incoming, i32)>, Failure> {
        Ok(match &file.kind {
            Kind::Inet(socket) if transfer.has(MSG_ERRQUEUE) => {
                Some((socket.borrow_mut().read_notification()?, MSG_ERRQUEUE))
            }
            Kind::Inet(socket) if transfer.has(MSG_OOB) && file.is_stream() => {
                let urgent = socket.borrow_mut().read_urgent(transfer.has(libc::MSG_PEEK))?;
                Some((urgent.truncate(transfer.buffers.len()), MSG_OOB))
            }
            Kind::Unix(_) | Kind::Netlink(_) if transfer.has(MSG_OOB) => return Err(EOPNOTSUPP.into()),
            _ => None,
        })
    }

    fn attempt_receive(&mut self, call: &Call, file: &Rc<File>, transfer: &mut Transfer) -> Attempt {
        if let Some((incoming, flag)) = Kernel::receive_out_of_band(file, transfer)? {
            call.memory.scatter(&transfer.buffers, &incoming.bytes)?;
            transfer.advance(incoming.bytes.len());
            return self.describe_message(call, file, transfer, &incoming, flag).map(|()| None);
        }
        let (wanted, peek, is_stream) = (transfer.buffers.len(), transfer.has(libc::MSG_PEEK), file.is_stream());
        let may_wait = !file.nonblocking.get() && !transfer.has(MSG_DONTWAIT) && !self.has_expired(call);
        let is_tcp = is_stream && matches!(file.kind, Kind::Inet(_));
        // A stream is consumed only after the copy, so that a bad address loses no data.
        let incoming = match file.receive(wanted, peek || is_stream) {
            Err(EAGAIN) if !may_wait && transfer.done > 0 => Incoming::default(),
            Err(EAGAIN) if may_wait && file.poll() & RDHUP != 0 => Incoming::default(),
            Err(EAGAIN) if file.options()?.low_water() > 1 => return Ok(Some(Wait::for_wakeup(file, IN))),
            Err(EAGAIN) => return Ok(Some(Wait::for_events(file, IN))),
            incoming => incoming?,
        };
        if !(is_tcp && transfer.has(MSG_TRUNC)) {
            call.memory.scatter(&transfer.buffers, &incoming.bytes)?;
        }
        let len = incoming.bytes.len();
        let is_enough = !transfer.has(libc::MSG_WAITALL) && transfer.done + len >= file.options()?.low_water();
        // A read does not continue across descriptors, other credentials or urgent data.
        let continues = may_wait
            && is_stream
            && (is_tcp || !peek)
            && !is_enough
            && (1..wanted).contains(&len)
            && incoming.rights.is_none()
            && file.available() <= Some(len)
            && file.poll() & (RDHUP | HUP | PRI) == 0;
        if is_stream && !peek && len > 0 {
            file.receive(len, false)?;
        }
        if !(peek && continues) {
            transfer.advance(len + if transfer.has(MSG_TRUNC) { incoming.truncated } else { 0 });
        }
        if continues {
            return Ok(Some(Wait::for_wakeup(file, IN)));
        }
        self.describe_message(call, file, transfer, &incoming, 0).map(|()| None)
    }

    /// Stores the sender, the control messages and the flags of a message that was received.
    fn describe_message(
        &mut self,
        call: &Call,
        file: &File,
        transfer: &Transfer,
        incoming: &Incoming,
        mut flags: i32,
    ) -> Result<(), Failure> {
        Address::store(incoming.from.as_ref(), call.memory, transfer.name, transfer.name_len)?;
        if transfer.header == 0 {
            return Ok(());
        }
        let (address, capacity) = if transfer.control.0 == 0 { (0, 0) } else { transfer.control };
        let control = self.build_control(call, file, incoming, capacity as usize, transfer.flags)?;
        call.memory.write(address, &control.bytes)?;
        flags |= transfer.flags & libc::MSG_CMSG_CLOEXEC;
        flags |= if incoming.truncated > 0 { MSG_TRUNC } else { 0 };
        flags |= if control.truncated { libc::MSG_CTRUNC } else { 0 };
        let results = [&control.bytes.len().to_le_bytes()[..], &flags.to_le_bytes()].concat();
        Ok(call.memory.write(transfer.header + CONTROL_LEN, &results)?)
    }

    /// Decodes everything but the data of a send. A Unix socket's destination is an endpoint.
    fn prepare_send(
        &mut self,
        call: &Call,
        file: &File,
        transfer: &Transfer,
    ) -> Result<(Outgoing, Option<Endpoint>), Failure> {
        let (more, urgent, own) = (transfer.has(libc::MSG_MORE), transfer.has(MSG_OOB), self.credentials(call.tid));
        let credentials = Some(Credentials {
            process: call.process as u32,
            user: own.user.real,
            group: own.group.real,
            machine: self.config.network.machine,
        });
        let (mut outgoing, mut target) =
            (Outgoing { more, urgent, credentials, time: self.time.now, ..Outgoing::default() }, None);
        let is_tcp = file.is_stream() && matches!(file.kind, Kind::Inet(_));
        if transfer.has(if is_tcp { libc::MSG_FASTOPEN } else { MSG_OOB }) {
            return Err(EOPNOTSUPP.into());
        } else if transfer.name != 0 && transfer.name_len as u32 != 0 && !is_tcp {
            match (&file.kind, Address::load(call.memory, transfer.name, transfer.name_len)?) {
                (Kind::Inet(socket), address) => outgoing.to = Some(address.destination(&socket.borrow())?),
                (Kind::Unix(socket), _) if file.is_stream() => {
                    return Err(socket.peer_name().map_or(EOPNOTSUPP, |_| EISCONN).into());
                }
                (Kind::Unix(socket), _) if socket.framing() == Framing::SequencedPackets => {}
                (Kind::Unix(socket), Address::Unix(name)) => target = Some(self.find_unix(call, socket, &name)?),
                (Kind::Netlink(_), Address::Netlink(0)) => {}
                (Kind::Netlink(_), Address::Netlink(_)) => return Err(EPERM.into()),
                _ => return Err(EINVAL.into()),
            }
        }
        if transfer.control.1 > 0 && transfer.done == 0 {
            self.read_control(call, file, transfer.control, &mut outgoing)?;
        }
        Ok((outgoing, target))
    }

    fn attempt_send(&mut self, call: &Call, file: &Rc<File>, transfer: &mut Transfer) -> Attempt {
        let (outgoing, target) = self.prepare_send(call, file, transfer)?;
        let (wanted, chunk) = (transfer.buffers.len(), file.options()?.send_buffer.max(MIN_CHUNK));
        let bytes = call.memory.gather(&transfer.buffers, wanted.min(chunk))?;
        let sent = match &file.kind {
            _ if wanted > chunk && !file.is_stream() => Err(EMSGSIZE),
            Kind::Inet(socket) => self.network.send(socket, &bytes, &outgoing).inspect(|&len| {
                if transfer.has(libc::MSG_ZEROCOPY) && transfer.done == 0 && len > 0 {
                    socket.borrow_mut().complete_zero_copy();
                }
            }),
            Kind::Unix(socket) => socket.send(&bytes, target.as_ref(), &outgoing),
            _ => file.write_data(&bytes, &mut self.network),
        };
        if sent == Err(EPIPE) && file.is_stream() && !transfer.has(libc::MSG_NOSIGNAL) && transfer.done == 0 {
            self.raise(call.process, Some(call.tid), libc::SIGPIPE)?;
        }
        transfer.advance(if sent == Err(EAGAIN) { 0 } else { sent? });
        Ok((sent != Ok(wanted)).then(|| match &file.kind {
            Kind::Unix(socket) => {
                let sender = socket.endpoint();
                Wait::until(OUT, move || sender.can_send(target.as_ref()))
            }
            _ => Wait::for_events(file, OUT),
        }))
    }
}
