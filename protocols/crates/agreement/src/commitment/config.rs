//! The parameters of `[two-phase]` and `[three-phase]`, and the configuration made from them.

use shaketable_protocols::shared::params::{error, optional_count, written_count};
use shaketable_sim::base::time::{Ppm, Span};
use shaketable_sim::faults::PlannedFault;
use shaketable_sim::param::{Args, Param, ParamError};
use shaketable_sim::plan::Plan;

use super::rules::{Paper, Rules};

const VOTES: Param = Param::span("votes", "300ms", "how long the coordinator waits for votes before it aborts");

const IN_DOUBT: Param = Param::span(
    "in-doubt",
    "100ms",
    "how long a participant that voted yes waits before it queries the decision, and the interval between queries",
);

const SURVIVORS: Param = optional_count(
    "survivors",
    65_534,
    "number of running nodes with which the liveness check expects the cluster to serve clients. The default is all \
     nodes, because the data is not replicated",
);

/// The parameters of `[two-phase]`.
pub static TWO_PHASE: &[Param] = &[VOTES, IN_DOUBT, SURVIVORS];

/// The parameters of `[three-phase]`.
pub static THREE_PHASE: &[Param] = &[
    VOTES,
    IN_DOUBT,
    SURVIVORS,
    Param::span("answers", "60ms", "maximum response time of a live node; a slower node is considered down"),
    Param::flag(
        "any-fault",
        false,
        "allow faults outside the protocol's fault model, such as partitions, to observe their effect",
    ),
];

/// The configuration of a node.
#[derive(Clone, Copy, Debug)]
pub struct Config {
    pub(super) phases: Phases,
    pub(super) votes: Span,
    pub(super) in_doubt: Span,
    pub(super) survivors: Option<usize>,
    pub(super) rules: &'static dyn Rules,
}

/// Which protocol the nodes run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Phases {
    /// Two-phase commit.
    Two,
    /// Three-phase commit.
    Three {
        /// How long a node that is up takes to answer, at most.
        answers: Span,
    },
}

impl Config {
    /// Returns the time between two questions of a participant that is in doubt. A new question
    /// restarts the wait for answers, so it must not come before that wait is over.
    pub(super) fn between_questions(&self) -> Span {
        match self.phases {
            Phases::Two => self.in_doubt,
            Phases::Three { answers } => self.in_doubt.max(answers + Span::millis(1)),
        }
    }

    /// Returns the configuration of two-phase commit, with the rules of its sources.
    pub fn two_phase(votes: Span, in_doubt: Span) -> Config {
        Config { phases: Phases::Two, votes, in_doubt, survivors: None, rules: &Paper }
    }

    /// Returns the configuration of three-phase commit, with the rules of its sources.
    pub fn three_phase(votes: Span, in_doubt: Span, answers: Span) -> Config {
        Config { phases: Phases::Three { answers }, ..Config::two_phase(votes, in_doubt) }
    }

    /// Builds the configuration from the values of [`TWO_PHASE`] or [`THREE_PHASE`].
    ///
    /// # Errors
    /// Returns the values that do not fit, by parameter.
    pub fn from_args(args: &Args) -> Result<Config, Vec<(&'static str, ParamError)>> {
        let (votes, in_doubt) = (args.span("votes"), args.span("in-doubt"));
        let mut config = match args.get("answers") {
            Some(_) => Config::three_phase(votes, in_doubt, args.span("answers")),
            None => Config::two_phase(votes, in_doubt),
        };
        config.survivors = written_count(args, "survivors").map(|count| count as usize);
        let mut waits = vec![("votes", votes), ("in-doubt", in_doubt)];
        if let Phases::Three { answers } = config.phases {
            waits.push(("answers", answers));
        }
        let never = |(name, wait): (&'static str, Span)| {
            let message = "a timeout of 0s makes a node retry forever without time advancing";
            (wait == Span::ZERO).then(|| (name, error(message, "use a value such as 100ms")))
        };
        let errors: Vec<_> = waits.into_iter().filter_map(never).collect();
        if errors.is_empty() { Ok(config) } else { Err(errors) }
    }

    /// Replaces the rules.
    pub fn with_rules(self, rules: &'static dyn Rules) -> Config {
        Config { rules, ..self }
    }
}

/// Returns the reasons why the nodes cannot serve a plan.
pub(super) fn unservable(args: &Args, plan: &Plan) -> Vec<(&'static str, ParamError)> {
    let mut errors = Vec::new();
    if plan.clients.workload != "lists" {
        let message =
            format!("atomic commitment requires transactions, but workload `{}` has none", plan.clients.workload);
        errors.push(("workload", error(message, "set `workload = \"lists\"`")));
    }
    if let Some(survivors) = written_count(args, "survivors").filter(|count| *count > plan.nodes as u64) {
        let message = format!("{survivors} survivors exceed the cluster size of {}", plan.nodes);
        errors.push(("survivors", error(message, format!("use at most {}", plan.nodes))));
    }
    errors
}

