//! The scheduler, timers and epoll, without processes.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;

use shaketable_sim::base::rng::Seed;

use super::abi::{EAGAIN, HUP, IN};
use super::clock::{Clock, Deadline, Time};
use super::counters::Timer;
use super::epoll::Epoll;
use super::file::{File, Kind};
use super::pipe::{CAPACITY, pipe};
use super::scheduler::{FutexKey, Scheduler, Until};

fn at(now: u64) -> Time {
    Time { now, ..Time::default() }
}

#[test]
fn the_seed_decides_the_order_of_threads() {
    let order = |seed| {
        let (mut scheduler, mut rng) = (Scheduler::new(1), Seed(seed).stream("threads"));
        (1..=3).for_each(|tid| scheduler.wake(tid));
        (0..200).filter_map(|_| scheduler.pick(&mut rng)).collect::<Vec<_>>()
    };
    assert_eq!(order(1), order(1));
    assert_ne!(order(1), order(2));
    assert_eq!(BTreeSet::from_iter(order(1)).len(), 3, "no thread starves");
}

#[test]
fn a_futex_wakes_its_oldest_matching_waiters() {
    let key = |address| FutexKey::Private { process: 1, address };
    let mut scheduler = Scheduler::new(1);
    for (tid, address, bits) in [(4, 0, 1), (3, 8, 1), (2, 0, 2), (1, 0, 1), (5, 0, 1)] {
        scheduler.block(tid, Until::Futex { key: key(address), bits }, None);
    }
    assert_eq!(scheduler.futex_wake(key(0), 2, 1), [4, 1]);
    assert_eq!(scheduler.futex_requeue(key(0), key(8), 1), 1);
    assert_eq!(scheduler.futex_wake(key(8), 9, u32::MAX), [3, 2]);
}

#[test]
fn a_forced_handoff_stalls_the_waker_a_limited_number_of_times() {
    let mut scheduler = Scheduler::new(1);
    scheduler.wake(1);
    assert!(!scheduler.hand_off(1, at(0)));
    scheduler.force_handoffs(1, 10);
    assert!(scheduler.hand_off(1, at(5)));
    assert_eq!(scheduler.next_wakeup(at(5)), Some(15));
    scheduler.poll(at(15));
    assert!(!scheduler.hand_off(1, at(15)) && scheduler.is_runnable(1));
}

#[test]
fn a_timeout_expires_at_the_next_multiple_of_the_slack_and_follows_its_clock() {
    let (mut scheduler, mut rng) = (Scheduler::new(100), Seed(0).stream("threads"));
    scheduler.block(1, Until::Woken, Some(at(0).after(150)));
    scheduler.block(2, Until::Woken, Some(Deadline { clock: Clock::Wall, at: 5000 }));
    assert_eq!(scheduler.next_wakeup(at(0)), Some(200));
    scheduler.poll(at(199));
    assert_eq!(scheduler.pick(&mut rng), None);
    scheduler.poll(at(200));
    assert_eq!(scheduler.pick(&mut rng), Some(1));
    scheduler.remove(1);
    scheduler.poll(Time { wall_offset: 4800, ..at(200) });
    assert_eq!(scheduler.pick(&mut rng), Some(2), "the wall clock has jumped");
}

#[test]
fn a_timer_counts_the_periods_that_were_missed() {
    let mut timer = Timer::new(Clock::Monotonic);
    timer.set(Some(at(0).after(10)), 5);
    timer.advance(at(9));
    assert_eq!(timer.read(), Err(EAGAIN));
    timer.advance(at(22));
    assert_eq!((timer.read(), timer.next), (Ok(3), Some(at(25).after(0))));
}

#[test]
fn an_edge_is_reported_once_and_a_level_until_it_ends() {
    let (reader, writer) = pipe(CAPACITY, false);
    let (reader, mut epoll) = (File::new(Kind::PipeReader(reader), true), Epoll::new());
    epoll.add(3, &reader, IN, 1).unwrap();
    epoll.add(4, &reader, IN | 1 << 31, 2).unwrap();
    writer.write(b"x").unwrap();
    assert_eq!((epoll.take(9), epoll.take(9)), (vec![(IN, 1), (IN, 2)], vec![(IN, 1)]));
    reader.read(1, false).unwrap();
    let outer = File::new(Kind::Epoll(RefCell::new(epoll)), false);
    let (mut scheduler, mut rng) = (Scheduler::new(1), Seed(0).stream("threads"));
    scheduler.block(1, Until::Ready(vec![(Rc::clone(&outer), IN)]), None);
    scheduler.poll(at(0));
    assert_eq!(scheduler.pick(&mut rng), None);
    drop(writer);
    scheduler.poll(at(0));
    assert_eq!(scheduler.pick(&mut rng), Some(1));
    let Kind::Epoll(epoll) = &outer.kind else { unreachable!() };
    assert_eq!(epoll.borrow_mut().take(9), [(HUP, 1), (HUP, 2)]);
}
