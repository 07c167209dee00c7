//! Tests the waits on timelines of one client.

use super::*;

/// Follows one client with a timeout of 2 for this many ticks. Each letter is a tick: a read, a
/// write, a success, a failure, a dropped arrival, or `x` for a fault.
fn follow(timeline: &str, end: u64) -> Waits {
    let (timeout, travel, client) = (Span::nanos(2), Span::ZERO, ClientId::at(0));
    let (start, end) = (Instant::ZERO, Instant::nanos(end));
    let settings = Settings {
        clients: 1,
        keys: 1,
        start,
        end,
        timeout,
        give_up: timeout,
        travel,
        is_closed_loop: false,
        is_hosted: false,
    };
    let mut waits = Waits::new(settings);
    for (now, letter) in (0..).map(Instant::nanos).zip(timeline.chars()) {
        match letter {
            'r' | 'w' => waits.request(client, (letter == 'r', Key::at(0)), None, now),
            's' => waits.succeed(client, now),
            'f' => waits.fail(client, now),
            'd' => waits.drop_arrival(now),
            'x' => waits.disturb(now),
            _ => {}
        }
    }
    waits.finish(Instant::nanos(timeline.len() as u64));
    waits
}

/// Returns the longest outage and the waits.
fn lengths(waits: &Waits) -> (u64, Vec<u64>) {
    (waits.sample().outage.as_nanos(), waits.ended.iter().map(|wait| wait.length.as_nanos()).collect())
}

fn measure(timeline: &str) -> (u64, Vec<u64>) {
    lengths(&follow(timeline, 100))
}

#[test]
fn a_request_of_the_interval_is_measured_to_its_end() {
    let waits = follow("xwsw.f.w.sw.......s", 4);
    assert_eq!(lengths(&waits), (6, vec![1, 6]));
    let sample = waits.sample();
    assert_eq!((sample.succeeded, sample.failed, sample.throughput, sample.ends_in_outage), (1, 1, 1, false));
    assert!(follow("xwsw.f.w..", 4).sample().ends_in_outage);
}

#[test]
fn a_stalled_client_counts_as_having_kept_its_pace() {
    let (client, at) = (ClientId::at(0), |millis| Instant::ZERO + Span::millis(millis));
    let mut plan = Plan::without_faults(1, Span::secs(4));
    plan.clients.count = 1;
    let mut waits = Waits::new(Settings { is_closed_loop: true, ..Settings::new(&plan) });
    waits.disturb(at(0));
    for (since, length) in (0..100).map(|index| (index * 10, 1)).chain([(1_000, 3_000)]) {
        waits.request(client, (false, Key::at(0)), None, at(since));
        waits.succeed(client, at(since + length));
    }
    waits.finish(at(4_000));
    let sample = waits.sample();
    assert!(sample.omitted == 299 && (98..=100).contains(&sample.omitted_failures), "{}", sample.omitted_failures);
    let Availability { latency, waits, .. } = waits.availability();
    assert_eq!(latency.unwrap()[0], Span::millis(1));
    assert!((Span::millis(980)..Span::millis(1_020)).contains(&waits.unwrap()[0]), "{waits:?}");
}

#[test]
fn only_a_success_or_the_end_of_the_run_ends_a_wait() {
    assert_eq!(measure("xw.f.w.s"), (6, vec![6, 2]));
    assert_eq!(measure("xw.f.w.."), (7, vec![7, 3]));
    assert_eq!(measure("xwfrs...wf").0, 9, "a read does not end the outage of writes");
}

#[test]
fn a_long_pause_counts_only_between_failures() {
    assert_eq!(measure("xw.f....w.s"), (4, vec![4, 2]));
    assert_eq!(measure("xw.f......."), (2, vec![2]));
    assert_eq!(measure("xw.f....w.fws"), (11, vec![11, 4, 1]));
}

#[test]
fn a_dropped_arrival_waits_for_the_next_request() {
    assert_eq!(measure("xwd.sw.s").1, [3, 5, 2]);
    assert_eq!(measure("xwd..").1, [4, 3]);
    assert_eq!(measure("xwsw.d.s.....").1, [1, 4, 2]);
}

#[test]
fn the_start_up_ends_with_the_first_success_or_fault() {
    assert_eq!(measure("w...fw..sws"), (1, vec![1, 1]));
    assert_eq!(measure("w...x...sws"), (4, vec![4, 1]));
    assert_eq!(measure("w...fw.."), (8, vec![8, 3]), "the system never serves");
}

#[test]
fn no_wait_is_shorter_than_the_fastest_success() {
    assert_eq!(measure("w..s").1, [3]);
    assert_eq!(measure("w.....sw..sw").1, [3, 3, 3]);
}

#[test]
fn percentiles_use_the_nearest_rank() {
    let waits = Vec::from_iter((1..=200).map(|end| Wait::of_arrival(Instant::ZERO, Instant::nanos(end), Fate::Served)));
    let at = |waits: &[Wait], rank| demand::percentile(waits.iter(), rank).map(|wait| wait.length.as_nanos());
    assert_eq!([500, 900, 990, 1_000].map(|rank| at(&waits, rank)), [100, 180, 198, 200].map(Some));
    assert_eq!(at(&[], 500), None);
}

#[test]
fn an_outage_of_an_earlier_release_is_written_as_it_was_read() {
    let stored = r#"{"start":1,"duration":2,"affects":"writes"}"#;
    let outage: Outage = serde_json::from_str(stored).expect("an outage");
    assert_eq!(serde_json::to_string(&outage).expect("JSON"), stored);
}
