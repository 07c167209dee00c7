//! The world that protocols are measured in: five nodes in memory, with random delays and without
//! faults.

use shaketable_sim::param::Args;
use shaketable_sim::plan::{CHECK, CheckPlan, ClientPlan, ClockPlan, DiskPlan, LIMITS, Limits, NetworkPlan, Plan};
use shaketable_sim::rng::Delay;
use shaketable_sim::time::{Instant, Ppm, Span};

const DELAY: Delay = Delay::Uniform(Span::millis(1), Span::millis(10));

/// Five nodes whose syncs take no time. Invariants are on, and the history is checked if
/// `linearizable`.
pub(crate) fn plan(clients: usize, duration: Span, linearizable: bool) -> Plan {
    let check = Args::defaults(CHECK);
    Plan {
        nodes: 5,
        duration,
        network: NetworkPlan {
            delay: DELAY,
            client_delay: DELAY,
            loss: Ppm::ZERO,
            duplicate: Ppm::ZERO,
            reorder: Ppm::ZERO,
            fifo: false,
        },
        disk: DiskPlan { sync: Delay::Fixed(Span::ZERO), restart: (Span::millis(100), Span::millis(500)) },
        clock: ClockPlan { offset: (0, 0), drift: Ppm::new(100) },
        clients: ClientPlan {
            count: clients,
            start: Instant::ZERO,
            pause: Delay::Fixed(Span::ZERO),
            open: false,
            timeout: Span::millis(500),
            give_up: Span::secs(2),
            workload: "kv",
            mix: Args::default(),
            script: None,
        },
        faults: Vec::new(),
        heal: None,
        check: CheckPlan {
            linearizable,
            at_once: false,
            invariants: None,
            states: check.count("states"),
            bytes: check.count("bytes"),
        },
        limits: Limits::from_args(&Args::defaults(LIMITS)),
        states: false,
        restores_quorum: true,
        fork: None,
    }
}
