//! The laws of recovery, on every small timeline.

use super::*;

const TICKS: u64 = 7;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Result {
    Held,
    Unobserved,
    /// The wait that began at this tick has reached the bound.
    Violated(u64),
}

/// A system that is healed at tick 0, with a writer and a reader. Each request takes one tick.
#[derive(Clone, Copy, Debug)]
struct Timeline {
    /// One bit for each tick at which writes succeed. The last one applies forever.
    writable: u32,
    /// The tick from which reads succeed.
    readable: u64,
    /// The ticks between a response and the next request. The timeout is 1.
    pause: u64,
}

impl Timeline {
    fn all() -> impl Iterator<Item = Timeline> {
        let variants = [(0, 0), (3, 0), (0, 1), (0, 2), (5, 2)];
        (0..1 << (TICKS + 1))
            .flat_map(move |writable| variants.map(|(readable, pause)| Timeline { writable, readable, pause }))
    }

    fn serves(self, is_read: bool, tick: u64) -> bool {
        if is_read { tick >= self.readable } else { self.writable >> (tick - 1).min(TICKS) & 1 == 1 }
    }

    /// From `until` on, clients only repeat requests: at once, or else in overtime.
    fn run(self, bound: u64, until: u64, repeats_at_once: bool) -> Result {
        let mut rule = Rule::new(Instant::ZERO, Span::nanos(bound), Span::nanos(1), 2, 0);
        rule.release(Party::Change);
        let (mut is_pending, mut next) = ([false; 2], [0; 2]);
        for tick in 0..100 {
            let now = Instant::nanos(tick);
            for (index, is_read) in [(0, false), (1, true)] {
                let client = ClientId::at(index);
                if std::mem::take(&mut is_pending[index]) {
                    next[index] = tick + self.pause;
                    if self.serves(is_read, tick) {
                        rule.succeed(client, now);
                    } else {
                        rule.fail(client, now);
                    }
                }
                let repeats = (repeats_at_once || tick > TICKS) && rule.repetition(client).is_some();
                if tick >= next[index] && (tick < until || repeats) {
                    rule.request(client, is_read, now);
                    is_pending[index] = true;
                }
            }
            if let Some((_, party)) = rule.deadline().filter(|(at, _)| *at <= now) {
                return Result::Violated(rule.entry(party).waiter.since().unwrap().as_nanos());
            }
            if tick == TICKS {
                rule.owe_open_waits(true);
                if until <= TICKS {
                    rule.skip_pauses(now);
                }
                for (index, is_pending) in is_pending.iter_mut().enumerate() {
                    if let Some((_, is_read)) = rule.repetition(ClientId::at(index)) {
                        rule.request(ClientId::at(index), is_read, now);
                        *is_pending = true;
                    }
                }
            }
            if tick >= TICKS && !rule.has_owed_waits() {
                return if rule.is_unobserved() { Result::Unobserved } else { Result::Held };
            }
        }
        panic!("{self:?} never ends");
    }
}

fn is_violated(result: Result) -> bool {
    matches!(result, Result::Violated(_))
}

#[test]
fn continuous_requests_violate_the_bound_exactly_if_that_many_fail_in_a_row() {
    for timeline in Timeline::all().filter(|timeline| timeline.pause == 0) {
        for bound in 1..=TICKS + 2 {
            let fails = |is_read, start| (1..=bound).all(|tick| !timeline.serves(is_read, start + tick));
            let start = (0..=TICKS).find(|&start| fails(false, start) || fails(true, start));
            assert_eq!(
                timeline.run(bound, u64::MAX, false),
                start.map_or(Result::Held, Result::Violated),
                "{timeline:?}"
            );
        }
    }
}

#[test]
fn a_longer_bound_never_creates_a_violation() {
    for timeline in Timeline::all() {
        for (until, at_once) in [(2, false), (2, true), (5, false), (u64::MAX, false)] {
            let violated =
                Vec::from_iter((1..=TICKS + 2).map(|bound| is_violated(timeline.run(bound, until, at_once))));
            assert!(violated.is_sorted_by(|shorter, longer| shorter >= longer), "{timeline:?} until {until}");
        }
    }
}

#[test]
fn stopping_the_clients_earlier_reverses_no_result() {
    let mut unobserved = 0;
    for timeline in Timeline::all() {
        // A request in overtime finds the system as the full run leaves it.
        let stays_up = timeline.serves(false, u64::MAX);
        for bound in [2, 3, 5] {
            let full = timeline.run(bound, u64::MAX, false);
            for (until, at_once) in (1..=TICKS).flat_map(|until| [(until, false), (until, true)]) {
                let stopped = timeline.run(bound, until, at_once);
                unobserved += usize::from(stopped == Result::Unobserved);
                match full {
                    Result::Held if stays_up => {
                        assert!(!is_violated(stopped), "{timeline:?} {bound} {until} {at_once}")
                    }
                    // No client can observe an outage that begins after its last request.
                    Result::Violated(since) if since < until => {
                        assert_ne!(stopped, Result::Held, "{timeline:?} {bound} {until} {at_once}");
                    }
                    _ => {}
                }
            }
        }
    }
    assert!(unobserved > 0);
}