/// Faults that keep messages from arriving in time, or nodes from answering.
const UNTIMELY: &[&str] = &[
    "isolate",
    "partition",
    "cut",
    "hold",
    "loss",
    "reorder",
    "redeliver",
    "slow-link",
    "narrow-link",
    "pause",
    "slow-processor",
    "slow-disk",
];

/// Returns what in a plan breaks the assumption of three-phase commit that a node that is up
/// answers in time (Recovery §7).
pub(super) fn untimely(args: &Args, plan: &Plan) -> Vec<(&'static str, ParamError)> {
    if args.flag("any-fault") || plan.checks_beyond_assumptions() {
        return Vec::new();
    }
    let help = "set `any-fault = true` in `[three-phase]` to run it anyway";
    let is_untimely = |fault: &&PlannedFault| match fault.kind.name {
        // On an ordered link, a late copy delays the messages behind it.
        "duplicate" => plan.network.fifo && fault.args.delay("later").longest() > Span::ZERO,
        name => UNTIMELY.contains(&name),
    };
    let fault = plan.faults.iter().find(is_untimely);
    let fault = fault.map(|fault| {
        let message = format!(
            "three-phase commit treats a node that does not respond in time as down, and `{}` breaks that assumption",
            fault.kind.name
        );
        ("any-fault", error(message, help))
    });
    let loses = (plan.network.loss > Ppm::ZERO || plan.network.reorder > Ppm::ZERO).then(|| {
        let message =
            "three-phase commit assumes that every message arrives in time, but `[network]` drops or delays messages";
        ("any-fault", error(message, help))
    });
    let round_trip = plan.network.delay.longest().times(2) + plan.disk.sync.longest().times(2);
    let slow = (args.span("answers") < round_trip).then(|| {
        let message = format!("a live node can take up to {round_trip} to respond on this network");
        ("answers", error(message, format!("use at least {round_trip}")))
    });
    fault.into_iter().chain(loses).chain(slow).collect()
}

#[cfg(test)]
mod tests {
    use shaketable_sim::faults::PlannedFault;
    use shaketable_sim::param::Value;

    use super::*;

    #[test]
    fn every_declared_parameter_is_read() {
        let mut args = Args::defaults(THREE_PHASE);
        args.set("votes", Value::Span(Span::millis(7)));
        args.set("in-doubt", Value::Span(Span::millis(5)));
        args.set("answers", Value::Span(Span::millis(3)));
        args.set("survivors", Value::Count(2));
        assert_eq!(args.iter().count(), THREE_PHASE.len(), "a parameter is missing from this test");
        let config = Config::from_args(&args).expect("values that fit");
        assert_eq!((config.votes, config.in_doubt), (Span::millis(7), Span::millis(5)));
        assert_eq!((config.phases, config.survivors), (Phases::Three { answers: Span::millis(3) }, Some(2)));
        let two = Config::from_args(&Args::defaults(TWO_PHASE)).expect("defaults fit");
        assert_eq!((two.phases, two.survivors), (Phases::Two, None));
        args.set("votes", Value::Span(Span::ZERO));
        assert_eq!(Config::from_args(&args).expect_err("no wait").len(), 1);
    }

    #[test]
    fn what_three_phase_commit_does_not_tolerate_must_be_asked_for() {
        let mut plan = Plan::without_faults(3, Span::secs(1));
        plan.clients.workload = "lists";
        let mut args = Args::defaults(THREE_PHASE);
        let wrong = |args: &Args, plan: &Plan| -> Vec<&str> {
            untimely(args, plan).into_iter().chain(unservable(args, plan)).map(|(name, _)| name).collect()
        };
        assert_eq!(wrong(&args, &plan), [] as [&str; 0]);
        let fault = |kind, words: &[(&str, &str)]| PlannedFault::new(kind, words).expect("a fault").at(Span::ZERO);
        plan.faults = vec![fault("crash", &[("node", "n1")])];
        assert_eq!(wrong(&args, &plan), [] as [&str; 0]);
        plan.faults.push(fault("partition", &[]));
        plan.network.loss = Ppm::percent(1);
        assert_eq!(wrong(&args, &plan), ["any-fault", "any-fault"]);
        args.set("any-fault", Value::Flag(true));
        assert_eq!(wrong(&args, &plan), [] as [&str; 0]);
        args.set("survivors", Value::Count(4));
        plan.clients.workload = "kv";
        assert_eq!(wrong(&args, &plan), ["workload", "survivors"]);
    }
}
