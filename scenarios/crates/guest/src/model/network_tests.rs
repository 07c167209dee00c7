//! Two machines on a network that loses, duplicates and reorders packets.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use shaketable_sim::base::rng::{Seed, Stream};

use super::abi::{
    EAGAIN, ECONNREFUSED, ECONNRESET, EINPROGRESS, ENETUNREACH, ETIMEDOUT, MILLISECOND, Nanos, OUT, SECOND,
};
use super::network::Network;
use super::network::interface::{ETHERNET, ipv6_of};
use super::packet::Packet;
use super::socket::Shared;
use super::socket::message::Outgoing;

mod closing;

const ADDRESSES: [Ipv4Addr; 2] = [Ipv4Addr::new(10, 0, 0, 1), Ipv4Addr::new(10, 0, 0, 2)];
const SERVER: SocketAddr = SocketAddr::new(IpAddr::V4(ADDRESSES[1]), 80);

struct Pair {
    machines: [Network; 2],
    in_flight: Vec<(Nanos, Packet)>,
    /// Every packet so far.
    sent: Vec<Packet>,
    now: Nanos,
    /// Percentage of packets that are lost. As many are duplicated.
    loss: u64,
    rng: Stream,
}

fn machine(index: usize, nonce: u32) -> Network {
    Network::in_cluster(
        ADDRESSES[index],
        ADDRESSES.map(|address| (String::new(), address)).into(),
        Default::default(),
        nonce,
    )
}

impl Pair {
    fn new(seed: u64, loss: u64) -> Pair {
        let rng = Seed(seed).stream("network");
        Pair { machines: [machine(0, 0), machine(1, 0)], in_flight: Vec::new(), sent: Vec::new(), now: 0, loss, rng }
    }

    /// Machines act only when a packet or their own deadline is due, as in the simulator.
    fn run_for(&mut self, span: Nanos) {
        let end = self.now + span;
        loop {
            let Pair { machines, in_flight, sent, now, loss, rng } = self;
            for machine in &mut *machines {
                machine.transmit(*now, &mut |packet| {
                    let copies = if rng.below(100) < *loss { 0 } else { 1 + u64::from(rng.below(100) < *loss) };
                    in_flight.extend((0..copies).map(|_| (*now + rng.between(1, 10) * MILLISECOND, packet.clone())));
                    sent.push(packet);
                });
            }
            let next = in_flight.iter().map(|(at, _)| *at).chain(machines.iter().filter_map(Network::deadline)).min();
            let Some(next) = next.filter(|&next| next <= end) else { return *now = end };
            assert!(next > *now, "a deadline that has passed would stop time");
            *now = next;
            for (_, packet) in in_flight.extract_if(.., |(at, _)| *at == next) {
                machines[usize::from(*packet.to.ip() == ADDRESSES[1])].receive(packet, next);
            }
        }
    }

    fn dial(&mut self) -> Shared {
        let client = self.machines[0].socket(false, false);
        assert_eq!(self.machines[0].connect(&client, SERVER), Err(EINPROGRESS));
        client
    }

    fn connect(&mut self) -> (Shared, Shared) {
        let listener = self.machines[1].socket(false, false);
        self.machines[1].bind(&listener, SERVER).unwrap();
        self.machines[1].listen(&listener, 1).unwrap();
        let client = self.dial();
        self.run_for(30 * SECOND);
        let (server, peer) = listener.borrow_mut().accept().unwrap();
        assert_eq!(peer, client.borrow().local);
        (client, server)
    }
}

fn to(address: SocketAddr) -> Outgoing {
    Outgoing { to: Some(address), ..Outgoing::default() }
}

fn read(socket: &Shared) -> super::abi::Result<Vec<u8>> {
    socket.borrow_mut().read(usize::MAX, false).map(|received| received.bytes)
}

#[test]
fn a_stream_arrives_whole_and_in_order_whatever_the_network_does() {
    let data: Vec<u8> = (0..300_000_u32).map(|index| (index % 251) as u8).collect();
    for (seed, loss) in (0..30).zip([0, 5, 25].into_iter().cycle()) {
        let mut pair = Pair::new(seed, loss);
        let (client, server) = pair.connect();
        let (mut client, mut written, mut received, mut reads) = (Some(client), 0, Vec::new(), 0);
        loop {
            if let Some(socket) = &client {
                written += pair.machines[0].send(socket, &data[written..], &Outgoing::default()).unwrap_or(0);
            }
            client = client.filter(|_| written < data.len());
            pair.run_for(20 * MILLISECOND);
            assert!(pair.now < 600 * SECOND, "seed {seed} stalls at {}", received.len());
            match read(&server) {
                Ok(bytes) if bytes.is_empty() => break,
                Ok(bytes) => (received, reads) = ([received, bytes].concat(), reads + 1),
                Err(error) => assert_eq!(error, EAGAIN),
            }
        }
        assert!(received == data && reads > 1, "seed {seed}");
        drop(server);
        pair.run_for(200 * SECOND);
        assert!(pair.machines.iter().all(|machine| machine.deadline().is_none()), "a closed connection lingers");
    }
}

#[test]
fn a_reader_that_stalls_fills_the_send_buffer_until_it_reads_again() {
    let mut pair = Pair::new(0, 0);
    let (client, server) = pair.connect();
    while pair.machines[0].send(&client, &[0; 50_000], &Outgoing::default()) != Err(EAGAIN) {
        pair.run_for(SECOND);
    }
    pair.run_for(2000 * SECOND);
    assert_eq!(client.borrow().poll(), 0);
    pair.loss = 100; // The window update is lost.
    read(&server).unwrap();
    pair.run_for(SECOND);
    pair.loss = 0;
    pair.run_for(3 * SECOND);
    assert_eq!(client.borrow().poll(), OUT);
}