#[test]
fn progress_renews_the_bound_of_a_node_until_it_is_released() {
    let (mut rule, node) = (Rule::new(Instant::ZERO, Span::nanos(5), Span::ZERO, 0, 1), Party::Node(NodeId::at(0)));
    rule.release(Party::Change);
    rule.owe_open_waits(false);
    rule.advance(node, Instant::nanos(4));
    assert_eq!((rule.deadline(), rule.has_owed_waits()), (Some((Instant::nanos(9), node)), true));
    rule.release(node);
    rule.advance(node, Instant::nanos(6));
    assert_eq!((rule.deadline(), rule.has_owed_waits()), (None, false));
}

#[test]
fn an_exempt_client_does_not_shorten_the_bound_of_others() {
    let (mut rule, [one, other]) =
        (Rule::new(Instant::ZERO, Span::nanos(5), Span::ZERO, 2, 0), [0, 1].map(ClientId::at));
    rule.release(Party::Change);
    rule.request(one, false, Instant::ZERO);
    rule.request(other, false, Instant::nanos(4));
    rule.exempt(one, Instant::nanos(5));
    rule.fail(one, Instant::nanos(6));
    assert_eq!(rule.deadline(), Some((Instant::nanos(9), Party::Client(other))));
}

#[test]
fn no_wait_remains_if_all_clients_are_exempt() {
    let (mut rule, clients) = (Rule::new(Instant::ZERO, Span::nanos(5), Span::ZERO, 2, 0), [0, 1].map(ClientId::at));
    rule.release(Party::Change);
    rule.request(clients[1], false, Instant::ZERO);
    clients.into_iter().for_each(|client| rule.exempt(client, Instant::nanos(1)));
    assert_eq!(rule.waits().count(), 0);
}

#[test]
fn an_immediate_failure_that_cannot_be_repeated_is_unobserved() {
    let (mut rule, client) = (Rule::new(Instant::ZERO, Span::nanos(5), Span::ZERO, 1, 0), ClientId::at(0));
    rule.request(client, false, Instant::ZERO);
    rule.fail(client, Instant::ZERO);
    rule.abandon(Party::Class { is_read: false }, Instant::nanos(1));
    assert!(rule.is_unobserved());
}

#[test]
fn detours_are_limited_until_the_class_is_requested() {
    let (mut rule, client) = (Rule::new(Instant::ZERO, Span::nanos(5), Span::ZERO, 1, 0), ClientId::at(0));
    let reads = Party::Class { is_read: true };
    rule.release(Party::Change);
    rule.demand(true, client, Instant::ZERO);
    rule.owe_open_waits(true);
    assert_eq!((0..100).filter(|_| rule.allow_detour(reads, client)).count(), 32);
    rule.request(client, false, Instant::ZERO);
    rule.abandon(reads, Instant::ZERO);
    assert!(rule.has_owed_waits(), "the write that was sent instead must succeed");
    rule.request(client, true, Instant::ZERO);
    assert!(rule.allow_detour(reads, client));
}

#[test]
fn the_wait_of_a_patient_client_counts_only_while_its_attempts_are_recent() {
    let (client, at) = (ClientId::at(0), Instant::nanos);
    let mut rule = Rule::new(Instant::ZERO, Span::nanos(6), Span::nanos(100), 1, 0);
    rule.release(Party::Change);
    rule.limit_attempts(Span::nanos(2));
    assert_eq!(rule.request(client, false, at(0)), Instant::MAX);
    assert_eq!(rule.retry(client, at(100)), Instant::MAX);

    let mut served = rule.clone();
    served.succeed(client, at(101));
    assert!(served.is_unobserved(), "the cluster may have recovered after the bound");

    assert_eq!(rule.fail(client, at(200)), Instant::MAX);
    assert_eq!(rule.request(client, false, at(200)), at(202));
    assert_eq!(rule.deadline().map(|(deadline, _)| deadline), Some(at(202)));
}

#[test]
fn a_class_does_not_wait_while_its_patient_client_is_busy_with_the_other() {
    let (client, at) = (ClientId::at(0), Instant::nanos);
    let mut rule = Rule::new(Instant::ZERO, Span::nanos(6), Span::nanos(100), 1, 0);
    rule.release(Party::Change);
    rule.limit_attempts(Span::nanos(2));
    rule.request(client, true, at(0));
    rule.demand(false, client, at(1));
    rule.succeed(client, at(90));
    assert_eq!(rule.request(client, false, at(90)), Instant::MAX);
    assert_eq!(rule.deadline(), None);
}
