//! Closing connections. The expected packets, errors and times were observed on Linux.

use super::{Pair, read};
use crate::model::abi::{ECONNRESET, EPIPE, Errno, Nanos, Result, SECOND};
use crate::model::packet::{Body, Flag, Packet, Segment};
use crate::model::socket::Shared;
use crate::model::socket::message::Outgoing;

fn connected() -> (Pair, Shared, Shared) {
    let mut pair = Pair::new(0, 0);
    let (client, server) = pair.connect();
    (pair, client, server)
}

/// The network only looks at sockets that have changed.
fn close(socket: Shared) {
    drop(socket.borrow_mut());
}

fn finish_writing(socket: &Shared) {
    socket.borrow_mut().shutdown(false, true).unwrap();
}

fn error(socket: &Shared) -> Option<Errno> {
    socket.borrow_mut().take_error()
}

impl Pair {
    fn count(&self, wanted: Flag) -> usize {
        let matches = |packet: &&Packet| matches!(packet.body, Body::Tcp(Segment { flag, .. }) if flag == wanted);
        self.sent.iter().filter(matches).count()
    }

    fn respond(&mut self, server: &Shared) -> Result<usize> {
        self.machines[1].send(server, b"x", &Outgoing::default())
    }

    /// Asserts that the client's machine forgets its socket after about this time, without a reset.
    #[track_caller]
    fn assert_silent_end(&mut self, after: Nanos) {
        self.run_for(after - 2 * SECOND);
        assert_eq!(self.machines[0].connections().len(), 1, "it has ended too early");
        self.run_for(4 * SECOND);
        assert_eq!((self.machines[0].connections().len(), self.count(Flag::Reset)), (0, 0));
    }
}

#[test]
fn an_orphan_in_fin_wait_2_expires_silently_and_only_a_write_provokes_the_reset() {
    let (mut pair, client, server) = connected();
    pair.machines[0].send(&client, b"request", &Outgoing::default()).unwrap();
    close(client);
    pair.assert_silent_end(60 * SECOND);
    assert_eq!((read(&server).unwrap(), pair.respond(&server)), (b"request".to_vec(), Ok(1)));
    pair.run_for(SECOND);
    assert_eq!(pair.respond(&server), Err(EPIPE));
}

#[test]
fn fin_wait_2_has_no_limit_until_the_socket_is_closed() {
    let (mut pair, client, server) = connected();
    finish_writing(&client);
    pair.run_for(1000 * SECOND);
    pair.respond(&server).unwrap();
    pair.run_for(SECOND);
    assert_eq!(read(&client).unwrap(), b"x");
    close(client);
    pair.assert_silent_end(60 * SECOND);
}

#[test]
fn an_orphan_sends_no_keepalives_and_those_of_its_peer_do_not_prolong_it() {
    let (mut pair, client, server) = connected();
    let keep_alive = |socket: &Shared, idle| {
        let options = &mut socket.borrow_mut().options;
        (options.keepalive, options.keepalive_idle) = (true, idle);
    };
    keep_alive(&client, 5 * SECOND);
    close(client);
    pair.run_for(SECOND);
    keep_alive(&server, 13 * SECOND);
    pair.assert_silent_end(59 * SECOND);
    assert_eq!(pair.count(Flag::Probe), 4);
    pair.run_for(5 * SECOND);
    assert_eq!(error(&server), Some(EPIPE));
}

#[test]
fn tcp_linger2_shortens_fin_wait_2_or_replaces_it_by_a_reset() {
    let (mut pair, client, _server) = connected();
    client.borrow_mut().options.fin_timeout = Some(5 * SECOND);
    close(client);
    pair.assert_silent_end(5 * SECOND);

    let (mut pair, client, server) = connected();
    client.borrow_mut().options.fin_timeout = None;
    close(client);
    pair.run_for(SECOND);
    assert_eq!(error(&server), Some(EPIPE));
}

#[test]
fn an_orphan_retransmits_its_fin_for_107_seconds() {
    for is_last_ack in [false, true] {
        let (mut pair, client, server) = connected();
        if is_last_ack {
            finish_writing(&server);
            pair.run_for(SECOND);
        }
        pair.loss = 100;
        close(client);
        pair.assert_silent_end(107 * SECOND);
    }
}

#[test]
fn an_orphan_probes_a_closed_window_for_340_seconds() {
    let stalled = || {
        let (mut pair, client, server) = connected();
        let mut written = 0;
        while let Ok(len) = pair.machines[0].send(&client, &[0; 100_000], &Outgoing::default()) {
            written += len;
            pair.run_for(SECOND);
        }
        (pair, server, written)
    };
    let (mut pair, _server, _) = stalled();
    pair.assert_silent_end(340 * SECOND);

    // Once the window opens, the wait so far does not count against retransmissions.
    let (mut pair, server, written) = stalled();
    pair.run_for(300 * SECOND);
    let mut received = read(&server).unwrap().len();
    pair.loss = 25;
    for _ in 0..200 {
        pair.run_for(SECOND);
        received += read(&server).map_or(0, |bytes| bytes.len());
    }
    assert_eq!(received, written);
}

#[test]
fn data_for_an_orphan_resets_a_peer_in_last_ack() {
    let (mut pair, client, server) = connected();
    close(client);
    pair.run_for(SECOND);
    pair.respond(&server).unwrap();
    finish_writing(&server);
    pair.run_for(SECOND);
    assert_eq!(error(&server), Some(ECONNRESET));
}

#[test]
fn the_loss_of_the_last_acknowledgment_is_no_error() {
    let (mut pair, client, server) = connected();
    finish_writing(&client);
    pair.run_for(SECOND);
    pair.respond(&server).unwrap();
    finish_writing(&server);
    pair.run_for(0);
    pair.loss = 100;
    pair.run_for(SECOND);
    pair.loss = 0;
    pair.run_for(5 * SECOND);
    assert_eq!((read(&client).unwrap(), error(&server)), (b"x".to_vec(), None));
    assert_eq!(pair.machines[1].deadline(), None);
}

#[test]
fn in_last_ack_unread_data_causes_a_reset_but_a_linger_time_of_zero_does_not() {
    for has_unread in [false, true] {
        let (mut pair, client, server) = connected();
        if has_unread {
            pair.respond(&server).unwrap();
        }
        finish_writing(&server);
        pair.run_for(SECOND);
        pair.loss = 100;
        finish_writing(&client);
        pair.run_for(SECOND);
        client.borrow_mut().options.linger = Some(0);
        close(client);
        pair.run_for(SECOND);
        assert_eq!((pair.machines[0].connections().len(), pair.count(Flag::Reset)), (0, usize::from(has_unread)));
    }
}