#[test]
fn a_partition_is_silent_until_it_heals_or_a_timeout_expires() {
    let mut pair = Pair::new(0, 0);
    let (client, server) = pair.connect();
    pair.loss = 100;
    pair.machines[0].send(&client, b"x", &Outgoing::default()).unwrap();
    pair.run_for(60 * SECOND);
    assert_eq!((read(&client), read(&server)), (Err(EAGAIN), Err(EAGAIN)));
    pair.loss = 0;
    pair.run_for(2 * SECOND);
    assert_eq!(read(&server).unwrap(), b"x");

    client.borrow_mut().options.user_timeout = Some(5 * SECOND);
    let options = &mut server.borrow_mut().options.clone();
    (options.keepalive, options.keepalive_idle, options.keepalive_interval) = (true, SECOND, SECOND);
    server.borrow_mut().options = options.clone();
    pair.loss = 100;
    pair.machines[0].send(&client, b"y", &Outgoing::default()).unwrap();
    pair.run_for(4 * SECOND);
    assert_eq!((read(&client), read(&server)), (Err(EAGAIN), Err(EAGAIN)));
    pair.run_for(12 * SECOND);
    assert_eq!((read(&client), read(&server)), (Err(ETIMEDOUT), Err(ETIMEDOUT)));
}

#[test]
fn a_rebooted_machine_resets_old_connections_and_refuses_new_ones() {
    let mut pair = Pair::new(0, 0);
    let (client, _) = pair.connect();
    pair.machines[1] = machine(1, 7);
    pair.run_for(SECOND);
    assert_eq!(read(&client), Err(EAGAIN));
    pair.machines[0].send(&client, b"x", &Outgoing::default()).unwrap();
    let second = pair.dial();
    pair.run_for(SECOND);
    assert_eq!((read(&client), read(&second)), (Err(ECONNRESET), Err(ECONNREFUSED)));
}

#[test]
fn datagrams_reach_bound_ports_of_known_machines() {
    let mut pair = Pair::new(0, 0);
    let (sender, receiver) = (pair.machines[0].socket(true, false), pair.machines[1].socket(true, false));
    let stranger = SocketAddr::new(Ipv4Addr::new(10, 0, 0, 3).into(), 80);
    assert_eq!(pair.machines[0].send(&sender, b"x", &to(stranger)), Err(ENETUNREACH));
    pair.machines[0].connect(&sender, SERVER).unwrap();
    pair.machines[0].send(&sender, b"early", &Outgoing::default()).unwrap();
    pair.run_for(SECOND);
    assert_eq!(read(&sender), Err(ECONNREFUSED));
    pair.machines[1].bind(&receiver, SERVER).unwrap();
    pair.machines[0].send(&sender, b"late", &Outgoing::default()).unwrap();
    pair.run_for(SECOND);
    assert_eq!((read(&receiver).unwrap(), read(&receiver)), (b"late".to_vec(), Err(EAGAIN)));
}

#[test]
fn late_copies_of_a_finished_connection_do_not_open_it_again() {
    let mut pair = Pair::new(0, 0);
    let listener = pair.machines[1].socket(false, false);
    pair.machines[1].bind(&listener, SERVER).unwrap();
    pair.machines[1].listen(&listener, 9).unwrap();
    let client = pair.dial();
    pair.run_for(SECOND);
    pair.machines[0].send(&client, b"add 1", &Outgoing::default()).unwrap();
    drop(client);
    pair.run_for(SECOND);
    assert_eq!(read(&listener.borrow_mut().accept().unwrap().0).unwrap(), b"add 1");
    pair.run_for(100 * SECOND);
    for packet in std::mem::take(&mut pair.sent).into_iter().filter(|packet| SERVER == packet.to.into()) {
        pair.machines[1].receive(packet, pair.now);
    }
    pair.run_for(SECOND);
    assert_eq!(listener.borrow_mut().accept().err(), Some(EAGAIN));
}

#[test]
fn a_dual_stack_listener_accepts_both_versions_from_another_machine() {
    let mut pair = Pair::new(0, 0);
    let listener = pair.machines[1].socket(false, true);
    pair.machines[1].bind(&listener, "[::]:80".parse().unwrap()).unwrap();
    pair.machines[1].listen(&listener, 9).unwrap();
    for (server, seen) in [(SERVER, "::ffff:10.0.0.1"), ((ipv6_of(ADDRESSES[1]), 80).into(), "fd00::a00:1")] {
        let client = pair.machines[0].socket(false, server.is_ipv6());
        assert_eq!(pair.machines[0].connect(&client, server), Err(EINPROGRESS));
        pair.run_for(SECOND);
        let (accepted, peer) = listener.borrow_mut().accept().unwrap();
        pair.machines[1].send(&accepted, peer.ip().to_string().as_bytes(), &Outgoing::default()).unwrap();
        pair.run_for(SECOND);
        assert_eq!(read(&client).unwrap(), seen.as_bytes());
    }
}

#[test]
fn multicast_reaches_another_machine_once_it_has_joined() {
    let (mut pair, group) = (Pair::new(0, 0), "239.1.1.1:80".parse().unwrap());
    let (sender, receiver) = (pair.machines[0].socket(true, false), pair.machines[1].socket(true, false));
    pair.machines[1].bind(&receiver, group).unwrap();
    for expected in [Err(EAGAIN), Ok(b"x".to_vec())] {
        pair.machines[0].send(&sender, b"x", &to(group)).unwrap();
        pair.run_for(SECOND);
        assert_eq!((read(&receiver), read(&receiver)), (expected, Err(EAGAIN)));
        receiver.borrow_mut().options.groups.push((group.ip(), ETHERNET));
    }
}
