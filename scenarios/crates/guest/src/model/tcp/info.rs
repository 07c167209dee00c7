//! The state of a connection, as `TCP_INFO` reports it.

use std::net::SocketAddr;

use shaketable_sim::base::time::Instant;

use super::{ACK_DELAY, Connection, INITIAL_WINDOW, MSS, State, segment_size};
use crate::model::abi::{MICROSECOND, MILLISECOND, Nanos};
use crate::model::options::Options;
use crate::{TcpConnection, TcpState};

pub(in crate::model) const ESTABLISHED: u8 = 1;
const SYN_SENT: u8 = 2;
const SYN_RECEIVED: u8 = 3;
const FIN_WAIT_1: u8 = 4;
const FIN_WAIT_2: u8 = 5;
pub(in crate::model) const CLOSE: u8 = 7;
const CLOSE_WAIT: u8 = 8;
const LAST_ACK: u8 = 9;
const LISTEN: u8 = 10;

/// The size of `tcp_info` in Linux 6.1.
const SIZE: usize = 232;

/// What a connection records only to report it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Counters {
    pub(super) segments_in: u64,
    pub(super) segments_out: u64,
    pub(super) retransmitted: u64,
    pub(super) bytes_sent: u64,
    pub(super) last_sent: Nanos,
    pub(super) last_received: Nanos,
}

pub(crate) struct Info {
    pub(crate) state: u8,
    /// Number of bytes that have not been acknowledged.
    pub(crate) queued: usize,
    pub(crate) unsent: usize,
    pub(crate) segment_size: Option<u64>,
    /// The encoded `tcp_info`.
    pub(crate) bytes: [u8; SIZE],
}

impl Info {
    pub(in crate::model) fn new(state: u8) -> Info {
        let mut info = Info { state, queued: 0, unsent: 0, segment_size: None, bytes: [0; SIZE] };
        info.set(1, &[(0, state.into())]);
        info.set(4, &[(80, INITIAL_WINDOW / MSS), (88, 3)]); // snd_cwnd, reordering
        info
    }

    pub(in crate::model) fn of_listener(waiting: usize, backlog: usize) -> Info {
        let mut info = Info::new(LISTEN);
        info.set(4, &[(24, waiting as u64), (28, backlog as u64)]); // unacked, sacked
        info
    }

    /// Stores fields of one width, given by offset and value.
    fn set(&mut self, width: usize, fields: &[(usize, u64)]) {
        for &(offset, value) in fields {
            self.bytes[offset..offset + width].copy_from_slice(&value.to_le_bytes()[..width]);
        }
    }
}

impl Connection {
    pub(in crate::model) fn describe(&self, local: SocketAddr, peer: SocketAddr, is_server: bool) -> TcpConnection {
        let state = match self.state {
            State::SynSent | State::SynReceived => TcpState::Connecting,
            State::Closed => TcpState::Closed,
            State::Established if self.is_orphan => TcpState::Closed,
            State::Established if self.receiver.is_complete() => TcpState::ClosedByPeer,
            State::Established => TcpState::Open,
        };
        TcpConnection {
            id: self.id.client,
            local,
            peer,
            is_server,
            state,
            last_sent: Instant::nanos(self.counters.last_sent),
            last_received: Instant::nanos(self.counters.last_received),
            unread: self.receiver.buffer.len(),
        }
    }

    pub(in crate::model) fn info(&self, now: Nanos, options: &Options) -> Info {
        let (Connection { sender, receiver, counters, .. }, mss) = (self, segment_size(options));
        let mut info = Info::new(match (self.state, sender.fin, receiver.is_complete()) {
            (State::SynSent, ..) => SYN_SENT,
            (State::SynReceived, ..) => SYN_RECEIVED,
            (State::Closed, ..) => CLOSE,
            (_, None, false) => ESTABLISHED,
            (_, None, true) => CLOSE_WAIT,
            (_, Some(_), true) => LAST_ACK,
            (_, Some(fin), false) if sender.acked > fin => FIN_WAIT_2,
            (_, Some(_), false) => FIN_WAIT_1,
        });
        (info.queued, info.unsent, info.segment_size) = (sender.buffer.len(), sender.unsent(), Some(mss));
        let since = |time: Nanos| now.saturating_sub(time) / MILLISECOND;
        let (retries, round_trip) = (sender.retries.min(255).into(), (sender.round_trip / MICROSECOND).max(1));
        info.set(1, &[(2, retries), (3, self.keepalive_probes.into()), (4, retries)]);
        let words = [
            (8, self.retransmission_timeout() / MICROSECOND),                // rto
            (12, ACK_DELAY / MICROSECOND),                                   // ato
            (16, mss),                                                       // snd_mss
            (20, mss),                                                       // rcv_mss
            (24, sender.highest.saturating_sub(sender.acked).div_ceil(mss)), // unacked
            (44, since(counters.last_sent)),                                 // last_data_sent
            (52, since(counters.last_received)),                             // last_data_recv
            (56, since(self.last_heard)),                                    // last_ack_recv
            (60, 1500),                                                      // pmtu
            (68, round_trip),                                                // rtt
            (76, i32::MAX as u64),                                           // snd_ssthresh
            (80, sender.congestion_window / mss),                            // snd_cwnd
            (84, mss),                                                       // advmss
            (96, options.receive_buffer as u64),                             // rcv_space
            (100, counters.retransmitted),                                   // total_retrans
            (136, counters.segments_out),                                    // segs_out
            (140, counters.segments_in),                                     // segs_in
            (144, info.unsent as u64),                                       // notsent_bytes
            (228, sender.window_end.saturating_sub(sender.acked)),           // snd_wnd
        ];
        info.set(4, &words);
        // bytes_acked, bytes_received, bytes_sent
        info.set(8, &[(120, sender.acked), (128, receiver.next), (200, counters.bytes_sent)]);
        info
    }
}
