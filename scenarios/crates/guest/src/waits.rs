//! What the processes of a machine wait for.

use std::net::SocketAddr;

use shaketable_sim::base::time::Instant;

use crate::Job;

/// The processes and the TCP connections of a machine. Times are those of its monotonic clock.
#[derive(Clone, Debug, Default)]
pub struct Waits {
    /// The processes, by ascending id.
    pub processes: Vec<WaitingProcess>,
    /// All connections, including those that no process has accepted yet.
    pub connections: Vec<TcpConnection>,
}

/// A process with its blocked threads.
#[derive(Clone, Debug)]
pub struct WaitingProcess {
    /// The id that guests see.
    pub id: i32,
    /// Its command line.
    pub command: String,
    /// The job that it belongs to.
    pub job: Option<Job>,
    /// The calls of its blocked threads, starting with the first thread.
    pub calls: Vec<BlockedCall>,
}

/// A system call in which a thread is blocked.
#[derive(Clone, Debug)]
pub struct BlockedCall {
    /// The name of the call.
    pub name: &'static str,
    /// When the thread made the call.
    pub since: Instant,
    /// Whether the call ends by itself.
    pub has_timeout: bool,
    /// The connections that it waits for, directly or through `epoll`.
    pub connections: Vec<TcpConnection>,
}

/// One end of a TCP connection.
#[derive(Clone, Copy, Debug)]
pub struct TcpConnection {
    /// Distinguishes connections between the same ports.
    pub(crate) id: u32,
    /// The address of this end.
    pub local: SocketAddr,
    /// The address of the other end.
    pub peer: SocketAddr,
    /// Whether this end has accepted the connection.
    pub is_server: bool,
    /// The state of this end.
    pub state: TcpState,
    /// When this end last sent data, or else when the connection was established.
    pub last_sent: Instant,
    /// When this end last received data, or else when the connection was established.
    pub last_received: Instant,
    /// The number of received bytes that the application has not read.
    pub unread: usize,
}

/// The state of one end of a TCP connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TcpState {
    /// The handshake is not complete.
    Connecting,
    /// It can receive data.
    Open,
    /// The other end has finished sending.
    ClosedByPeer,
    /// It has been reset, has timed out, or its application has closed it.
    Closed,
}

impl TcpConnection {
    /// Returns whether this is the other end of a connection.
    pub fn is_peer_of(&self, other: &TcpConnection) -> bool {
        let ports = (self.local.port(), self.peer.port());
        self.id == other.id && self.is_server != other.is_server && ports == (other.peer.port(), other.local.port())
    }
}
